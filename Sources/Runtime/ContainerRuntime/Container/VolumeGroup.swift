// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CoreFoundation
internal import Glibc
internal import Model

/// Gives a volume to a group, as `fsGroup` does in Kubernetes: the group may read and write everything, and inherits new files.
enum VolumeGroup {
    private static let depthMax = 256

    /// Does nothing when the top directory is right already; it is changed last. Follows no symbolic link. Blocks.
    static func give(_ path: String, to group: UInt32) throws(RuntimeError) {
        let top = open(path, HM_O_PATH | O_CLOEXEC)
        guard top >= 0 else { throw failure(group) }
        defer { close(top) }
        var info = stat()
        if fstat(top, &info) == 0, info.st_gid == group, info.st_mode & bits(for: info) == bits(for: info) { return }
        try give(top, to: group, depth: 0)
    }

    private static func bits(for info: stat) -> mode_t { info.st_mode & S_IFMT == S_IFDIR ? 0o2770 : 0o660 }

    private static func give(_ file: Int32, to group: UInt32, depth: Int) throws(RuntimeError) {
        var info = stat()
        guard fstat(file, &info) == 0 else { throw failure(group) }
        if info.st_mode & S_IFMT == S_IFLNK { return }
        let path = "/proc/self/fd/\(file)"
        if info.st_mode & S_IFMT == S_IFDIR {
            guard depth < depthMax else {
                throw RuntimeError(
                    .volumeFailed,
                    "cannot change the group of a volume to \(group): its directories are nested too deeply")
            }
            guard let stream = opendir(path) else { throw failure(group) }
            defer { closedir(stream) }
            while let entry = readdir(stream) {
                let child: Int32? = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                    pointer.withMemoryRebound(to: CChar.self, capacity: 256) { name in
                        guard strcmp(name, ".") != 0, strcmp(name, "..") != 0 else { return nil }
                        return openat(file, name, HM_O_PATH | O_NOFOLLOW | O_CLOEXEC)
                    }
                }
                guard let child, child >= 0 || errno != ENOENT else { continue }
                guard child >= 0 else { throw failure(group) }
                defer { close(child) }
                try give(child, to: group, depth: depth + 1)
            }
        }
        guard chown(path, uid_t.max, group) == 0, chmod(path, info.st_mode & 0o7777 | bits(for: info)) == 0 else {
            throw failure(group)
        }
    }

    private static func failure(_ group: UInt32) -> RuntimeError {
        RuntimeError(
            .volumeFailed, "cannot change the group of a volume to \(group): \(String(cString: strerror(errno)))")
    }
}
