// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import Crypto

/// What a tar stream of this program says of its files, in a few bytes: names, kinds, owners, modes, links and contents, in their
/// order. Times and extended attributes are left out: file systems differ in what they keep and add.
///
/// It judges nothing: of what is no such stream it is some summary.
struct TarSummary {
    /// Files, directories and links.
    private(set) var entries = 0
    private var hash = SHA256()
    /// Of a header, or of the records behind a pax header.
    private var held: [UInt8] = []
    /// The header whose records are being read.
    private var pending: TarBlock?
    private var more = TarExtension()
    /// With its padding.
    private var contentLeft: Int64 = 0

    var digest: [UInt8] { Array(hash.finalize()) }

    /// - Parameter bytes: the next ones, cut anywhere.
    mutating func take(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let wanted = pending.map { Int(Self.padded($0.size)) } ?? TarBlock.byteCount
            let piece = rest.prefix(contentLeft > 0 ? Int(contentLeft) : wanted - held.count)
            rest = rest.dropFirst(piece.count)
            if contentLeft > 0 {
                add(piece)
                contentLeft -= Int64(piece.count)
                continue
            }
            held += piece
            guard held.count == wanted else { continue }
            let (whole, block) = (held, pending)
            (held, pending) = ([], nil)
            do throws(TarFault) {
                if let block {
                    try more.take(block, content: Array(whole.prefix(Int(block.size))))
                } else {
                    try take(header: whole)
                }
            } catch {
                // Streams that are damaged in different ways must still get different digests.
                add(whole[...])
            }
        }
    }

    private mutating func add(_ bytes: ArraySlice<UInt8>) {
        bytes.withUnsafeBytes { hash.update(bufferPointer: $0) }
    }

    /// Fields as POSIX ustar has them.
    private mutating func take(header: [UInt8]) throws(TarFault) {
        guard let block = try TarBlock(header, verifiesChecksum: false) else { return }
        if block.isExtension, block.size > 0 {
            pending = block
            return
        }
        entries += 1
        for key in ["path", "linkpath", "size", "uid", "gid"] {
            if let value = more[key] { add(ArraySlice("\(key)=".utf8) + value + [UInt8(ascii: "\n")]) }
        }
        // Between them are the time and the checksum.
        add(header[..<136])
        add(header[156...])
        contentLeft = Self.padded(block.contentSize(more))
        more = TarExtension()
    }

    private static func padded(_ size: Int64) -> Int64 { size + Int64(TarBlock.padding(size)) }
}
