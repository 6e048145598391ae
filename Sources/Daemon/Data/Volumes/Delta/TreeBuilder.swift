// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// Turns a manifest into directories and files.
enum TreeBuilder {
    static func build(_ entries: [[UInt8]: TreeEntry], objects: OpenFile, in root: OpenFile) throws {
        let sorted: [(key: [UInt8], value: TreeEntry)] = entries.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        guard sorted.first?.key == Array(".".utf8) else { throw DeltaError.damaged }
        var cursor: PathCursor = PathCursor(root)
        defer { withExtendedLifetime((cursor, objects)) {} }
        for (path, entry) in sorted.dropFirst() {
            guard let (parent, name) = try cursor.parent(of: path) else { throw DeltaError.damaged }
            let result: Int32 =
                switch entry.type {
                case S_IFDIR: mkdirat(parent.raw, name.terminated, 0o700)
                case S_IFREG: linkat(objects.raw, "\(entry.numbers.object)", parent.raw, name.terminated, 0)
                case S_IFLNK: symlinkat(entry.linkTarget.terminated, parent.raw, name.terminated)
                default: mknodat(parent.raw, name.terminated, entry.type | 0o600, entry.numbers.device)
                }
            try checked(result, "create a file from its copy")
        }
        // Afterwards, because new files would change the times of their directory and inherit its default ACL.
        for (path, entry) in sorted.reversed() {
            guard let (parent, name) = try cursor.parent(of: path) else { throw DeltaError.damaged }
            try setMetadata(entry, of: name.terminated, in: parent)
        }
    }

    static func setMetadata(_ entry: TreeEntry, of name: [CChar], in parent: OpenFile) throws {
        let numbers: TreeEntry.Numbers = entry.numbers
        // The owner comes first: changing it clears the setuid bit and the capabilities.
        try checked(
            fchownat(
                parent.raw, name, uid_t(clamping: numbers.owner), gid_t(clamping: numbers.group), AT_SYMLINK_NOFOLLOW),
            "set the owner of a file")
        var reader: ByteReader = ByteReader(rest: entry.attributes[...])
        while !reader.rest.isEmpty {
            let (key, value): ([UInt8], [UInt8]) = (try reader.list(), try reader.list())
            let result: Int32 = hm_set_attribute(parent.raw, name, key.terminated, value, value.count)
            // A file system without such attributes must not prevent a failover.
            guard result == 0 || result == -ENOTSUP else {
                throw DeltaError("set an extended attribute", number: -result)
            }
        }
        if entry.type != S_IFLNK {
            try checked(fchmodat(parent.raw, name, mode_t(numbers.mode & 0o7777), 0), "set the mode of a file")
        }
        let time: timespec = timespec(tv_sec: numbers.seconds, tv_nsec: numbers.nanoseconds)
        try checked(utimensat(parent.raw, name, [time, time], AT_SYMLINK_NOFOLLOW), "set the time of a file")
    }
}
