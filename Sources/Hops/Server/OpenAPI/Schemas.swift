// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// Derives JSON Schemas from Swift types by watching what their decoders read.
///
/// An enum must be `CaseIterable`, because decoding cannot continue without one of its values. A type that cannot be
/// described completely gets `x-incomplete`, which a test rejects.
public final class Schemas {
    public struct Property: Sendable {
        public var name: String
        public var schema: Value
        public var isRequired: Bool

        public var isList: Bool { schema["type"] == .text("array") }
        public var holdsObjects: Bool {
            let item = schema["items"] ?? schema
            return item["$ref"] != nil || item["type"] == .text("object")
        }
    }

    /// The named object types that were described so far.
    private(set) var components: [Value.Member] = []
    private var known: [ObjectIdentifier: (schema: Value, sample: Any?)] = [:]
    private var properties: [ObjectIdentifier: [Property]] = [:]

    public init() {}

    /// The keys of an object type, or nil if they are not all known.
    public func properties(of type: any Decodable.Type) -> [Property]? {
        _ = describe(type)
        return properties[ObjectIdentifier(type)]
    }

    /// - Returns: the schema, and a value of the type if one could be made.
    func describe(_ type: any Decodable.Type) -> (schema: Value, sample: Any?) {
        if let found = known[ObjectIdentifier(type)] { return found }
        let found = describeBuiltIn(type) ?? describeDecoded(type)
        known[ObjectIdentifier(type)] = found
        return found
    }

    private func describeBuiltIn(_ type: any Decodable.Type) -> (schema: Value, sample: Any?)? {
        switch type {
        case is String.Type: return (.schema("string"), "a")
        case is Bool.Type: return (.schema("boolean"), false)
        case is Double.Type: return (.schema("number"), 1.0)
        case is Float.Type: return (.schema("number"), Float(1))
        case is Value.Type: return (.object([]), Value.object([]))
        case is Timestamp.Type:
            return (.schema("string", ["format": .text("date-time")]), Timestamp(microseconds: 0))
        case is FeatureType.Type:
            let examples = Value.list(["bigint", "decimal(10,2)", "array<float>"].map(Value.text))
            return (.schema("string", ["examples": examples]), FeatureType.string)
        case let integer as any FixedWidthInteger.Type: return (.schema("integer"), integer.init("1", radix: 10))
        case let container as any Container.Type:
            return (container.schema(of: describe(container.element).schema), container.empty)
        case let choices as any (CaseIterable & Encodable).Type:
            let cases = choices.cases
            let values = cases.compactMap { try? Value(encoding: $0) }
            guard case .text = values.first else { return nil }
            return (.schema("string", ["enum": .list(values)]), cases.first)
        default: return nil
        }
    }

    private func describeDecoded(_ type: any Decodable.Type) -> (schema: Value, sample: Any?) {
        var name = String(reflecting: type).splitBytes(at: ".").dropFirst().joined().filter {
            $0.isLetter || $0.isNumber
        }
        while known.values.contains(where: { $0.schema["$ref"]?.plainText.hasByteSuffix("/" + name) == true }) {
            name += "_"
        }
        let reference: Value = ["$ref": .text("#/components/schemas/" + name)]
        // A type may contain itself.
        known[ObjectIdentifier(type)] = (reference, nil)
        let probe = Probe(schemas: self)
        let sample = try? type.init(from: probe)
        let marks: KeyValuePairs<String, Value> = sample == nil ? ["x-incomplete": .text(name)] : [:]
        if let single = probe.single {
            return (.object((single.members ?? []) + marks.map { Value.Member($0, $1) }), sample)
        }
        if sample != nil { properties[ObjectIdentifier(type)] = probe.properties }
        components.append(.init(name, .objectSchema(probe.properties, marks)))
        return (reference, sample)
    }
}

extension Value {
    static func schema(_ type: String, _ more: KeyValuePairs<String, Value> = [:]) -> Value {
        .object([Member("type", .text(type))] + more.map { Member($0, $1) })
    }

    static func objectSchema(_ properties: [Schemas.Property], _ more: KeyValuePairs<String, Value> = [:]) -> Value {
        let required = properties.filter(\.isRequired).map { Value.text($0.name) }
        let members = Value.object(properties.map { Member($0.name, $0.schema) })
        let base = schema("object", ["properties": members, "required": .list(required)]).members ?? []
        return .object(base + more.map { Member($0, $1) })
    }
}

extension CaseIterable where Self: Encodable {
    fileprivate static var cases: [any Encodable] { Array(allCases) }
}

private protocol Container {
    static var element: any Decodable.Type { get }
    static var empty: Any { get }
    static func schema(of element: Value) -> Value
}

extension Array: Container where Element: Decodable {
    fileprivate static var element: any Decodable.Type { Element.self }
    fileprivate static var empty: Any { Self() }
    fileprivate static func schema(of element: Value) -> Value { .schema("array", ["items": element]) }
}

extension Dictionary: Container where Key == String, Value: Decodable {
    fileprivate static var element: any Decodable.Type { Value.self }
    fileprivate static var empty: Any { Self() }
    fileprivate static func schema(of element: HopsModel.Value) -> HopsModel.Value {
        .schema("object", ["additionalProperties": element])
    }
}

extension Optional: Container where Wrapped: Decodable {
    fileprivate static var element: any Decodable.Type { Wrapped.self }
    fileprivate static var empty: Any { Self.none as Any }
    fileprivate static func schema(of element: Value) -> Value {
        ["anyOf": .list([element, .schema("null")])]
    }
}

/// A decoder that records what a type reads, and returns sample values.
private final class Probe: Decoder, SingleValueDecodingContainer {
    struct Unsupported: Error {}

    let schemas: Schemas
    var properties: [Schemas.Property] = []
    var single: Value?
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    init(schemas: Schemas) { self.schemas = schemas }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> { .init(Keyed(probe: self)) }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Unsupported() }
    func singleValueContainer() -> any SingleValueDecodingContainer { self }
    func decodeNil() -> Bool { false }

    func decode<T: Decodable>(_ type: T.Type) throws -> T {
        let (schema, sample) = schemas.describe(type)
        single = schema
        guard let sample, let value = sample as? T else { throw Unsupported() }
        return value
    }

    struct Keyed<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let probe: Probe
        var codingPath: [any CodingKey] { [] }
        var allKeys: [Key] { [] }

        /// `decodeIfPresent` calls this first, which tells that the key is optional.
        func contains(_ key: Key) -> Bool {
            probe.properties.append(.init(name: key.stringValue, schema: .object([]), isRequired: false))
            return true
        }

        func decode<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T {
            let (schema, sample) = probe.schemas.describe(type)
            let isRequired = !probe.properties.contains { $0.name == key.stringValue }
            probe.properties.removeAll { $0.name == key.stringValue }
            probe.properties.append(.init(name: key.stringValue, schema: schema, isRequired: isRequired))
            guard let sample, let value = sample as? T else { throw Unsupported() }
            return value
        }

        func decodeIfPresent<T: Decodable>(_ type: T.Type, forKey key: Key) -> T? {
            contains(key) ? try? decode(type, forKey: key) : nil
        }

        func decodeNil(forKey key: Key) -> Bool { false }
        func nestedContainer<Inner: CodingKey>(keyedBy type: Inner.Type, forKey key: Key) throws
            -> KeyedDecodingContainer<Inner>
        { throw Unsupported() }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer { throw Unsupported() }
        func superDecoder() throws -> any Decoder { throw Unsupported() }
        func superDecoder(forKey key: Key) throws -> any Decoder { throw Unsupported() }
    }
}
