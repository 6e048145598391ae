// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// The fields that describe the schema (section 4 of the specification).
///
/// Types refer to each other, so a `__Type` is only its reference, such as `"[Job!]"`, until one of its fields is read.
enum Introspection {
    static let definitions: String = """
        scalar String scalar Int scalar Boolean scalar ID
        type __Schema {
          description: String types: [__Type!]! queryType: __Type! mutationType: __Type subscriptionType: __Type
          directives: [__Directive!]!
        }
        type __Type {
          kind: __TypeKind! name: String description: String specifiedByURL: String
          fields(includeDeprecated: Boolean = false): [__Field!] interfaces: [__Type!] possibleTypes: [__Type!]
          enumValues(includeDeprecated: Boolean = false): [__EnumValue!]
          inputFields(includeDeprecated: Boolean = false): [__InputValue!] ofType: __Type isOneOf: Boolean
        }
        type __Field {
          name: String! description: String args(includeDeprecated: Boolean = false): [__InputValue!]! type: __Type!
          isDeprecated: Boolean! deprecationReason: String
        }
        type __InputValue {
          name: String! description: String type: __Type! defaultValue: String isDeprecated: Boolean!
          deprecationReason: String
        }
        type __EnumValue { name: String! description: String isDeprecated: Boolean! deprecationReason: String }
        type __Directive {
          name: String! description: String isRepeatable: Boolean! locations: [__DirectiveLocation!]!
          args(includeDeprecated: Boolean = false): [__InputValue!]!
        }
        enum __TypeKind { SCALAR OBJECT INTERFACE UNION ENUM INPUT_OBJECT LIST NON_NULL }
        enum __DirectiveLocation {
          QUERY MUTATION SUBSCRIPTION FIELD FRAGMENT_DEFINITION FRAGMENT_SPREAD INLINE_FRAGMENT VARIABLE_DEFINITION SCHEMA
          SCALAR OBJECT FIELD_DEFINITION ARGUMENT_DEFINITION INTERFACE UNION ENUM ENUM_VALUE INPUT_OBJECT
          INPUT_FIELD_DEFINITION
        }
        """

    /// The value of `__schema`.
    static func describe(_ schema: Schema) -> JSONValue {
        let locations: JSONValue = ["FIELD", "FRAGMENT_SPREAD", "INLINE_FRAGMENT"]
        let arguments: JSONValue = .array(Schema.condition.map { describe($0) })
        let directives: [JSONValue] = ["include", "skip"].map { (name: String) -> JSONValue in
            ["name": .text(name), "isRepeatable": false, "locations": locations, "args": arguments]
        }
        let types: [JSONValue] = schema.types.keys.sorted().map { .text($0) }
        return [
            "types": .array(types), "queryType": .text(Schema.root), "subscriptionType": .text(Schema.subscription),
            "directives": .array(directives),
        ]
    }

    /// A field of a `__Type`.
    static func value(_ field: String, of reference: TypeReference, in schema: Schema) -> JSONValue {
        if let inner = reference.isRequired ? reference.nullable : reference.element {
            if field == "kind" { return .text(reference.isRequired ? "NON_NULL" : "LIST") }
            return field == "ofType" ? .text(inner.description) : .null
        }
        guard let type = schema.types[reference.name] else { return .null }
        switch (field, type.kind) {
        case ("kind", _): return .text(type.kind.rawValue)
        case ("name", _): return .text(reference.name)
        case ("description", _): return type.description
        case ("interfaces", .object): return .array([])
        case ("fields", .object): return .array(type.fields.map { describe($0) })
        case ("enumValues", .enumeration):
            return .array(
                type.values.map { (name: String) -> JSONValue in ["name": .text(name), "isDeprecated": false] })
        default: return .null
        }
    }

    private static func describe(_ field: Schema.Field) -> JSONValue {
        let arguments: [JSONValue] = field.arguments.map { describe($0) }
        return [
            "name": .text(field.name), "description": field.description, "args": .array(arguments),
            "type": .text(field.type.description), "isDeprecated": false,
        ]
    }

    private static func describe(_ input: InputDefinition) -> JSONValue {
        var defaultValue: JSONValue = .null
        if case .scalar(let value)? = input.defaultValue { defaultValue = .text(value.jsonText) }
        return [
            "name": .text(input.name), "type": .text(input.type.description), "defaultValue": defaultValue,
            "isDeprecated": false,
        ]
    }
}
