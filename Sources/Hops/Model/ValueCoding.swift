// SPDX-License-Identifier: Apache-2.0
/// Converts between `Value` and `Codable` types. Unlike Foundation's coders it keeps key order and exact numbers.
extension Value: Codable {
    public init<T: Encodable>(encoding item: T) throws {
        switch item {
        // A cast that fails is slow, so the types of online reads are compared first.
        case _ where T.self == Value.self: self = unsafeBitCast(item, to: Value.self)
        case _ where T.self == [Value].self: self = .list(unsafeBitCast(item, to: [Value].self))
        case _ where T.self == [Int].self: self = .list(unsafeBitCast(item, to: [Int].self).map { Value($0) })
        case let text as String: self = .text(text)
        case let flag as Bool: self = .bool(flag)
        case let number as Double: self = Value(number)
        case let number as Float: self = Value(Double("\(number)") ?? .nan)
        case let number as any BinaryInteger: self = .number(number.description)
        default:
            let encoder = ValueEncoder()
            try item.encode(to: encoder)
            self = encoder.value
        }
    }

    /// Also reads numbers and booleans from text, and a list from a single value, as a URL's query gives them.
    public func decode<T: Decodable>(_ type: T.Type = T.self) throws -> T { try ValueDecoder(value: self).decode(type) }

    public init(from decoder: any Decoder) throws {
        guard let decoder = decoder as? ValueDecoder else { throw HopsError(.failed, "use Value.decode for a Value") }
        self = decoder.value
    }

    public func encode(to encoder: any Encoder) throws {
        guard let encoder = encoder as? ValueEncoder else {
            throw HopsError(.failed, "use Value(encoding:) for a Value")
        }
        encoder.single = self
    }
}

private final class ValueEncoder: Encoder, SingleValueEncodingContainer, UnkeyedEncodingContainer {
    var single: Value?
    var isList = false
    var children: [(name: String, encoder: ValueEncoder)] = []
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }
    var count: Int { children.count }

    var value: Value {
        if let single { return single }
        return isList
            ? .list(children.map(\.encoder.value)) : .object(children.map { .init($0.name, $0.encoder.value) })
    }

    func child(_ name: String = "") -> ValueEncoder {
        let encoder = ValueEncoder()
        children.append((name, encoder))
        return encoder
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> { .init(Keyed(parent: self)) }
    func singleValueContainer() -> any SingleValueEncodingContainer { self }
    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        isList = true
        return self
    }

    func encodeNil() { (isList ? child() : self).single = .null }
    func encode<T: Encodable>(_ item: T) throws { (isList ? child() : self).single = try Value(encoding: item) }
    func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        child().container(keyedBy: type)
    }
    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { child().unkeyedContainer() }
    func superEncoder() -> any Encoder { child() }

    struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let parent: ValueEncoder
        var codingPath: [any CodingKey] { [] }

        func encodeNil(forKey key: Key) { parent.child(key.stringValue).single = .null }
        func encode<T: Encodable>(_ item: T, forKey key: Key) throws { try parent.child(key.stringValue).encode(item) }
        func nestedContainer<Inner: CodingKey>(keyedBy type: Inner.Type, forKey key: Key) -> KeyedEncodingContainer<
            Inner
        > {
            parent.child(key.stringValue).container(keyedBy: type)
        }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            parent.child(key.stringValue).unkeyedContainer()
        }
        func superEncoder() -> any Encoder { parent.child("super") }
        func superEncoder(forKey key: Key) -> any Encoder { parent.child(key.stringValue) }
    }
}

private struct ValueDecoder: Decoder, SingleValueDecodingContainer {
    let value: Value
    /// The nearest key, for error messages.
    var name = "the document"
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        .init(Keyed(members: try require(value.members, "an object")))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        Unkeyed(values: value.list ?? [value], name: name)
    }
    func singleValueContainer() -> any SingleValueDecodingContainer { self }
    func decodeNil() -> Bool { value.isNull }

    func decode<T: Decodable>(_ type: T.Type) throws -> T {
        // The cast to a protocol below is slow, so the types of online reads come first.
        if type == [Value].self { return unsafeBitCast(value.list ?? [value], to: type) }
        if type == Int.self { return unsafeBitCast(try require(Int(value.plainText), "an integer in range"), to: type) }
        if type == String.self { return try require(value.scalarText as? T, "text") }
        if type == Bool.self { return try require(Bool(value.plainText) as? T, "true or false") }
        if type == Double.self { return try require(value.double as? T, "a number") }
        if type == Float.self { return try require(value.double.map { Float($0) } as? T, "a number") }
        if let integer = type as? any FixedWidthInteger.Type {
            return try require(integer.init(value.plainText, radix: 10) as? T, "an integer in range")
        }
        do { return try T(from: self) } catch is DecodingError {
            throw HopsError(.invalid, "invalid value `\(value.plainText.prefix(100))` for \(name)")
        }
    }

    private func require<T>(_ item: T?, _ expected: String) throws -> T {
        guard let item else { throw HopsError(.invalid, "\(name) must be \(expected)") }
        return item
    }

    struct Keyed<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let members: [Value.Member]
        var codingPath: [any CodingKey] { [] }
        var allKeys: [Key] { members.compactMap { Key(stringValue: $0.name) } }

        func child(_ name: String) throws -> ValueDecoder {
            guard let member = members.first(where: { $0.name == name }) else {
                throw HopsError(.invalid, "`\(name)` is missing")
            }
            return ValueDecoder(value: member.value, name: "`\(name)`")
        }

        func contains(_ key: Key) -> Bool {
            let name = key.stringValue
            return members.contains { $0.name == name }
        }
        func decodeNil(forKey key: Key) throws -> Bool { try child(key.stringValue).decodeNil() }
        func decode<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T {
            try child(key.stringValue).decode(type)
        }
        func nestedContainer<Inner: CodingKey>(keyedBy type: Inner.Type, forKey key: Key) throws
            -> KeyedDecodingContainer<Inner>
        {
            try child(key.stringValue).container(keyedBy: type)
        }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try child(key.stringValue).unkeyedContainer()
        }
        func superDecoder() throws -> any Decoder { try child("super") }
        func superDecoder(forKey key: Key) throws -> any Decoder { try child(key.stringValue) }
    }

    struct Unkeyed: UnkeyedDecodingContainer {
        let values: [Value]
        let name: String
        var currentIndex = 0
        var codingPath: [any CodingKey] { [] }
        var count: Int? { values.count }
        var isAtEnd: Bool { currentIndex >= values.count }

        mutating func next() throws -> ValueDecoder {
            guard !isAtEnd else { throw HopsError(.invalid, "\(name) has too few elements") }
            currentIndex += 1
            return ValueDecoder(value: values[currentIndex - 1], name: name)
        }

        mutating func decodeNil() throws -> Bool { try !isAtEnd && values[currentIndex].isNull && next().decodeNil() }
        mutating func decode<T: Decodable>(_ type: T.Type) throws -> T { try next().decode(type) }
        mutating func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
            try next().container(keyedBy: type)
        }
        mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer { try next().unkeyedContainer() }
        mutating func superDecoder() throws -> any Decoder { try next() }
    }
}
