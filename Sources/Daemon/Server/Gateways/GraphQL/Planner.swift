// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// A field to return, after fragments, directives and variables were applied.
struct PlannedField: Sendable {
    var key: String
    var name: String
    var type: TypeReference
    var arguments: [String: JSONValue]
    var fields: [PlannedField] = []
    var location: SourceLocation

    var isIntrospection: Bool { name.hasPrefix("__") }

    /// An estimate of the number of values, capped just above the limit so that it cannot overflow.
    var cost: Int {
        let limit: Int = arguments["limit"].map { Int($0.integer ?? .max) } ?? QueryLimits.listLength
        let count: Int = type.element == nil ? 1 : min(max(limit, 1), QueryLimits.itemsMax)
        return min(1 + count * fields.reduce(0) { $0 + $1.cost }, QueryLimits.costMax + 1)
    }
}

/// The top-level fields of the chosen operation.
struct PlannedOperation: Sendable {
    var rootType: String
    var fields: [PlannedField]
}

/// Validates a query against the schema (section 5 of the specification) and the limits, before any data is read.
struct Planner {
    private struct Occurrence {
        var name: String
        var arguments: [String: Literal]
        var selections: [Selection]
        var location: SourceLocation
    }

    private let schema: Schema
    private let document: Document
    private var variables: Variables
    private var usedFragments: Set<String> = []
    private var selectionCount: Int = 0

    /// - Throws: `GraphQLError` for the first fault.
    static func plan(_ request: GraphQLRequest, in schema: Schema) throws -> PlannedOperation {
        var parser: Parser = try Parser(request.query)
        let document: Document = try parser.document()
        var planner: Planner = Planner(schema: schema, document: document, variables: try Variables([], given: nil))
        try planner.validate()
        let chosen: [Document.Operation] = document.operations.filter {
            request.operationName == nil || $0.name == request.operationName
        }
        guard chosen.count == 1 else {
            throw GraphQLError(
                request.operationName.map { "the query has no operation \(Validation.shown($0))" }
                    ?? "the query has several operations", hint: "set operationName to the name of one operation")
        }
        planner.selectionCount = 0
        planner.variables = try Variables(chosen[0].variables, given: request.variables)
        let fields: [PlannedField] = try planner.fields(chosen[0].selections, of: chosen[0].rootType, depth: 1)
        let cost: Int = fields.reduce(0) { $0 + $1.cost + ($1.isIntrospection ? 0 : QueryLimits.callCost) }
        guard cost <= QueryLimits.costMax else {
            throw GraphQLError.limit("the query exceeds the maximum cost of \(QueryLimits.costMax)")
        }
        return PlannedOperation(rootType: chosen[0].rootType, fields: fields)
    }

    /// Checks all operations, including the fields that a directive will skip.
    private mutating func validate() throws {
        var names: Set<String?> = []
        for operation in document.operations {
            guard operation.kind != "mutation" else {
                throw GraphQLError(
                    "mutations are not supported: this GraphQL API is read-only", at: operation.location,
                    hint: "use the REST API for changes")
            }
            guard names.insert(operation.name).inserted, operation.name != nil || document.operations.count == 1 else {
                throw GraphQLError("each of several operations needs a unique name", at: operation.location)
            }
            variables = try Variables(operation.variables, given: nil)
            let roots: [PlannedField] = try fields(operation.selections, of: operation.rootType, depth: 1)
            guard operation.rootType == Schema.root || (roots.count == 1 && !roots[0].isIntrospection) else {
                throw GraphQLError(
                    "a subscription needs exactly one top-level field with data", at: operation.location,
                    hint: "start one subscription for each field")
            }
            try variables.checkAllAreUsed()
        }
        if let name = Set(document.fragments.keys).subtracting(usedFragments).min() {
            throw GraphQLError(
                "fragment \(Validation.shown(name)) is never used", at: document.fragments[name]?.location)
        }
    }

    private mutating func fields(_ selections: [Selection], of type: String, depth: Int) throws -> [PlannedField] {
        guard depth <= QueryLimits.depthMax else {
            throw GraphQLError.limit(
                "the query exceeds the maximum depth of \(QueryLimits.depthMax)", at: selections.first?.location)
        }
        var keys: [String] = []
        var occurrences: [String: [Occurrence]] = [:]
        for (key, occurrence) in try expand(selections, of: type, inside: [], nesting: 0) {
            if occurrences[key] == nil { keys.append(key) }
            occurrences[key, default: []].append(occurrence)
        }
        var planned: [PlannedField] = []
        for key in keys { planned.append(try field(key, occurrences[key] ?? [], of: type, depth: depth)) }
        return planned
    }

    /// Merges the occurrences of one response key.
    private mutating func field(_ key: String, _ all: [Occurrence], of type: String, depth: Int) throws -> PlannedField
    {
        let first: Occurrence = all[0]
        guard let definition = schema.field(first.name, of: type) else {
            let known: [String] = schema.types[type]?.fields.map(\.name) ?? []
            throw GraphQLError(
                "type `\(type)` has no field \(Validation.shown(first.name))", at: first.location,
                hint: "use \(known.joined(separator: ", "))")
        }
        let isObject: Bool = schema.types[definition.type.name]?.kind == .object
        for other in all {
            guard other.name == first.name, other.arguments == first.arguments else {
                throw GraphQLError(
                    "\(Validation.shown(key)) names different fields or arguments", at: other.location,
                    hint: "give each field its own alias")
            }
            guard other.selections.isEmpty != isObject else {
                throw GraphQLError(
                    "field `\(first.name)` of type `\(definition.type)` \(isObject ? "needs" : "cannot have") subfields",
                    at: other.location)
            }
        }
        let arguments: [String: JSONValue] = try variables.arguments(
            first.arguments, for: definition.arguments, of: first.name, at: first.location)
        var field: PlannedField = PlannedField(
            key: key, name: first.name, type: definition.type, arguments: arguments, location: first.location)
        if isObject { field.fields = try fields(all.flatMap(\.selections), of: definition.type.name, depth: depth + 1) }
        return field
    }

    /// Replaces fragments with their fields. A cycle that passes through a field ends at the limit on depth.
    private mutating func expand(_ selections: [Selection], of type: String, inside spreads: [String], nesting: Int)
        throws
        -> [(String, Occurrence)]
    {
        var found: [(String, Occurrence)] = []
        for selection in selections {
            let location: SourceLocation = selection.location
            selectionCount += 1
            guard selectionCount <= QueryLimits.selectionsMax else {
                throw GraphQLError.limit(
                    "the query exceeds the limit of \(QueryLimits.selectionsMax) fields and fragments")
            }
            guard nesting <= QueryLimits.nestingMax else {
                throw GraphQLError.limit(
                    "fragments exceed the maximum depth of \(QueryLimits.nestingMax)", at: location)
            }
            guard try isIncluded(selection) else { continue }
            switch selection.kind {
            case .field(let key, let name, let arguments):
                found.append(
                    (
                        key,
                        Occurrence(
                            name: name, arguments: arguments, selections: selection.selections, location: location)
                    ))
            case .inline(let condition):
                try check(condition ?? type, appliesTo: type, at: location)
                found += try expand(selection.selections, of: type, inside: spreads, nesting: nesting + 1)
            case .spread(let name):
                guard let fragment = document.fragments[name], !spreads.contains(name) else {
                    let fault: String = spreads.contains(name) ? "includes itself" : "is not defined"
                    throw GraphQLError("fragment \(Validation.shown(name)) \(fault)", at: location)
                }
                usedFragments.insert(name)
                try check(fragment.type, appliesTo: type, at: location)
                found += try expand(fragment.selections, of: type, inside: spreads + [name], nesting: nesting + 1)
            }
        }
        return found
    }

    /// The schema has no interfaces or unions, so a fragment applies to one type.
    private func check(_ condition: String, appliesTo type: String, at location: SourceLocation) throws {
        guard condition != type else { return }
        throw GraphQLError(
            "a fragment on \(Validation.shown(condition)) cannot be used in type `\(type)`", at: location)
    }

    private mutating func isIncluded(_ selection: Selection) throws -> Bool {
        var isIncluded: Bool = true
        for (name, written) in selection.directives.sorted(by: { $0.key < $1.key }) {
            guard name == "skip" || name == "include" else {
                throw GraphQLError(
                    "unknown directive \(Validation.shown("@" + name))", at: selection.location,
                    hint: "use @skip or @include")
            }
            let arguments: [String: JSONValue] = try variables.arguments(
                written, for: Schema.condition, of: "@\(name)", at: selection.location)
            if variables.hasValues, arguments["if"] == .bool(name == "skip") { isIncluded = false }
        }
        return isIncluded
    }
}
