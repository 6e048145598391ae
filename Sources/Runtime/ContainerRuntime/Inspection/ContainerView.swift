// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import CLinux
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model
internal import TaskInspection

/// Reads a container's files from the node. It resolves links itself, so that none leads out of the container, and opens
/// only regular files. Every call blocks.
struct ContainerView: Hashable, Sendable {
    /// The node's path of the container's root, or of its image.
    var root: String
    /// The node's path for each mount that `root` does not show, by its resolved target.
    var sources: [String: String] = [:]
    /// Resolved targets of mounts that cannot or must not be read.
    var unreadable: [String] = []
    /// The target in the spec, by resolved target.
    var targets: [String: String] = [:]

    private static let stepsMax: Int = 100
    /// For the targets of all links in one path.
    private static let linkBytesMax: Int = 4_096

    static func isBelow(_ path: String, _ directory: String) -> Bool {
        path == directory || path.hasBytePrefix(directory + "/")
    }

    /// - Parameter path: absolute.
    func find(_ path: String) -> InspectedTask.File {
        var rest: ArraySlice<String> = path.splitBytes(at: "/")[...]
        var entries: [InspectedTask.Entry] = []
        func result(_ exists: Bool?, _ known: String) -> InspectedTask.File {
            let whole: String = OCISpec.normalized(([known] + rest).joined(separator: "/"))
            let mount: String? = targets.keys.filter { Self.isBelow(whole, $0) }.max()
            return InspectedTask.File(whole, exists: exists, entries: entries, mount: mount.flatMap { targets[$0] })
        }
        guard case .entry(let top) = step("/") else { return result(nil, "/") }
        entries = [top]
        var linkBytes: Int = 0
        for _ in 0..<Self.stepsMax {
            let directory: String = entries[entries.count - 1].path
            guard let name = rest.popFirst() else { return result(true, directory) }
            if name == "..", entries.count > 1 { entries.removeLast() }
            if name == "." || name == ".." { continue }
            let next: String = OCISpec.normalized("\(directory)/\(name)")
            switch step(next) {
            case .entry(let entry): entries.append(entry)
            case .link(let target):
                linkBytes += target.utf8.count
                guard linkBytes <= Self.linkBytesMax else { return result(nil, next) }
                if target.hasBytePrefix("/") { entries = [top] }
                rest = (target.splitBytes(at: "/") + rest)[...]
            // The runtime creates the parents of a mount point.
            case .missing where targets.keys.contains { Self.isBelow($0, next) }:
                entries.append(InspectedTask.Entry(next, mode: 0o040755))
            case .missing: return result(false, next)
            case .unknown: return result(nil, next)
            }
        }
        return result(nil, "/")
    }

    /// Calls `body` with a path on the node that stays on the same file, or with an empty one if the file is not found.
    func withPath<Value>(_ path: String, _ body: (String) -> Value) -> Value {
        let found: InspectedTask.File = find(path)
        let file: Int32 = found.exists == true ? pin(found.path) : -1
        defer { if file >= 0 { close(file) } }
        return body(file >= 0 ? "/proc/self/fd/\(file)" : "")
    }

    func text(_ path: String) -> String {
        String(utf8: withPath(path) { ProgramCheck.read($0, at: 0, count: 256 << 10) })
    }

    /// Nil for a read-only file system, which is often full by design.
    func space(of target: String, nodeDisk: statvfs) -> InspectedTask.Space? {
        var info = statvfs()
        guard withPath(target, { statvfs($0, &info) }) == 0, info.f_blocks > 0, info.f_flag & 1 == 0 else { return nil }
        var space = InspectedTask.Space(
            target: target, bytes: Int64(clamping: info.f_blocks &* info.f_frsize),
            freeBytes: Int64(clamping: info.f_bavail &* info.f_frsize), inodes: Int64(clamping: info.f_files),
            freeInodes: Int64(clamping: info.f_favail))
        // An overlay has its own id, but reports the size of the disk below it.
        space.isNodeDisk = info.f_fsid == nodeDisk.f_fsid && info.f_blocks == nodeDisk.f_blocks || target == "/"
        return space
    }

    private enum Step {
        case entry(InspectedTask.Entry)
        case link(String)
        case missing, unknown
    }

    private func step(_ path: String) -> Step {
        let file: Int32 = pin(path)
        guard file >= 0 else { return file == -ENOENT || file == -ENOTDIR ? .missing : .unknown }
        defer { close(file) }
        var info = stat()
        guard fstat(file, &info) == 0 else { return .unknown }
        guard info.st_mode & S_IFMT == S_IFLNK else {
            return .entry(InspectedTask.Entry(path, uid: info.st_uid, gid: info.st_gid, mode: info.st_mode))
        }
        var target = [CChar](repeating: 0, count: 4096)
        let count: Int = readlinkat(file, "", &target, target.count)
        guard count > 0 else { return .unknown }
        return .link(String(utf8: target.prefix(count).map { UInt8(truncatingIfNeeded: $0) }))
    }

    /// - Returns: an O_PATH descriptor, or a negative errno.
    private func pin(_ path: String) -> Int32 {
        let mount: String = (sources.keys + unreadable).filter { Self.isBelow(path, $0) }.max() ?? ""
        guard !unreadable.contains(mount) else { return -EACCES }
        let base: Int32 = open(sources[mount] ?? root, HM_O_PATH | O_CLOEXEC)
        guard base >= 0 else { return -EACCES }
        let rest = String(utf8: path.utf8.dropFirst(mount.utf8.count))
        if rest.isEmpty { return base }
        defer { close(base) }
        return hm_open_in_root(base, rest, HM_O_PATH | O_NOFOLLOW, 0)
    }
}
