// SPDX-License-Identifier: Apache-2.0

/// Reads JSON token by token, for shapes that are read so often that `JSONDecoder` would take most of the time.
///
/// A result of nil or false means only that the input has another shape. The caller then falls back to `JSONDecoder`.
public struct JSONReader {
    private let bytes: UnsafeRawBufferPointer
    private var index = 0
    private var hasMembers = false

    public init(bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    private mutating func skipSpace() {
        while index < bytes.count {
            switch bytes[index] {
            case 0x20, 0x0a, 0x0d, 0x09: index += 1
            default: return
            }
        }
    }

    public var isAtEnd: Bool {
        mutating get {
            skipSpace()
            return index == bytes.count
        }
    }

    public mutating func take(_ text: StaticString) -> Bool {
        skipSpace()
        let end = index + text.utf8CodeUnitCount
        guard end <= bytes.count else { return false }
        for offset in 0..<text.utf8CodeUnitCount where bytes[index + offset] != text.utf8Start[offset] {
            return false
        }
        index = end
        return true
    }

    /// Whether this member comes next; then its value does.
    /// - Parameter name: in quotes.
    public mutating func takeMember(_ name: StaticString) -> Bool {
        let before = index
        guard !hasMembers || take(","), take(name), take(":") else {
            index = before
            return false
        }
        hasMembers = true
        return true
    }

    public mutating func string() -> String? {
        guard take("\"") else { return nil }
        let start = index
        while index < bytes.count {
            switch bytes[index] {
            case UInt8(ascii: "\""):
                defer { index += 1 }
                return Self.text(UnsafeRawBufferPointer(rebasing: bytes[start..<index]))
            case UInt8(ascii: "\\"): return escapedString(from: start)
            case 0..<0x20: return nil
            default: index += 1
            }
        }
        return nil
    }

    /// The bytes of a string that has no escapes.
    public mutating func plainString() -> UnsafeRawBufferPointer? {
        guard take("\"") else { return nil }
        let start = index
        while index < bytes.count, bytes[index] >= 0x20, bytes[index] != UInt8(ascii: "\\") {
            index += 1
            if bytes[index - 1] == UInt8(ascii: "\"") {
                return UnsafeRawBufferPointer(rebasing: bytes[start..<index - 1])
            }
        }
        return nil
    }

    /// Not negative, at most 18 digits.
    public mutating func number() -> Int? {
        skipSpace()
        let start = index
        var value = 0
        while index < bytes.count, (48...57).contains(bytes[index]), index - start < 18 {
            value = value * 10 + Int(bytes[index] - 48)
            index += 1
        }
        // No number begins with a needless zero.
        return index == start || (index > start + 1 && bytes[start] == 48) ? nil : value
    }

    /// Reads any value whose arrays and objects are nested less than `depth` deep.
    mutating func value(depth: Int) -> JSONValue? {
        skipSpace()
        guard depth > 0, index < bytes.count else { return nil }
        if bytes[index] == UInt8(ascii: "\"") { return string().map { .text($0) } }
        if take("{") {
            var members: [String: JSONValue] = [:]
            if take("}") { return .object(members) }
            repeat {
                guard let name = string(), take(":"), let value = value(depth: depth - 1) else { return nil }
                members[name] = value
            } while take(",")
            return take("}") ? .object(members) : nil
        }
        if take("[") {
            var values: [JSONValue] = []
            if take("]") { return .array(values) }
            repeat {
                guard let value = value(depth: depth - 1) else { return nil }
                values.append(value)
            } while take(",")
            return take("]") ? .array(values) : nil
        }
        if take("null") { return .null }
        if take("true") { return .bool(true) }
        if take("false") { return .bool(false) }
        let digits = bytes[index...].prefix { "0123456789-+.eE".utf8.contains($0) }
        index += digits.count
        let text = String(decoding: digits, as: UTF8.self)
        if let number = Int64(text) { return .integer(number) }
        if let number = UInt64(text) { return .unsigned(number) }
        return Double(text).map { .real($0) }
    }

    private static func text(_ bytes: UnsafeRawBufferPointer) -> String? {
        bytes.withMemoryRebound(to: UInt8.self) { String(validating: $0, as: UTF8.self) }
    }

    private mutating func escapedString(from start: Int) -> String? {
        var text = Array(bytes[start..<index])
        while index < bytes.count {
            let byte = bytes[index]
            index += 1
            switch byte {
            case UInt8(ascii: "\""): return String(validating: text, as: UTF8.self)
            case 0..<0x20: return nil
            case UInt8(ascii: "\\"):
                guard index < bytes.count else { return nil }
                index += 1
                switch bytes[index - 1] {
                case UInt8(ascii: "\""): text.append(UInt8(ascii: "\""))
                case UInt8(ascii: "\\"): text.append(UInt8(ascii: "\\"))
                case UInt8(ascii: "/"): text.append(UInt8(ascii: "/"))
                case UInt8(ascii: "b"): text.append(0x08)
                case UInt8(ascii: "f"): text.append(0x0c)
                case UInt8(ascii: "n"): text.append(0x0a)
                case UInt8(ascii: "r"): text.append(0x0d)
                case UInt8(ascii: "t"): text.append(0x09)
                case UInt8(ascii: "u"):
                    guard let scalar = escapedScalar() else { return nil }
                    text.append(contentsOf: UTF8.encode(scalar).map { Array($0) } ?? [])
                default: return nil
                }
            default: text.append(byte)
            }
        }
        return nil
    }

    /// Reads the digits after `\u`, and the second escape of a surrogate pair. Returns nil for half of a pair.
    private mutating func escapedScalar() -> Unicode.Scalar? {
        guard let high = codeUnit() else { return nil }
        guard (0xd800..<0xdc00).contains(high) else { return Unicode.Scalar(high) }
        guard bytes[index...].starts(with: "\\u".utf8) else { return nil }
        index += 2
        guard let low = codeUnit(), (0xdc00..<0xe000).contains(low) else { return nil }
        return Unicode.Scalar(0x10000 + (high - 0xd800) << 10 + (low - 0xdc00))
    }

    private mutating func codeUnit() -> UInt32? {
        guard index + 4 <= bytes.count else { return nil }
        var value: UInt32 = 0
        for byte in bytes[index..<index + 4] {
            switch byte {
            case 48...57: value = value << 4 | UInt32(byte - 48)
            case 65...70: value = value << 4 | UInt32(byte - 55)
            case 97...102: value = value << 4 | UInt32(byte - 87)
            default: return nil
            }
        }
        index += 4
        return value
    }
}
