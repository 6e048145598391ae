// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Archive
internal import CLinux
internal import DaemonSupport
internal import Glibc
internal import Model

/// Lists a directory of a volume as a process sees it whose root the volume is: links and `..` do not lead outside.
struct VolumeFolder: Sendable {
    /// Of which something is told.
    static let itemsMax = 1_000
    /// Whose names are read; a directory with more is not for people.
    private static let namesMax = 1_000_000
    /// A disk of the network may never answer: nobody else waits with it.
    static let threads = DiskThreads()

    /// Of the volume's files on this node.
    let root: String
    let volume: ObjectKey

    /// - Parameter path: from the volume's root; of a directory, or of one file.
    /// - Throws: `notFound` when nothing is there.
    func list(_ path: String) async throws -> VolumeFilesView {
        try await Thread.value { Result { try read(path) } }.get()
    }

    private func read(_ path: String) throws(Problem) -> VolumeFilesView {
        let shown = "/" + path.split(separator: "/").joined(separator: "/")
        func failure(_ number: Int32) -> Problem {
            Problem(
                number == ENOENT ? .notFound : .conflict,
                "cannot list \(Validation.shown(shown)) of volume `\(volume)`: \(errorText(number))",
                hint: "list the files of the volume: hivemind volume ls-files \(volume.argument)")
        }
        let top = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard top >= 0 else { throw failure(errno) }
        defer { close(top) }
        let folder = hm_open_in_root(top, shown, O_RDONLY | O_DIRECTORY, 0)
        if folder == -ENOTDIR {
            let file = hm_open_in_root(top, shown, HM_O_PATH | O_NOFOLLOW, 0)
            guard file >= 0 else { throw failure(-file) }
            defer { close(file) }
            var info = stat()
            guard fstat(file, &info) == 0 else { throw failure(errno) }
            let name = shown.split(separator: "/").last.map(String.init) ?? "/"
            return VolumeFilesView(path: shown, items: [Self.view(name, info)], count: 1)
        }
        guard folder >= 0 else { throw failure(-folder) }
        guard let stream = fdopendir(folder) else {
            let number = errno
            close(folder)
            throw failure(number)
        }
        defer { closedir(stream) }
        let page = SortedNames(reading: stream, count: Self.itemsMax, readMax: Self.namesMax)
        var items: [VolumeFileView] = []
        for name in page.names {
            var info = stat()
            // One that has gone meanwhile is not there.
            guard fstatat(folder, name.map { CChar(truncatingIfNeeded: $0) } + [0], &info, AT_SYMLINK_NOFOLLOW) == 0
            else {
                continue
            }
            items.append(Self.view(String(utf8: name), info))
        }
        return VolumeFilesView(path: shown, items: items, count: items.count + page.remaining)
    }

    private static func view(_ name: String, _ info: stat) -> VolumeFileView {
        let kind: VolumeFileView.Kind =
            switch info.st_mode & S_IFMT {
            case S_IFREG: .file
            case S_IFDIR: .directory
            case S_IFLNK: .link
            case S_IFIFO: .pipe
            case S_IFSOCK: .socket
            default: .device
            }
        return VolumeFileView(
            name: name, kind: kind, sizeBytes: kind == .file ? Int64(info.st_size) : 0,
            modifiedAt: fileTime(seconds: Int64(info.st_mtim.tv_sec), nanoseconds: Int64(info.st_mtim.tv_nsec)))
    }

    /// On Btrfs or tmpfs, a container can give a file any 64-bit time. The API has only the years 0 to 9999.
    static func fileTime(seconds: Int64, nanoseconds: Int64) -> Timestamp {
        let clamped: Int64 = min(max(seconds, -62_167_219_200), 253_402_300_799)
        return Timestamp(milliseconds: clamped * 1_000 + nanoseconds / 1_000_000)
    }
}
