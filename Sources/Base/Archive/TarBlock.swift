// SPDX-License-Identifier: Apache-2.0

/// One 512-byte header block of a tar archive, in ustar, pax or GNU format. The input is untrusted.
public struct TarBlock: Sendable {
    public static let byteCount = 512
    static let nameBytesMax = 4096
    /// Leaves room to add padding and an offset to any size without overflow.
    static let sizeMax = Int64.max / 2

    private let bytes: [UInt8]
    /// The size field. A pax header can override it: see `contentSize`.
    public private(set) var size: Int64 = 0

    /// - Parameter bytes: exactly `byteCount` bytes.
    /// - Returns: nil for the block of zeros that ends an archive.
    public init?(_ bytes: [UInt8], verifiesChecksum: Bool = true) throws(TarFault) {
        precondition(bytes.count == Self.byteCount, "a tar block of \(bytes.count) bytes")
        if bytes.allSatisfy({ $0 == 0 }) { return nil }
        self.bytes = bytes
        if verifiesChecksum {
            var sum: Int64 = 0
            for (index, byte) in bytes.enumerated() { sum += (148..<156).contains(index) ? 32 : Int64(byte) }
            guard sum == (try? number(148..<156)) else { throw .checksum }
        }
        size = try number(124..<136)
        if isExtension, size > TarExtension.blockBytesMax { throw .extensionTooLarge(size) }
    }

    /// The type flag, such as the character `0` for a file.
    public var type: UInt8 { bytes[156] }

    /// The block is a pax header or a GNU long name. Its content, at most 1 MiB, goes to `TarExtension.take`.
    public var isExtension: Bool { "xgLK".utf8.contains(type) }

    /// The number of zeros between content of this size and the next block.
    public static func padding(_ size: Int64) -> Int { Int((512 - size % 512) % 512) }

    /// The member's name as written. The caller must check it for `..` and zero bytes.
    public func name(_ more: TarExtension) throws(TarFault) -> [UInt8] {
        try name(more, bytesMax: Self.nameBytesMax)
    }

    func name(_ more: TarExtension, bytesMax: Int) throws(TarFault) -> [UInt8] {
        let prefix = bytes[257..<263].elementsEqual("ustar\0".utf8) ? text(345..<500) : []
        let name = more.fields["path"] ?? (prefix.isEmpty ? text(0..<100) : prefix + "/".utf8 + text(0..<100))
        guard name.count <= bytesMax else { throw .nameTooLong(name.count) }
        return name
    }

    public func linkTarget(_ more: TarExtension) -> [UInt8] { more.fields["linkpath"] ?? text(157..<257) }

    /// The bytes that follow the block, without padding. Links, devices, directories and FIFOs have none, whatever their size field says.
    public func contentSize(_ more: TarExtension) -> Int64 {
        if isExtension { return size }
        return "123456".utf8.contains(type) ? 0 : more.size ?? size
    }

    /// Reads a field of octal text, or of big-endian binary after a first byte of 0x80 (GNU).
    func number(_ range: Range<Int>) throws(TarFault) -> Int64 {
        try Self.number(bytes[range])
    }

    /// Also reads a negative binary number (first byte 0xff), which GNU tar writes for times before 1970.
    func signedNumber(_ range: Range<Int>) throws(TarFault) -> Int64 {
        guard bytes[range].dropLast(8).allSatisfy({ $0 == 0xff }) else { return try number(range) }
        return bytes[range].suffix(8).reduce(0) { $0 << 8 | Int64($1) }
    }

    static func number(_ field: ArraySlice<UInt8>) throws(TarFault) -> Int64 {
        var value: Int64 = 0
        if let first = field.first, first & 0x80 != 0 {
            let digits = field.dropFirst()
            guard first == 0x80, digits.dropLast(8).allSatisfy({ $0 == 0 }) else { throw .numberOutOfRange }
            for byte in digits.suffix(8) { value = value << 8 | Int64(byte) }
        } else {
            for byte in field where byte != 0 && byte != 32 {
                guard (48...55).contains(byte) else { throw .notOctal }
                value = value * 8 + Int64(byte - 48)
            }
        }
        guard (0...Self.sizeMax).contains(value) else { throw .numberOutOfRange }
        return value
    }

    private func text(_ range: Range<Int>) -> [UInt8] { Array(bytes[range].prefix { $0 != 0 }) }
}

/// The reason why a tar header is rejected. Each reader words the error for its own users.
public enum TarFault: Error, Hashable, Sendable {
    case checksum
    case notOctal
    case numberOutOfRange
    case damagedPax
    case invalidPaxSize(String)
    /// With its size in bytes.
    case extensionTooLarge(Int64)
    /// With its length in bytes.
    case nameTooLong(Int)
}
