// SPDX-License-Identifier: Apache-2.0

/// Any JSON value. Integers keep all 64 bits; objects do not keep the order of their keys.
public enum JSONValue: Hashable, Sendable, Codable {
    case null
    case bool(Bool)
    case integer(Int64)
    case unsigned(UInt64)
    case real(Double)
    case text(String)
    case array([JSONValue])
    case object([String: JSONValue])

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode(Bool.self) {
            self = .bool(value)
        } else if let value = try? container.decode(Int64.self) {
            self = .integer(value)
        } else if let value = try? container.decode(UInt64.self) {
            self = .unsigned(value)
        } else if let value = try? container.decode(Double.self) {
            self = .real(value)
        } else if let value = try? container.decode(String.self) {
            self = .text(value)
        } else if let value = try? container.decode([JSONValue].self) {
            self = .array(value)
        } else {
            self = .object(try container.decode([String: JSONValue].self))
        }
    }

    /// Parses a document many times faster than `JSONDecoder`, which has to try each case in turn.
    /// - Returns: nil if the text is not JSON, or is nested more than 64 levels deep.
    public init?(parsing text: String) {
        var text = text
        let value: JSONValue? = text.withUTF8 { utf8 in
            var reader = JSONReader(bytes: UnsafeRawBufferPointer(utf8))
            let value = reader.value(depth: 64)
            return reader.isAtEnd ? value : nil
        }
        guard let value else { return nil }
        self = value
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .null: try container.encodeNil()
        case .bool(let value): try container.encode(value)
        case .integer(let value): try container.encode(value)
        case .unsigned(let value): try container.encode(value)
        case .real(let value): try container.encode(value)
        case .text(let value): try container.encode(value)
        case .array(let values): try container.encode(values)
        case .object(let members): try container.encode(members)
        }
    }

    public subscript(name: String) -> JSONValue? { if case .object(let members) = self { members[name] } else { nil } }
    public var text: String? { if case .text(let text) = self { text } else { nil } }
    public var integer: Int64? { if case .integer(let number) = self { number } else { nil } }
    public var array: [JSONValue]? { if case .array(let values) = self { values } else { nil } }

    /// A string without quotes, nothing for null, and JSON for any other value.
    public var plainText: String {
        switch self {
        case .null: ""
        case .text(let text): text
        default: jsonText
        }
    }

    /// Compact JSON with sorted keys.
    public var jsonText: String {
        var writer = JSONWriter()
        writer.put(value: self)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    /// What is in an array, or in an object by its keys.
    public var elements: [JSONValue] {
        switch self {
        case .array(let values): values
        case .object(let values): values.sorted { $0.key < $1.key }.map { $0.value }
        default: []
        }
    }

    /// Null where there is none.
    public func member(_ path: some Sequence<String>) -> JSONValue {
        var value = self
        for name in path {
            guard case .object(let values) = value, let inner = values[name] else { return .null }
            value = inner
        }
        return value
    }
}

extension JSONValue: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral, ExpressibleByBooleanLiteral,
    ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
    public init(stringLiteral value: String) { self = .text(value) }
    public init(integerLiteral value: Int64) { self = .integer(value) }
    public init(booleanLiteral value: Bool) { self = .bool(value) }
    public init(arrayLiteral elements: JSONValue...) { self = .array(elements) }
    public init(dictionaryLiteral elements: (String, JSONValue)...) {
        self = .object(Dictionary(elements, uniquingKeysWith: { $1 }))
    }
}
