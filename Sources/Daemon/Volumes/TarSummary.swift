// SPDX-License-Identifier: Apache-2.0
internal import Crypto

/// What a tar stream of this program says of its files, in a few bytes: names, kinds, owners, modes, links and contents, in their
/// order. Times and extended attributes are left out: file systems differ in what they keep and add.
///
/// It judges nothing: of what is no such stream it is some summary.
struct TarSummary {
    private static let blockBytes = 512
    private static let recordsBytesMax: Int64 = 1 << 20

    /// Files, directories and links.
    private(set) var entries = 0
    private var hash = SHA256()
    /// Of a header, or of the records behind a pax header.
    private var held: [UInt8] = []
    private var wanted = blockBytes
    private var isInRecords = false
    /// Of the next member, where its header has no room for it.
    private var longSize: Int64?
    /// With its padding.
    private var contentLeft: Int64 = 0

    var digest: [UInt8] { Array(hash.finalize()) }

    /// - Parameter bytes: the next ones, cut anywhere.
    mutating func take(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let piece = rest.prefix(contentLeft > 0 ? Int(contentLeft) : wanted - held.count)
            rest = rest.dropFirst(piece.count)
            if contentLeft > 0 {
                add(piece)
                contentLeft -= Int64(piece.count)
                continue
            }
            held += piece
            guard held.count == wanted else { continue }
            let (whole, areRecords) = (held, isInRecords)
            (held, wanted, isInRecords) = ([], Self.blockBytes, false)
            if areRecords { take(records: whole) } else { take(header: whole) }
        }
    }

    private mutating func add(_ bytes: ArraySlice<UInt8>) {
        bytes.withUnsafeBytes { hash.update(bufferPointer: $0) }
    }

    /// Fields as POSIX ustar has them.
    private mutating func take(header: [UInt8]) {
        guard header.contains(where: { $0 != 0 }) else { return }
        let size = Self.number(header[124..<135], radix: 8) ?? 0
        if header[156] == UInt8(ascii: "x"), (1...Self.recordsBytesMax).contains(size) {
            (wanted, isInRecords) = (Int(Self.padded(size)), true)
            return
        }
        entries += 1
        // Between them are the time and the checksum.
        add(header[..<136])
        add(header[156...])
        contentLeft = Self.padded(longSize ?? size)
        longSize = nil
    }

    /// `<length> <key>=<value>\n`, the length counting itself.
    private mutating func take(records: [UInt8]) {
        var rest = records[...]
        while let blank = rest.firstIndex(of: UInt8(ascii: " ")), let length = Self.number(rest[..<blank], radix: 10),
            length > Int64(blank - rest.startIndex + 1), length <= Int64(rest.count)
        {
            let record = rest[(blank + 1)..<(rest.startIndex + Int(length))]
            rest = rest.dropFirst(Int(length))
            let key = String(decoding: record.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
            if ["path", "linkpath", "size", "uid", "gid"].contains(key) { add(record) }
            if key == "size" { longSize = Self.number(record.dropFirst("size=".count).dropLast(), radix: 10) }
        }
    }

    private static func number(_ digits: ArraySlice<UInt8>, radix: Int) -> Int64? {
        guard let value = Int64(String(decoding: digits, as: UTF8.self), radix: radix) else { return nil }
        return value >= 0 && value < Int64.max / 2 ? value : nil
    }

    private static func padded(_ size: Int64) -> Int64 {
        let block = Int64(blockBytes)
        return (size + block - 1) / block * block
    }
}
