// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials
internal import Model

/// JSON Schemas of types, found by reading one value of each that is made up: so the document says what the program does.
final class SchemaBook {
    /// Schemas of objects, by the names of their types.
    private(set) var definitions: [String: JSONValue] = [:]
    /// Types that could not be read; a test wants none.
    private(set) var faults: [String] = []
    private var underWay: Set<String> = []

    /// Types that take no made-up text, with one that is right, and what they look like.
    private static let known: [(value: any Sendable, schema: [String: JSONValue])] = [
        (Timestamp(milliseconds: 0), ["type": "string", "format": "date-time"]),
        (IPv4Address(value: 0), ["type": "string", "format": "ipv4"]),
        (IPAddress.v4(IPv4Address(value: 0)), ["type": "string"]),
        (IPv4Subnet(IPv4Address(value: 0), prefix: 8), ["type": "string"]),
        (IPSubnet.v4(IPv4Subnet(IPv4Address(value: 0), prefix: 8)), ["type": "string"]),
        (Secret(""), ["type": "string", "format": "password"]),
        (SecretBytes([]), ["type": "string", "format": "byte", "writeOnly": .bool(true)]),
        (QueryCell.null, [:]), (JSONValue.null, [:]),
        (ServiceSpec(name: "a", image: "a"), ["type": "object"]),
        (JobSpec(service: ServiceSpec(name: "a", image: "a")), ["type": "object"]),
        (SessionPurpose.attach, ["type": "object"]),
    ]

    /// - Returns: a reference for an object, else its schema.
    func schema<Value: Decodable>(of type: Value.Type) -> JSONValue {
        do { return try look(type).schema } catch {
            faults.append("\(type): \(error)")
            return .object([:])
        }
    }

    /// The JSON names of an object's fields, sorted.
    func fieldNames<Value: Decodable>(of type: Value.Type) -> [String] {
        _ = schema(of: type)
        guard case .object(let properties)? = definitions[Self.name(of: type)]?["properties"] else { return [] }
        return properties.keys.sorted()
    }

    fileprivate func look<Value: Decodable>(_ type: Value.Type) throws -> (schema: JSONValue, value: Value) {
        for known in Self.known { if let value = known.value as? Value { return (.object(known.schema), value) } }
        if let all = type as? any CaseIterable.Type, let (words, first) = Self.words(all), let value = first as? Value {
            return (.object(["type": "string", "enum": .array(words.map { .text($0) })]), value)
        }
        let name = Self.name(of: type)
        // One that holds itself ends here: lists and what is optional do without.
        guard underWay.insert(name).inserted else { throw Circle() }
        defer { underWay.remove(name) }
        let page = SchemaPage(book: self, typeName: name)
        let value = try Value(from: page)
        let schema = page.schema
        guard page.isObject else { return (schema, value) }
        definitions[name] = schema
        return (.object(["$ref": .text("#/components/schemas/\(name)")]), value)
    }

    struct Circle: Error {}

    private static func words<Word: CaseIterable>(_ type: Word.Type) -> ([String], Any)? {
        let words = type.allCases.compactMap { ($0 as? any RawRepresentable)?.rawValue as? String }
        return type.allCases.first.flatMap { words.isEmpty ? nil : (words, $0) }
    }

    /// `ItemList<AppView>` is `ItemListAppView`.
    private static func name(of type: any Any.Type) -> String {
        // Generated clients use these names, so they must not change when a type moves to another module.
        // The released name `ItemListSwiftString` includes the standard library's module.
        let qualifiedNames = String(reflecting: type).split { "<>, ".contains($0) }
        return qualifiedNames.map { $0.hasPrefix("Swift.") ? $0 : $0.drop { $0 != "." } }.joined()
            .filter { $0.isLetter || $0.isNumber }
    }
}

/// What one type reads while it is made.
private final class SchemaPage: Decoder {
    let book: SchemaBook
    private var properties: [String: JSONValue] = [:]
    private var required: [String] = []
    /// Keys that were asked after before they were read.
    private var optional: Set<String> = []
    private var single: JSONValue?
    private var item: JSONValue?
    private var isMap = false
    private var hasKeys = false
    /// It was looked whether the value is null.
    private var takesNull = false

    /// What the only key of a map is called.
    private static let any = "1"
    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]

    private let typeName: String

    init(book: SchemaBook, typeName: String = "") {
        self.book = book
        self.typeName = typeName
    }

    var isObject: Bool { hasKeys && !isMap }

    var schema: JSONValue {
        if let item { return .object(["type": "array", "items": item]) }
        if isMap { return .object(["type": "object", "additionalProperties": properties[Self.any] ?? .object([:])]) }
        guard hasKeys else {
            let schema = single ?? .object([:])
            return takesNull ? Self.orNull(schema) : schema
        }
        let needed = Set(required).subtracting(optional)
        // What is absent may be written as null.
        let properties = properties.map { ($0, needed.contains($0) ? $1 : Self.orNull($1)) }
        var schema: [String: JSONValue] = [
            "type": "object", "properties": .object(Dictionary(uniqueKeysWithValues: properties)),
        ]
        if !needed.isEmpty { schema["required"] = .array(needed.sorted().map { .text($0) }) }
        return .object(schema)
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        hasKeys = true
        return KeyedDecodingContainer(Keys<Key>(page: self))
    }

    func unkeyedContainer() -> any UnkeyedDecodingContainer { Items(page: self) }
    func singleValueContainer() -> any SingleValueDecodingContainer { One(page: self) }

    private func add(_ key: any CodingKey, _ schema: JSONValue, isRequired: Bool) {
        let name = isMap ? Self.any : snakeCase(key.stringValue)
        properties[name] = FieldDetails.adding(to: schema, field: name, of: typeName)
        if isRequired { required.append(name) }
    }

    private static func orNull(_ schema: JSONValue) -> JSONValue {
        // One that says nothing takes anything.
        guard case .object(var parts) = schema, !parts.isEmpty else { return schema }
        guard case .text(let type)? = parts["type"], parts["enum"] == nil else {
            return .object(["anyOf": .array([schema, .object(["type": "null"])])])
        }
        parts["type"] = .array([.text(type), "null"])
        return .object(parts)
    }

    // MARK: - Containers

    private struct Keys<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let page: SchemaPage
        var codingPath: [any CodingKey] { [] }

        /// Only maps ask which keys there are.
        var allKeys: [Key] {
            guard let key = Key(stringValue: SchemaPage.any) else { return [] }
            page.isMap = true
            return [key]
        }

        func contains(_ key: Key) -> Bool { true }
        func decodeNil(forKey key: Key) -> Bool {
            page.optional.insert(snakeCase(key.stringValue))
            return false
        }

        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            let (schema, value) = try page.book.look(type)
            page.add(key, schema, isRequired: true)
            return value
        }

        func decodeIfPresent<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value? {
            do {
                let (schema, value) = try page.book.look(type)
                page.add(key, schema, isRequired: false)
                return value
            } catch is SchemaBook.Circle {
                let kind: String = type is any RandomAccessCollection.Type ? "array" : "object"
                page.add(key, .object(["type": .text(kind)]), isRequired: false)
                return nil
            }
        }

        func nestedContainer<Inner: CodingKey>(
            keyedBy type: Inner.Type, forKey key: Key
        ) -> KeyedDecodingContainer<Inner> { SchemaPage(book: page.book).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedDecodingContainer {
            SchemaPage(book: page.book).unkeyedContainer()
        }
        func superDecoder() -> any Decoder { page }
        func superDecoder(forKey key: Key) -> any Decoder { page }
    }

    /// A list with one thing in it.
    private struct Items: UnkeyedDecodingContainer {
        let page: SchemaPage
        var codingPath: [any CodingKey] { [] }
        var count: Int? { 1 }
        var isAtEnd: Bool { currentIndex > 0 }
        var currentIndex = 0

        mutating func decodeNil() -> Bool { false }
        mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
            currentIndex += 1
            let (schema, value) = try page.book.look(type)
            page.item = schema
            return value
        }
        mutating func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
            SchemaPage(book: page.book).container(keyedBy: type)
        }
        mutating func nestedUnkeyedContainer() -> any UnkeyedDecodingContainer {
            SchemaPage(book: page.book).unkeyedContainer()
        }
        mutating func superDecoder() -> any Decoder { page }
    }

    private struct One: SingleValueDecodingContainer {
        let page: SchemaPage
        var codingPath: [any CodingKey] { [] }

        private func take<Value>(_ kind: String, _ value: Value) -> Value {
            page.single = .object(["type": .text(kind)])
            return value
        }

        func decodeNil() -> Bool {
            page.takesNull = true
            return false
        }
        func decode(_ type: Bool.Type) -> Bool { take("boolean", false) }
        func decode(_ type: String.Type) -> String { take("string", "a") }
        func decode(_ type: Double.Type) -> Double { take("number", 1) }
        func decode(_ type: Float.Type) -> Float { take("number", 1) }
        func decode<Number: BinaryInteger & Decodable>(_ type: Number.Type) -> Number { take("integer", 1) }

        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
            let (schema, value) = try page.book.look(type)
            page.single = schema
            return value
        }
    }
}
