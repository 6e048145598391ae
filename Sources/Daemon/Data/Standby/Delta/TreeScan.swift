// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Model

/// Lists a volume, which an app may be changing. Sockets are left out.
struct TreeScan {
    struct Item {
        var path: [UInt8]
        var name: SourceIndex.Name
        var size: Int
    }

    private static let depthMax: Int = 200
    private static let itemsMax: Int = 1_000_000
    /// Paths and attributes stay in memory on both nodes.
    private static let bytesMax: Int = 128 << 20

    private(set) var items: [Item] = []
    private var bytes: Int = 0
    private let known: [[UInt8]: SourceIndex.Name]
    private let check: () throws -> Void
    /// As large as the kernel's limit for an attribute and for a list of their names.
    private var buffer: [UInt8] = [UInt8](repeating: 0, count: 1 << 16)

    init(_ root: OpenFile, known: [[UInt8]: SourceIndex.Name], check: @escaping () throws -> Void) throws {
        self.known = known
        self.check = check
        try visit(Array(".".utf8), in: root, path: Array(".".utf8), depth: 0)
    }

    private mutating func visit(_ name: [UInt8], in parent: OpenFile, path: [UInt8], depth: Int) throws {
        try check()
        guard depth <= Self.depthMax, items.count < Self.itemsMax, bytes <= Self.bytesMax else {
            throw DeltaError(
                .volumeFailed,
                "the volume has more than \(Self.itemsMax) files, \(Self.depthMax) levels of directories, "
                    + "or \(Self.bytesMax >> 20) MiB of paths and attributes",
                hint: "use backups for this volume")
        }
        let text: [CChar] = name.terminated
        guard let status = try parent.status(of: text), status.raw.st_mode & S_IFMT != S_IFSOCK else { return }
        let stamp: Int = status.settledStamp
        var entry: TreeEntry = TreeEntry(
            numbers: TreeEntry.Numbers(
                mode: Int(status.raw.st_mode), owner: Int(status.raw.st_uid), group: Int(status.raw.st_gid),
                seconds: status.raw.st_mtim.tv_sec, nanoseconds: status.raw.st_mtim.tv_nsec, device: status.raw.st_rdev)
        )
        if let old = known[path], stamp != 0, old.stamp == stamp, old.inode == status.inode {
            (entry.linkTarget, entry.attributes) = (old.entry.linkTarget, old.entry.attributes)
        } else {
            if entry.type == S_IFLNK { entry.linkTarget = try read { readlinkat(parent.raw, text, $0, $1) } }
            entry.attributes = try attributes(of: text, in: parent)
        }
        bytes += path.count + entry.linkTarget.count + entry.attributes.count
        items.append(Item(path: path, name: .init(entry: entry, inode: status.inode, stamp: stamp), size: status.size))
        guard entry.type == S_IFDIR, let directory = try parent.open(name, O_RDONLY | O_DIRECTORY) else { return }
        let prefix: [UInt8] = path + [UInt8(ascii: "/")]
        for child in try directory.names() { try visit(child, in: directory, path: prefix + child, depth: depth + 1) }
    }

    private mutating func attributes(of name: [CChar], in parent: OpenFile) throws -> [UInt8] {
        var writer: ByteWriter = ByteWriter()
        for key in try read({ hm_list_attributes(parent.raw, name, $0, $1) }).split(separator: 0) {
            writer.put(list: key)
            writer.put(list: try read { hm_get_attribute(parent.raw, name, Array(key).terminated, $0, $1) }[...])
        }
        return writer.bytes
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
