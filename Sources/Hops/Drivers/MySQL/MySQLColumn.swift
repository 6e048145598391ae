// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// The name and type of a result column, and the conversion of its cells.
public struct MySQLColumn {
    /// How the server writes the cells. `bits` is an integer in big-endian bytes.
    public enum Encoding: Sendable { case number, text, bytes, bits }

    public let encoding: Encoding
    let field: Field

    public var name: String { field.name }

    /// - Parameter raw: a `MYSQL_FIELD`. The offsets are those of 64-bit systems.
    init(_ raw: UnsafeRawPointer) {
        func number(at offset: Int) -> Int { Int(raw.load(fromByteOffset: offset, as: UInt32.self)) }
        let name = raw.load(as: UnsafePointer<CChar>?.self).map { String(cString: $0) } ?? ""
        let (width, scale, code) = (number(at: 56), number(at: 104), number(at: 112))
        let (isUnsigned, isBinary) = (number(at: 100) & 32 != 0, number(at: 108) == 63)
        // The width of a decimal includes its point and its sign.
        let precision = width - (scale > 0 ? 1 : 0) - (isUnsigned ? 0 : 1)
        let type: FeatureType =
            switch code {
            case 1: width == 1 ? .boolean : isUnsigned ? .smallint : .tinyint
            case 2: isUnsigned ? .int : .smallint
            case 3: isUnsigned ? .bigint : .int
            case 8: isUnsigned ? .decimal(precision: 20, scale: 0) : .bigint
            case 9, 13: .int
            case 4: .float
            case 5: .double
            case 0, 246:
                (max(1, scale)...max(38, scale)).contains(precision) && scale <= 38
                    ? .decimal(precision: precision, scale: scale) : .double
            case 7, 12: .timestamp
            case 10, 14: .date
            case 16: width == 1 ? .boolean : width < 64 ? .bigint : .decimal(precision: 20, scale: 0)
            case 15, 249...255: isBinary ? .binary : .string
            default: .string
            }
        field = Field(name, type)
        encoding = code == 16 ? .bits : type.isNumeric || type == .boolean ? .number : type == .binary ? .bytes : .text
    }

    func text(_ bytes: UnsafeRawBufferPointer) -> String? {
        if encoding == .bits { return String(bytes.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }) }
        switch field.type {
        case .binary: return bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        // MySQL stores a missing date as zeros.
        case .date, .timestamp: if bytes.first == 48, bytes.starts(with: "0000-00-00".utf8) { return nil }
        default: break
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
