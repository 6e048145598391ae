// SPDX-License-Identifier: Apache-2.0
internal import Crypto

/// The source's description of a copy on the standby, which lets it find changes without asking the standby.
struct SourceIndex {
    struct Name {
        var entry: TreeEntry
        var inode: Inode
        /// The entry is current while the inode has this stamp.
        var stamp: Int
    }

    struct Block: Equatable, BitwiseCopyable {
        var offset: Int
        var high: UInt64
        var low: UInt64
    }

    struct Content {
        var inode: Inode
        /// The blocks are current while the inode has this stamp.
        var stamp: Int = 0
        var size: Int = -1
        /// Sorted. Blocks of zeros are left out.
        var blocks: [Block] = []
    }

    private static let format: Int = 1

    private let key: SymmetricKey
    private let nonce: AES.GCM.Nonce
    var names: [[UInt8]: Name] = [:]
    var objects: [Int: Content] = [:]

    init() { (key, nonce) = (SymmetricKey(size: .bits128), AES.GCM.Nonce()) }

    init(decoding bytes: [UInt8]) throws {
        var reader: ByteReader = ByteReader(rest: bytes[...])
        guard try reader.count() == Self.format else { throw DeltaError.damaged }
        key = SymmetricKey(data: try reader.list() as [UInt8])
        nonce = try AES.GCM.Nonce(data: try reader.list() as [UInt8])
        for _ in 0..<(try reader.count()) {
            let path: [UInt8] = try reader.list()
            names[path] = try Name(entry: reader.entry(), inode: reader.value(), stamp: reader.value())
        }
        for _ in 0..<(try reader.count()) {
            let object: Int = try reader.count()
            objects[object] = try Content(
                inode: reader.value(), stamp: reader.value(), size: reader.value(), blocks: reader.list())
        }
    }

    var encoded: [UInt8] {
        var writer: ByteWriter = ByteWriter()
        writer.put(Self.format)
        writer.put(list: key.withUnsafeBytes { ArraySlice<UInt8>($0) })
        writer.put(list: ArraySlice<UInt8>(nonce))
        writer.put(names.count)
        for (path, name) in names {
            writer.put(list: path[...])
            writer.put(entry: name.entry)
            writer.put((name.inode, name.stamp))
        }
        writer.put(objects.count)
        for (object, content) in objects {
            writer.put((object, content.inode, content.stamp, content.size))
            writer.put(list: content.blocks[...])
        }
        return writer.bytes
    }

    /// GMAC is several times as fast as SHA-256, which shortens the freeze. Neither its key nor its results leave
    /// the node, so an app cannot construct a collision although the nonce repeats.
    func block(_ bytes: [UInt8], at offset: Int) throws -> Block {
        try AES.GCM.seal([UInt8](), using: key, nonce: nonce, authenticating: bytes).tag.withUnsafeBytes {
            (tag: UnsafeRawBufferPointer) -> Block in
            Block(
                offset: offset, high: tag.loadUnaligned(as: UInt64.self),
                low: tag.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
        }
    }
}
