// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// Reads the link target and the extended attributes of a name, which an app may be changing.
struct EntryReader {
    /// As large as the kernel's limit for an attribute and for a list of their names.
    private var buffer: [UInt8] = [UInt8](repeating: 0, count: 1 << 16)

    /// Adds both to an entry that has only its numbers.
    mutating func complete(_ entry: inout TreeEntry, of name: [CChar], in parent: OpenFile) throws {
        if entry.type == S_IFLNK { entry.linkTarget = try read { readlinkat(parent.raw, name, $0, $1) } }
        // Most files have none, and the kernel allocates a buffer as large as ours.
        guard hm_list_attributes(parent.raw, name, nil, 0) != 0 else { return }
        var writer: ByteWriter = ByteWriter()
        for key in try read({ hm_list_attributes(parent.raw, name, $0, $1) }).split(separator: 0) {
            writer.put(list: key)
            writer.put(list: try read { hm_get_attribute(parent.raw, name, Array(key).terminated, $0, $1) }[...])
        }
        entry.attributes = writer.bytes
    }

    /// Empty if the file has just been replaced, which the next scan notices.
    private mutating func read(_ call: (UnsafeMutablePointer<CChar>, Int) -> Int) throws -> [UInt8] {
        let count: Int = buffer.withUnsafeMutableBytes { raw in
            raw.withMemoryRebound(to: CChar.self) { text in text.baseAddress.map { call($0, text.count) } ?? 0 }
        }
        if count < 0, errno == ENOENT || errno == EINVAL || errno == ENODATA || errno == ENOTSUP { return [] }
        return Array(buffer.prefix(try checked(count, "read the attributes of a file")))
    }
}

extension TreeEntry {
    init(_ status: FileStatus) {
        self.init(
            numbers: Numbers(
                mode: Int(status.raw.st_mode), owner: Int(status.raw.st_uid), group: Int(status.raw.st_gid),
                seconds: status.raw.st_mtim.tv_sec, nanoseconds: status.raw.st_mtim.tv_nsec, device: status.raw.st_rdev)
        )
    }
}
