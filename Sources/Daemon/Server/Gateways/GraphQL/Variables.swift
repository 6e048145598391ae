// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// The variables of one operation, which turn the arguments in a query into values.
struct Variables {
    private var definitions: [String: InputDefinition] = [:]
    private var unused: Set<String> = []
    /// Nil while an operation is only validated.
    private var values: [String: JSONValue]?

    var hasValues: Bool { values != nil }

    /// - Parameter given: the values in the request; nil to check only the definitions and their use.
    init(_ inputs: [InputDefinition], given: [String: JSONValue]?) throws {
        values = given == nil ? nil : [:]
        for input in inputs {
            let label: String = "variable \(Validation.shown("$" + input.name))"
            definitions[input.name] = input
            unused.insert(input.name)
            if let literal = input.defaultValue {
                let value: JSONValue = try Self.coerce(literal, to: input.type, label, at: input.location)
                values?[input.name] = value
            }
            if var value = given?[input.name] {
                if case .real(let number) = value, let whole = Int64(exactly: number) { value = .integer(whole) }
                values?[input.name] = try Self.coerce(.scalar(value), to: input.type, label, at: input.location)
            } else if given != nil, input.type.isRequired, input.defaultValue == nil {
                throw GraphQLError("\(label) of type \(input.type) is required", at: input.location)
            }
        }
    }

    func checkAllAreUsed() throws {
        guard let name = unused.min() else { return }
        throw GraphQLError("variable \(Validation.shown("$" + name)) is never used", at: definitions[name]?.location)
    }

    /// The values of a field's or directive's arguments, with their defaults.
    mutating func arguments(
        _ written: [String: Literal], for inputs: [InputDefinition], of owner: String, at location: SourceLocation
    ) throws -> [String: JSONValue] {
        let names: [String] = inputs.map(\.name)
        if let unknown = written.keys.filter({ !names.contains($0) }).min() {
            throw GraphQLError(
                "`\(owner)` has no argument \(Validation.shown(unknown))", at: location,
                hint: names.isEmpty ? nil : "use \(names.joined(separator: ", "))")
        }
        var result: [String: JSONValue] = [:]
        for input in inputs {
            let label: String = "argument `\(input.name)` of `\(owner)`"
            var literal: Literal? = written[input.name]
            if case .variable(let name)? = literal {
                try use(name, as: input, label, at: location)
                guard let values else { continue }
                literal = values[name].map { Literal.scalar($0) }
            }
            if let literal = literal ?? input.defaultValue {
                result[input.name] = try Self.coerce(literal, to: input.type, label, at: location)
            } else if input.type.isRequired {
                throw GraphQLError("\(label) is required", at: location)
            }
        }
        return result
    }

    private mutating func use(_ name: String, as input: InputDefinition, _ label: String, at location: SourceLocation)
        throws
    {
        let variable: String = "variable \(Validation.shown("$" + name))"
        guard let definition = definitions[name] else { throw GraphQLError("\(variable) is not defined", at: location) }
        unused.remove(name)
        let hasValue: Bool = definition.type.isRequired || (definition.defaultValue ?? .scalar(.null)) != .scalar(.null)
        guard definition.type.nullable == input.type.nullable, hasValue || !input.type.isRequired else {
            throw GraphQLError(
                "\(variable) has type \(Validation.shown(definition.type.description)), but \(label) needs `\(input.type)`",
                at: location)
        }
    }

    private static func coerce(_ literal: Literal, to type: TypeReference, _ label: String, at location: SourceLocation)
        throws -> JSONValue
    {
        let found: String
        switch literal {
        case .variable: found = "a variable"
        case .other(let phrase): found = phrase
        case .scalar(let value):
            switch (type.nullable.description, value) {
            case (_, .null) where !type.isRequired: return value
            case ("String", .text), ("ID", .text), ("Boolean", .bool): return value
            case ("Int", .integer(let number)) where Int32(exactly: number) != nil: return value
            case ("ID", .integer(let number)): return .text(String(number))
            default: found = Validation.shown(value.jsonText)
            }
        }
        throw GraphQLError(
            "\(label) must have type \(Validation.shown(type.description)), but is \(found)", at: location)
    }
}
