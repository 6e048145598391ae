// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Writes the response from planned fields and the data of the top-level ones (section 6 of the specification).
///
/// The functions return JSON text, which keeps the order of the query. Nil is an error in a required field, which makes
/// the nearest nullable parent null.
struct Executor {
    private let schema: Schema
    private let roots: [String: Result<JSONValue, GraphQLError>]
    private var errors: [GraphQLError] = []
    private var path: [JSONValue] = []
    private var valueCount: Int = 0

    /// - Parameter roots: by response key, for each top-level field that is not introspection.
    /// - Throws: `GraphQLError` if the response is too large.
    static func response(_ plan: PlannedOperation, roots: [String: Result<JSONValue, GraphQLError>], in schema: Schema)
        throws -> String
    {
        var executor: Executor = Executor(schema: schema, roots: roots)
        let data: String = try executor.object(.null, of: plan.rootType, plan.fields) ?? "null"
        let errors: String = JSONValue.array(executor.errors.map(\.json)).jsonText
        return executor.errors.isEmpty ? "{\"data\":\(data)}" : "{\"errors\":\(errors),\"data\":\(data)}"
    }

    private mutating func object(_ parent: JSONValue, of type: String, _ fields: [PlannedField]) throws -> String? {
        var members: [String] = []
        for field in fields {
            path.append(.text(field.key))
            defer { path.removeLast() }
            try count(bytes: field.key.utf8.count)
            var value: JSONValue = .null
            switch resolve(field, in: parent, of: type) {
            case .success(let found): value = found
            case .failure(let error): report(error, field)
            }
            guard let text = try complete(value, as: field.type, field) else { return nil }
            members.append("\"\(field.key)\":\(text)")
        }
        return "{\(members.joined(separator: ","))}"
    }

    private func resolve(_ field: PlannedField, in parent: JSONValue, of type: String) -> Result<
        JSONValue, GraphQLError
    > {
        switch (type, field.name) {
        case (_, "__typename"): return .success(.text(type))
        case (_, "__schema"): return .success(Introspection.describe(schema))
        case (_, "__type"):
            let name: String = field.arguments["name"]?.text ?? ""
            return .success(schema.types[name] == nil ? .null : .text(name))
        case (Schema.root, _), (Schema.subscription, _): return roots[field.key] ?? .success(.null)
        case ("__Type", _):
            return .success(Introspection.value(field.name, of: TypeReference(parent.plainText), in: schema))
        default:
            if let value = parent[field.name] { return .success(value) }
            // The native routes write names in snake_case.
            let native: String = field.name.map { $0.isUppercase ? "_\($0.lowercased())" : String($0) }.joined()
            return .success(parent[native] ?? .null)
        }
    }

    private mutating func complete(_ value: JSONValue, as type: TypeReference, _ field: PlannedField) throws -> String?
    {
        var text: String?
        if case .null = value {
            if type.isRequired {
                var error: GraphQLError = GraphQLError("the required field `\(field.name)` has no value")
                error.code = "internal"
                report(error, field)
            }
        } else if let element = type.element {
            text = try list(value.elements, of: element, field)
        } else if schema.types[type.name]?.kind == .object {
            text = try object(value, of: type.name, field.fields)
        } else {
            text = value.jsonText
            try count(bytes: text?.utf8.count ?? 0, values: 0)
        }
        return type.isRequired ? text : text ?? "null"
    }

    private mutating func list(_ values: [JSONValue], of type: TypeReference, _ field: PlannedField) throws -> String? {
        var items: [String] = []
        for value in values {
            path.append(.integer(Int64(items.count)))
            defer { path.removeLast() }
            try count(bytes: 0)
            guard let text = try complete(value, as: type, field) else { return nil }
            items.append(text)
        }
        return "[\(items.joined(separator: ","))]"
    }

    private mutating func report(_ error: GraphQLError, _ field: PlannedField) {
        var error: GraphQLError = error
        (error.location, error.path) = (field.location, path)
        errors.append(error)
    }

    private mutating func count(bytes: Int, values: Int = 1) throws {
        valueCount += values + bytes / 64
        guard valueCount <= QueryLimits.valuesMax else {
            throw GraphQLError.limit("the response exceeds the limit of \(QueryLimits.valuesMax) values")
        }
    }
}
