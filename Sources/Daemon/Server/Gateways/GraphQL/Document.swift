// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// The syntax tree of a request. The grammar is section 2 of the GraphQL specification (October 2021).
struct Document {
    struct Operation {
        var name: String?
        /// `query`, `mutation` or `subscription`.
        var kind: String = "query"
        var variables: [InputDefinition] = []
        var selections: [Selection] = []
        var location: SourceLocation

        var rootType: String { kind == "subscription" ? Schema.subscription : Schema.root }
    }

    struct Fragment {
        var type: String
        var selections: [Selection]
        var location: SourceLocation
    }

    var operations: [Operation] = []
    var fragments: [String: Fragment] = [:]
}

struct Selection {
    enum Kind {
        /// `key` is the alias, or else the name.
        case field(key: String, name: String, arguments: [String: Literal])
        case spread(name: String)
        case inline(type: String?)
    }

    var kind: Kind
    /// The arguments of each directive, by its name.
    var directives: [String: [String: Literal]]
    var selections: [Selection]
    var location: SourceLocation
}

enum Literal: Hashable, Sendable {
    case variable(String)
    case scalar(JSONValue)
    /// A list, an object or an enum value, as a phrase for errors. No argument of the schema accepts one.
    case other(String)
}

/// A variable of an operation, or an argument in the schema.
struct InputDefinition: Sendable {
    var name: String
    var type: TypeReference
    var defaultValue: Literal?
    var location: SourceLocation
}

/// A type as it is written, such as `[Job!]!`.
struct TypeReference: Hashable, Sendable, CustomStringConvertible {
    let description: String

    init(_ text: some StringProtocol) { description = String(text) }

    var isRequired: Bool { description.hasSuffix("!") }
    var nullable: TypeReference { isRequired ? TypeReference(description.dropLast()) : self }
    /// Nil unless this is a list.
    var element: TypeReference? {
        description.hasPrefix("[") ? TypeReference(nullable.description.dropFirst().dropLast()) : nil
    }
    var name: String { element?.name ?? nullable.description }
}

struct SourceLocation: Sendable {
    var line: Int
    var column: Int
}
