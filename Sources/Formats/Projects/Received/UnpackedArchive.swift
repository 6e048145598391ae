// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Crypto
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Idioms
internal import Model

/// Turns the unpacked files of an upload into those of its sender's folder, and reports where that is impossible. Blocks.
struct UnpackedArchive: Codable, Sendable {
    private struct Entry {
        var path: String
        var info: stat

        var type: mode_t { info.st_mode & S_IFMT }
        var name: Substring { path.split(separator: "/").last ?? "" }
    }

    private static let appleDoubleStart: [UInt8] = [0, 5, 0x16, 7]
    private static let pointerStart: [UInt8] = Array("version https://git-lfs.github.com/spec/".utf8)
    /// Git LFS takes no larger file for a pointer.
    private static let pointerBytesMax: Int = 1_024

    var notes: [String] = []
    /// Of all names, modes and contents; only if the job asks for it.
    var digest: String?

    init(_ job: ProjectJob) throws(Problem) {
        var entries = try Self.entries(in: job.folder)
        entries.removeAll { Self.removeIfAppleDouble($0) }
        let isFromGit = Self.isGitArchive(entries)
        for entry in entries {
            // `git archive` lets the group write, which a checkout does not. The image would get another digest.
            if isFromGit, entry.type != S_IFLNK { chmod(entry.path, entry.info.st_mode & 0o755) }
            // An archive may have fixed times, and the builder skips a file whose size and time it knows.
            guard utimensat(AT_FDCWD, entry.path, nil, AT_SYMLINK_NOFOLLOW) == 0 || entry.type == S_IFLNK else {
                throw Problem(
                    .internal, "cannot set the times of the archive's files: \(errorText(errno))")
            }
        }
        notes = Self.notes(on: entries, in: job.folder, isFromGit: isFromGit)
        if job.comparesFiles { digest = Self.digest(of: entries, in: job.folder) }
    }

    /// Follows no link. A link may lead anywhere, because a project cannot read through one that leaves the folder.
    private static func entries(in folder: String) throws(Problem) -> [Entry] {
        var entries: [Entry] = []
        var open = [folder]
        var bytes = 0
        while let path = open.popLast() {
            var info = stat()
            let unreadable = Problem(
                .badRequest, "cannot read \(Validation.shown(relative(path, to: folder))) in the archive",
                hint: "give the file a UTF-8 name and a shorter path, and let its owner read it")
            guard lstat(path, &info) == 0 else { throw unreadable }
            if path != folder { entries.append(Entry(path: path, info: info)) }
            if info.st_mode & S_IFMT == S_IFDIR {
                guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else { throw unreadable }
                open += names.sorted(by: >).map { "\(path)/\($0)" }
            } else {
                // The holes of a sparse file take no space here, but they do in a build.
                bytes += min(Int(info.st_size), ProjectJob.bytesMax + 1)
            }
            guard entries.count < ProjectJob.filesMax, bytes <= ProjectJob.bytesMax else {
                throw Problem(
                    .payloadTooLarge, "the archive is too large: a project may have 1 GiB and 200,000 files",
                    hint: "leave out large files with `tar --exclude`")
            }
        }
        return entries
    }

    /// The tar of macOS adds `._NAME` with the attributes of `NAME`.
    private static func removeIfAppleDouble(_ entry: Entry) -> Bool {
        entry.name.hasPrefix("._") && start(of: entry, count: 4) == appleDoubleStart && unlink(entry.path) == 0
    }

    /// `git archive` gives every member the time of the commit and one of two modes.
    private static func isGitArchive(_ entries: [Entry]) -> Bool {
        entries.allSatisfy { entry in
            entry.type == S_IFLNK
                || [0o664, 0o775].contains(entry.info.st_mode & 0o7777)
                    && entry.info.st_mtim.tv_sec == entries[0].info.st_mtim.tv_sec
        }
    }

    private static func notes(on entries: [Entry], in folder: String, isFromGit: Bool) -> [String] {
        func text(_ entry: Entry) -> String { String(utf8: start(of: entry, count: 64 << 10)) }
        let pointers = entries.filter {
            $0.info.st_size < pointerBytesMax && start(of: $0, count: pointerStart.count) == pointerStart
        }
        let modules = entries.filter { $0.name == ".gitmodules" }.prefix(64).flatMap { entry in
            submodulePaths(in: text(entry)).map { "\(entry.path.dropLast(entry.name.count))\($0)" }
        }
        let parents = Set(entries.map { $0.path.dropLast($0.name.count + 1) })
        let empty = modules.filter { !parents.contains($0[...]) }
        let attributes = entries.filter { isFromGit && $0.name == ".gitattributes" }.filter { entry in
            ["export-ignore", "export-subst"].contains { text(entry).containsBytes($0) }
        }
        let faults: [(paths: [String], text: String)] = [
            (pointers.map(\.path), "the archive has Git LFS pointers in place of these files"),
            (empty, "the archive lacks the files of these submodules"),
            (attributes.map(\.path), "`git archive` has left out or changed the files with an export attribute in"),
        ]
        return faults.filter { !$0.paths.isEmpty }.map { fault in
            "\(fault.text): \(ProjectJob.list(fault.paths.map { relative($0, to: folder) }))"
        }
    }

    private static func submodulePaths(in settings: String) -> [String] {
        settings.splitBytes(at: "\n").compactMap { line in
            let words = line.split(maxSplits: 2) { $0.isWhitespace || $0 == "=" }
            return words.first == "path" ? words.dropFirst().joined(separator: " ") : nil
        }
    }

    private static func digest(of entries: [Entry], in folder: String) -> String {
        var hash = SHA256()
        for entry in entries {
            let size = entry.type == S_IFREG ? entry.info.st_size : 0
            let target = (try? FileManager.default.destinationOfSymbolicLink(atPath: entry.path)) ?? ""
            hash.update(
                data: Data("\(relative(entry.path, to: folder))\0\(entry.info.st_mode) \(size) \(target)\0".utf8))
            guard size > 0, let data = try? Data(contentsOf: URL(filePath: entry.path), options: .alwaysMapped) else {
                continue
            }
            hash.update(data: data)
        }
        return Hexadecimal.text(hash.finalize())
    }

    /// The first bytes of a regular file; none for any other entry.
    private static func start(of entry: Entry, count: Int) -> [UInt8] {
        let file = entry.type == S_IFREG ? open(entry.path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : -1
        guard file >= 0 else { return [] }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: count)
        let length = read(file, &bytes, count)
        return Array(bytes.prefix(max(0, length)))
    }

    private static func relative(_ path: String, to folder: String) -> String {
        path == folder ? "." : String(utf8: path.utf8.dropFirst(folder.utf8.count + 1))
    }
}
