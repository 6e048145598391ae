// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// One member of a tar stream, without its content.
struct TarHeader: Hashable {
    enum Kind: UInt8 {
        case file = 48, hardLink, symbolicLink, characterDevice, blockDevice, directory, pipe
    }

    var kind: Kind
    /// Relative; of a directory without the slash at its end.
    var path: FilePath
    /// Of a link.
    var target = FilePath("")
    /// Permission bits.
    var mode: UInt32
    var user: UInt32
    var group: UInt32
    /// The bytes that follow the header in the stream.
    var size: Int64 = 0
    var modifiedAt: FileTime
    var device: (major: UInt32, minor: UInt32) = (0, 0)
    /// Sorted by name.
    var attributes: [FileAttribute] = []
    /// Set for a file that is stored without its holes.
    var sparse: SparseMap?

    /// Enough for the deepest tree that `TarWriter` writes.
    static let pathBytesMax = 256 << 10
    /// The name in the ustar header of a sparse file; the pax header has the real one. A reader that does not know
    /// sparse files rejects the `..` instead of extracting the map and the data as a file.
    private static let sparseName = Array("GNUSparseFile.0/../sparse-file-needs-hivemind-0.3".utf8)

    /// Where the content goes in the file.
    var layout: SparseMap { sparse ?? SparseMap(dense: size) }

    static func == (left: Self, right: Self) -> Bool {
        left.kind == right.kind && left.path == right.path && left.target == right.target && left.mode == right.mode
            && left.user == right.user && left.group == right.group && left.size == right.size
            && left.modifiedAt == right.modifiedAt && left.device == right.device && left.attributes == right.attributes
            && left.sparse == right.sparse
    }

    func hash(into hasher: inout Hasher) { hasher.combine(path) }

    // MARK: As bytes

    /// POSIX ustar; what its fields have no room for stands in a pax header before it.
    var encoded: [UInt8] {
        var records: [([UInt8], [UInt8])] = []
        func add(_ key: String, _ value: [UInt8]) { records.append((Array(key.utf8), value)) }
        func add(_ key: String, _ number: some BinaryInteger) { add(key, Array("\(number)".utf8)) }
        var path = kind == .directory ? path.bytes + [UInt8(ascii: "/")] : path.bytes
        if let sparse {
            add("GNU.sparse.major", 1)
            add("GNU.sparse.minor", 0)
            add("GNU.sparse.name", path)
            add("GNU.sparse.realsize", sparse.length)
            path = Self.sparseName
        }
        if path.count > 100 { add("path", path) }
        if target.bytes.count > 100 { add("linkpath", target.bytes) }
        // Python mistakes a pax size for the length of a sparse file, so `block` stores that size in binary.
        if size >= 1 << 33, sparse == nil { add("size", size) }
        if user >= 1 << 21 { add("uid", user) }
        if group >= 1 << 21 { add("gid", group) }
        if modifiedAt.nanoseconds != 0 || !(0..<(1 << 33)).contains(modifiedAt.seconds) {
            add("mtime", Array(modifiedAt.text.utf8))
        }
        for attribute in attributes { records.append(attribute.record) }
        for list in AccessList.allCases {
            guard let attribute = attributes.first(where: { $0.name == list.attribute }) else { continue }
            add(list.paxKey, AccessList.text(of: attribute.value))
        }
        let own = block(type: kind.rawValue, path: path, size: size)
        guard !records.isEmpty else { return own }
        let pax = records.flatMap { Self.record($0, $1) }
        let padding = [UInt8](repeating: 0, count: TarBlock.padding(Int64(pax.count)))
        return block(type: UInt8(ascii: "x"), path: Array("PaxHeaders/entry".utf8), size: Int64(pax.count)) + pax
            + padding + own
    }

    private func block(type: UInt8, path: [UInt8], size: Int64) -> [UInt8] {
        var block = [UInt8](repeating: 0, count: TarBlock.byteCount)
        func put(_ bytes: some Sequence<UInt8>, at offset: Int, most: Int) {
            for (index, byte) in bytes.prefix(most).enumerated() { block[offset + index] = byte }
        }
        func number(_ value: some BinaryInteger, at offset: Int, digits: Int) {
            let text = String(UInt64(clamping: value) & (UInt64(1) << (3 * UInt64(digits)) - 1), radix: 8)
            put(String(repeating: "0", count: digits - text.count).utf8 + Array(text.utf8), at: offset, most: digits)
        }
        put(path, at: 0, most: 100)
        number(mode, at: 100, digits: 7)
        number(user, at: 108, digits: 7)
        number(group, at: 116, digits: 7)
        number(size, at: 124, digits: 11)
        if size >= 1 << 33, sparse != nil {
            put([0x80, 0, 0, 0] + withUnsafeBytes(of: size.bigEndian) { Array($0) }, at: 124, most: 12)
        }
        number(max(0, modifiedAt.seconds), at: 136, digits: 11)
        put([UInt8](repeating: 32, count: 8), at: 148, most: 8)
        block[156] = type
        put(target.bytes, at: 157, most: 100)
        put("ustar\u{0}00".utf8, at: 257, most: 8)
        number(device.major, at: 329, digits: 7)
        number(device.minor, at: 337, digits: 7)
        number(block.reduce(0) { $0 + Int($1) }, at: 148, digits: 6)
        block[154] = 0
        return block
    }

    /// `<length> <key>=<value>\n`, the length counting itself.
    private static func record(_ key: [UInt8], _ value: [UInt8]) -> [UInt8] {
        let rest = Array([[UInt8(ascii: " ")], key, [UInt8(ascii: "=")], value, [UInt8(ascii: "\n")]].joined())
        var length = rest.count + 1
        while "\(length)".utf8.count + rest.count != length { length = "\(length)".utf8.count + rest.count }
        return Array("\(length)".utf8) + rest
    }
}

extension TarHeader {
    /// Combines a header block with the extensions before it. Returns nil for a type of member that is never extracted.
    init?(_ block: TarBlock, _ more: TarExtension) throws(TarFault) {
        let name = try block.name(more, bytesMax: Self.pathBytesMax)
        var path = FilePath(more["GNU.sparse.name"] ?? name)
        guard path.bytes.count <= Self.pathBytesMax else { throw .nameTooLong(path.bytes.count) }
        let isDirectory = path.isDirectory
        while path.isDirectory { path.bytes.removeLast() }
        guard
            let kind = [0, UInt8(ascii: "7"), UInt8(ascii: "S")].contains(block.type)
                ? (isDirectory ? .directory : .file) : Kind(rawValue: block.type)
        else { return nil }
        func number(_ key: String, _ range: Range<Int>) throws(TarFault) -> Int64 {
            if let field = more[key], let value = Int64(String(decoding: field, as: UTF8.self)) { return value }
            return try block.number(range)
        }
        var time = more["mtime"].flatMap { FileTime(text: $0) }
        if time == nil { time = FileTime(seconds: try block.signedNumber(136..<148)) }
        var attributes = more.attributes
        for list in AccessList.allCases where attributes[list.attribute] == nil {
            guard let value = more[list.paxKey].flatMap({ AccessList.value(of: $0) }) else { continue }
            attributes[list.attribute] = FileAttribute(name: list.attribute, value: value)
        }
        self.init(
            kind: kind == .file && isDirectory ? .directory : kind, path: path,
            target: FilePath(block.linkTarget(more)),
            mode: UInt32(truncatingIfNeeded: try block.number(100..<108)) & 0o7777,
            user: UInt32(clamping: try number("uid", 108..<116)), group: UInt32(clamping: try number("gid", 116..<124)),
            size: kind == .file ? block.contentSize(more) : 0, modifiedAt: time ?? FileTime(seconds: 0),
            device: (UInt32(clamping: try block.number(329..<337)), UInt32(clamping: try block.number(337..<345))),
            attributes: attributes.values.sorted { $0.name.lexicographicallyPrecedes($1.name) })
    }
}
