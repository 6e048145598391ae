// SPDX-License-Identifier: Apache-2.0

/// Reduces a tar stream to bytes that are equal for equal files: names, kinds, owners, modes, links and contents, in their order.
/// Times, extended attributes and the way in which holes are stored make no difference. It accepts any input.
public struct TarContents: Sendable {
    /// Files, directories and links.
    public private(set) var entries = 0
    /// The start of the next block.
    private var held: [UInt8] = []
    /// A pax header or long name whose content is being read.
    private var pending: (block: TarBlock, content: [UInt8])?
    private var more = TarExtension()
    private var parser: SparseMap.Parser?
    /// The parts of the current file that are still to come, last first.
    private var extents: [Range<Int64>] = []

    public init() {}

    /// - Parameter bytes: the next part of the stream, cut anywhere.
    public mutating func reduce(_ bytes: [UInt8]) -> [UInt8] {
        var output: [UInt8] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            let piece = rest.prefix(TarBlock.byteCount - held.count)
            rest = rest.dropFirst(piece.count)
            held += piece
            guard held.count == TarBlock.byteCount else { break }
            do throws(ArchiveError) { try take(held, &output) } catch {
                // Streams that are damaged in different ways must still differ.
                output += held
                (pending, parser) = (nil, nil)
            }
            held.removeAll(keepingCapacity: true)
        }
        return output
    }

    private mutating func take(_ bytes: [UInt8], _ output: inout [UInt8]) throws(ArchiveError) {
        if let extent = extents.popLast() {
            if bytes.contains(where: { $0 != 0 }) {
                withUnsafeBytes(of: extent.lowerBound) { output += $0 }
                output += bytes
            }
            let next = extent.lowerBound + Int64(bytes.count)
            if next < extent.upperBound { extents.append(next..<extent.upperBound) }
        } else if parser != nil {
            try parser?.take(bytes)
        } else if pending != nil {
            pending?.content += bytes
            guard let (block, content) = pending, content.count >= block.size else { return }
            pending = nil
            let records = Array(content.prefix(Int(block.size)))
            try ArchiveError.parsing({ () throws(TarFault) in try more.take(block, content: records) })
        } else {
            try take(header: bytes, &output)
        }
        guard let done = parser, !done.needsBlock else { return }
        parser = nil
        expect(try done.map(), &output)
    }

    private mutating func take(header bytes: [UInt8], _ output: inout [UInt8]) throws(ArchiveError) {
        let parsed = try ArchiveError.parsing({ () throws(TarFault) in try TarBlock(bytes, verifiesChecksum: false) })
        guard let block = parsed else { return }
        if block.isExtension {
            if block.size > 0 { pending = (block, []) }
            return
        }
        let more = more
        self.more = TarExtension()
        entries += 1
        if let header = try ArchiveError.parsing({ () throws(TarFault) in try TarHeader(block, more) }) {
            output += header.path.bytes + [0] + header.target.bytes + [0, header.kind.rawValue]
            output +=
                "\(header.mode) \(header.user) \(header.group) \(header.device.major) \(header.device.minor) ".utf8
        }
        parser = try SparseMap.Parser(header: bytes, block, more)
        if parser == nil { expect(SparseMap(dense: block.contentSize(more)), &output) }
    }

    private mutating func expect(_ map: SparseMap, _ output: inout [UInt8]) {
        output += "\(map.length)\n".utf8
        extents = map.extents.filter { !$0.isEmpty }.reversed()
    }
}
