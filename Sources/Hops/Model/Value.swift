// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// A JSON value that keeps the order of keys and the digits of numbers.
///
/// Integers, decimals and floats are numbers. `NaN`, `Infinity` and `-Infinity` are numbers too, and strings in JSON
/// text. Dates (`2024-01-31`), timestamps (`2024-01-31 08:00:00.000001`, UTC) and binary (`a\x00\xFF`) are text.
public enum Value: Hashable, Sendable {
    public struct Member: Hashable, Sendable {
        public var name: String
        public var value: Value

        public init(_ name: String, _ value: Value) {
            self.name = name
            self.value = value
        }
    }

    case null
    case bool(Bool)
    case number(String)
    case text(String)
    case list([Value])
    case object([Member])

    public init(_ number: some BinaryInteger) { self = .number(String(number)) }

    public init(_ number: Double) {
        let text = number.isFinite ? "\(number)" : number.isNaN ? "NaN" : number > 0 ? "Infinity" : "-Infinity"
        self = .number(text)
    }

    public subscript(name: String) -> Value? { members?.first { $0.name == name }?.value }
    public var members: [Member]? { if case .object(let members) = self { members } else { nil } }
    public var list: [Value]? { if case .list(let values) = self { values } else { nil } }
    public var isNull: Bool { if case .null = self { true } else { false } }
    public var integer: Int64? { scalarText.flatMap { Int64($0) } }
    public var double: Double? { scalarText.flatMap { Double($0) } }
    /// Text without quotes, and JSON for anything else.
    public var plainText: String { scalarText ?? json }

    var scalarText: String? {
        switch self {
        case .number(let text), .text(let text): text
        default: nil
        }
    }

    public var json: String { String(decoding: jsonBytes, as: UTF8.self) }
    public var indentedJSON: String { String(decoding: JSONWriter.indented(jsonBytes), as: UTF8.self) }

    public var jsonBytes: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    private func append(to bytes: inout [UInt8]) {
        switch self {
        case .null: bytes += "null".utf8
        case .bool(let flag): bytes += (flag ? "true" : "false").utf8
        case .number(let text) where text.utf8.last?.isDigit == true: bytes += text.utf8
        case .number(let text), .text(let text): JSONWriter.append(quoted: text, to: &bytes)
        case .list(let values):
            bytes.append(91)
            for index in values.indices {
                if index > 0 { bytes.append(44) }
                values[index].append(to: &bytes)
            }
            bytes.append(93)
        case .object(let members):
            bytes.append(123)
            for index in members.indices {
                if index > 0 { bytes.append(44) }
                JSONWriter.append(quoted: members[index].name, to: &bytes)
                bytes.append(58)
                members[index].value.append(to: &bytes)
            }
            bytes.append(125)
        }
    }
}

extension Value: ExpressibleByDictionaryLiteral {
    /// An object with its members in the written order.
    public init(dictionaryLiteral elements: (String, Value)...) { self = .object(elements.map { Member($0.0, $0.1) }) }
}

/// Rows that fit in memory. Each row has one value for each column.
public struct RowSet: Codable, Hashable, Sendable {
    public var columns: [Field]
    public var rows: [[Value]]

    public init(columns: [Field], rows: [[Value]] = []) {
        self.columns = columns
        self.rows = rows
    }

    public var objects: [Value] { rows.map(columns.object) }
}

extension [Field] {
    /// The JSON object for a row with these columns.
    public func object(_ row: [Value]) -> Value { .object(zip(self, row).map { Value.Member($0.name, $1) }) }
}
