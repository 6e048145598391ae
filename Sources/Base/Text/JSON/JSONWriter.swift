// SPDX-License-Identifier: Apache-2.0

/// Writes compact JSON into a byte buffer. Strings get the same escapes as `JSONEncoder` gives them, at a fraction of its cost.
public struct JSONWriter {
    public private(set) var bytes: [UInt8] = []

    /// - Parameter text: the start of the document, already JSON.
    public init(_ text: String = "", reserving count: Int = 0) {
        bytes.reserveCapacity(count)
        put(text)
    }

    /// Appends text that is already JSON, such as punctuation or a number.
    public mutating func put(_ text: String) { bytes.append(contentsOf: text.utf8) }

    public mutating func put(quoted text: String) { Self.append(quoted: text, to: &bytes) }

    /// Appends a value, with the keys of its objects sorted.
    public mutating func put(value: JSONValue) {
        switch value {
        case .null: put("null")
        case .bool(let value): put(String(value))
        case .integer(let value): put(String(value))
        case .unsigned(let value): put(String(value))
        case .real(let value): put(String(value))
        case .text(let text): put(quoted: text)
        case .array(let values): put(array: values) { $0.put(value: $1) }
        case .object(let members): put(object: members.sorted { $0.key < $1.key }) { $0.put(value: $1) }
        }
    }

    public mutating func put<Element>(array elements: [Element], with write: (inout JSONWriter, Element) -> Void) {
        put("[")
        for (index, element) in elements.enumerated() {
            if index > 0 { put(",") }
            write(&self, element)
        }
        put("]")
    }

    /// Appends an object with its members in the given order.
    public mutating func put<Value>(
        object members: [(key: String, value: Value)], with write: (inout JSONWriter, Value) -> Void
    ) {
        put("{")
        for (index, member) in members.enumerated() {
            if index > 0 { put(",") }
            put(quoted: member.key)
            put(":")
            write(&self, member.value)
        }
        put("}")
    }

    /// Appends a string with its quotes and escapes.
    public static func append(quoted text: String, to bytes: inout [UInt8]) {
        bytes.append(UInt8(ascii: "\""))
        var text = text
        text.withUTF8 { utf8 in
            // Runs of what stands for itself are copied at once.
            var start = 0
            for (index, byte) in utf8.enumerated()
            where byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") {
                bytes.append(contentsOf: UnsafeBufferPointer(rebasing: utf8[start..<index]))
                appendEscaped(byte, to: &bytes)
                start = index + 1
            }
            bytes.append(contentsOf: UnsafeBufferPointer(rebasing: utf8[start...]))
        }
        bytes.append(UInt8(ascii: "\""))
    }

    private static func appendEscaped(_ byte: UInt8, to bytes: inout [UInt8]) {
        bytes.append(UInt8(ascii: "\\"))
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"): bytes.append(byte)
        case 0x08: bytes.append(UInt8(ascii: "b"))
        case 0x09: bytes.append(UInt8(ascii: "t"))
        case 0x0a: bytes.append(UInt8(ascii: "n"))
        case 0x0c: bytes.append(UInt8(ascii: "f"))
        case 0x0d: bytes.append(UInt8(ascii: "r"))
        default:
            bytes.append(contentsOf: "u00".utf8)
            for digit in [byte >> 4, byte & 15] { bytes.append(digit < 10 ? digit + 48 : digit + 87) }
        }
    }

    /// Indents a document by two spaces a level. Only white space changes: key order, escapes and number text stay.
    public static func indented(_ json: [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(json.count * 2)
        var depth = 0
        var isInString = false
        var isEscaped = false
        var isEmpty = false  // just after an opening bracket
        func newLine() {
            text.append(UInt8(ascii: "\n"))
            text.append(contentsOf: repeatElement(UInt8(ascii: " "), count: depth * 2))
        }
        for byte in json {
            if isInString {
                text.append(byte)
                if isEscaped {
                    isEscaped = false
                } else if byte == UInt8(ascii: "\\") {
                    isEscaped = true
                } else if byte == UInt8(ascii: "\"") {
                    isInString = false
                }
                continue
            }
            switch byte {
            case UInt8(ascii: " "), UInt8(ascii: "\n"), UInt8(ascii: "\r"), UInt8(ascii: "\t"): continue
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                depth = max(0, depth - 1)
                if !isEmpty { newLine() }
                isEmpty = false
                text.append(byte)
                continue
            default: break
            }
            if isEmpty { newLine() }
            isEmpty = false
            text.append(byte)
            switch byte {
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                depth += 1
                isEmpty = true
            case UInt8(ascii: ","): newLine()
            case UInt8(ascii: ":"): text.append(UInt8(ascii: " "))
            case UInt8(ascii: "\""): isInString = true
            default: break
            }
        }
        return text
    }
}
