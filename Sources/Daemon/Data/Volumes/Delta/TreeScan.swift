// SPDX-License-Identifier: Apache-2.0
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
    private var listed: Int = 0
    private let known: [[UInt8]: SourceIndex.Name]
    private let check: () throws -> Void
    private var reader: EntryReader = EntryReader()

    init(_ root: OpenFile, known: [[UInt8]: SourceIndex.Name], check: @escaping () throws -> Void) throws {
        self.known = known
        self.check = check
        try visit(Array(".".utf8), in: root, path: Array(".".utf8), depth: 0)
    }

    private mutating func visit(_ name: [UInt8], in parent: OpenFile, path: [UInt8], depth: Int) throws {
        try check()
        guard depth <= Self.depthMax, listed < Self.itemsMax, bytes <= Self.bytesMax else {
            throw DeltaError(
                .volumeFailed,
                "the volume has more than \(Self.itemsMax) files, \(Self.depthMax) levels of directories, "
                    + "or \(Self.bytesMax >> 20) MiB of paths and attributes",
                hint: "use backups for this volume")
        }
        let text: [CChar] = name.terminated
        guard let status = try parent.status(of: text), status.raw.st_mode & S_IFMT != S_IFSOCK else { return }
        let stamp: Int = status.settledStamp
        var entry: TreeEntry = TreeEntry(status)
        if let old = known[path], stamp != 0, old.stamp == stamp, old.inode == status.inode {
            (entry.linkTarget, entry.attributes) = (old.entry.linkTarget, old.entry.attributes)
        } else {
            try reader.complete(&entry, of: text, in: parent)
        }
        bytes += path.count + entry.linkTarget.count + entry.attributes.count
        items.append(Item(path: path, name: .init(entry: entry, inode: status.inode, stamp: stamp), size: status.size))
        guard entry.type == S_IFDIR, let directory = try parent.open(name, O_RDONLY | O_DIRECTORY) else { return }
        let prefix: [UInt8] = path + [UInt8(ascii: "/")]
        // A listing that reaches the limit is incomplete, and its first visit throws.
        let children = try directory.names(countMax: Self.itemsMax - listed)
        listed += children.count
        for child in children { try visit(child, in: directory, path: prefix + child, depth: depth + 1) }
    }
}
