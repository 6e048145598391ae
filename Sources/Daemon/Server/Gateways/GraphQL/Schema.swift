// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Scalars, enums and object types. The root types are `Query` and `Subscription`, which have the same fields.
struct Schema: Sendable {
    enum Kind: String, Sendable {
        case scalar = "SCALAR"
        case enumeration = "ENUM"
        case object = "OBJECT"
    }

    struct Field: Sendable {
        var name: String
        var description: JSONValue
        var arguments: [InputDefinition]
        var type: TypeReference
    }

    struct NamedType: Sendable {
        var kind: Kind
        var description: JSONValue
        var fields: [Field] = []
        var values: [String] = []
    }

    static let root: String = "Query"
    static let subscription: String = "Subscription"

    private(set) var types: [String: NamedType] = [:]

    /// Reads definitions in the schema language, and adds the built-in ones.
    init(_ definitions: String) throws {
        var parser: Parser = try Parser(definitions + "\n" + Introspection.definitions)
        while parser.token != .end {
            let description: JSONValue = try parser.scalar() ?? .null
            let keyword: String = try parser.name()
            let name: String = try parser.name()
            let kind: Kind = keyword == "type" ? .object : keyword == "enum" ? .enumeration : .scalar
            var type: NamedType = NamedType(kind: kind, description: description)
            if try parser.take("{") {
                while try !parser.take("}") {
                    if kind == .object {
                        type.fields.append(try Self.field(from: &parser))
                    } else {
                        type.values.append(try parser.name())
                    }
                }
            }
            types[name] = type
        }
        types[Self.subscription] = types[Self.root]
    }

    private static func field(from parser: inout Parser) throws -> Field {
        let description: JSONValue = try parser.scalar() ?? .null
        let name: String = try parser.name()
        let arguments: [InputDefinition] = try parser.inputs()
        try parser.expect(":")
        return Field(name: name, description: description, arguments: arguments, type: try parser.type())
    }

    /// Includes the implicit fields of introspection.
    func field(_ name: String, of type: String) -> Field? {
        switch name {
        case "__typename": Field(name: name, description: .null, arguments: [], type: TypeReference("String!"))
        case "__schema" where type == Self.root:
            Field(name: name, description: .null, arguments: [], type: TypeReference("__Schema!"))
        case "__type" where type == Self.root:
            Field(
                name: name, description: .null, arguments: [Self.input("name", "String!")],
                type: TypeReference("__Type"))
        default: types[type]?.fields.first { $0.name == name }
        }
    }

    /// The arguments of `@skip` and `@include`.
    static let condition: [InputDefinition] = [input("if", "Boolean!")]

    private static func input(_ name: String, _ type: String) -> InputDefinition {
        InputDefinition(name: name, type: TypeReference(type), location: SourceLocation(line: 1, column: 1))
    }
}
