// SPDX-License-Identifier: Apache-2.0
package import BaseText

/// A compiled JSON Schema. The time to check a value has a fixed limit, whatever the schema and the value are.
package struct JSONSchema: Sendable {
    package enum Dialect: String, Codable, Sendable {
        /// Drafts 4 to 2020-12.
        case standard
        /// The schema of a CRD: undeclared fields are errors, and a null counts as a missing field.
        case kubernetes
    }

    /// A problem in a schema or in a value.
    package struct Fault: Error, Hashable, Sendable, CustomStringConvertible {
        /// Such as `spec.ports[0]`; empty for the whole document.
        package var path: String
        package var message: String

        package var description: String {
            path.isEmpty ? message : "`\(path.count > 160 ? "…" + path.suffix(160) : path)` \(message)"
        }
    }

    /// The keywords that the schema has but that are not checked, one sentence for each.
    package let warnings: [String]
    let nodes: [SchemaNode]
    let root: Int
    let dialect: Dialect

    /// - Throws: the first unknown, unsupported or invalid keyword; also for a schema that is recursive or too large.
    package init(_ document: JSONValue, dialect: Dialect = .standard) throws(Fault) {
        var compiler: SchemaCompiler = SchemaCompiler(document: try document.normalized(depthMax: 60))
        root = try compiler.compile(compiler.document, at: "#")
        nodes = compiler.nodes
        warnings = compiler.warnings
        self.dialect = dialect
        var checker: SchemaChecker = SchemaChecker(nodes: nodes, dialect: dialect)
        for (index, pointer) in compiler.defaults {
            guard let value = nodes[index].defaultValue, let fault = try checker.run(value, index).faults.first else {
                continue
            }
            throw Fault(path: pointer + "/default", message: "does not match its own schema: \(fault)")
        }
    }

    /// Fills in the defaults and checks the result.
    /// - Parameter path: the name of the value in faults.
    /// - Returns: the first faults; none if the value is valid.
    package func check(_ value: JSONValue, path: String = "") -> (value: JSONValue, faults: [Fault]) {
        var checker: SchemaChecker = SchemaChecker(nodes: nodes, dialect: dialect, path: path)
        do { return try checker.run(try value.normalized(depthMax: 60), root) } catch { return (value, [error]) }
    }
}

/// One schema or subschema. Numbers refer to other nodes.
struct SchemaNode: Sendable {
    enum Measure: String, Sendable { case characters, items, fields }

    enum Rule: Sendable {
        case never
        case types([String])
        case values(Set<JSONValue>, text: String)
        case bound(JSONValue, isLower: Bool, isExclusive: Bool)
        case multipleOf(JSONValue)
        case count(Measure, Int, isLower: Bool)
        case pattern(SchemaPattern)
        case format(SchemaFormat)
        case required([String], ifPresent: String?)
        /// With keys, only these fields of the items are compared.
        case unique(keys: [String]?)
        case contains(Int, least: Int, most: Int?)
        case propertyNames(Int)
        /// `$ref`, or a member of `allOf`.
        case also(Int)
        case anyOf([Int])
        case oneOf([Int])
        case not(Int)
        case conditional(Int, then: Int?, otherwise: Int?)
        case dependent(Int, ifPresent: String)
    }

    var rules: [Rule] = []
    var properties: [String: Int] = [:]
    var patternProperties: [(pattern: SchemaPattern, node: Int)] = []
    var additionalProperties: Int?
    var prefixItems: [Int] = []
    var items: Int?
    var defaultValue: JSONValue?
    var isNullable: Bool = false
    var keepsUnknownFields: Bool = false
    /// It has `apiVersion`, `kind` and `metadata` without declaring them.
    var isResource: Bool = false
    /// The number of nodes and of levels with all references expanded.
    var weight: Int = 1
    var height: Int = 1
}

extension JSONValue {
    /// The same value with `1.0` as `1`, so that equal numbers compare equal.
    /// - Throws: for infinity, NaN, and nesting beyond `depthMax`.
    package func normalized(depthMax: Int) throws(JSONSchema.Fault) -> JSONValue {
        try normalized(depth: 0, depthMax)
    }

    private func normalized(depth: Int, _ depthMax: Int) throws(JSONSchema.Fault) -> JSONValue {
        guard depth <= depthMax else {
            throw JSONSchema.Fault(path: "", message: "values are nested more than \(depthMax) levels deep")
        }
        switch self {
        case .real(let number):
            guard number.isFinite else { throw JSONSchema.Fault(path: "", message: "a number is infinite or NaN") }
            return Int64(exactly: number).map { .integer($0) } ?? self
        case .array(var values):
            for index in values.indices { values[index] = try values[index].normalized(depth: depth + 1, depthMax) }
            return .array(values)
        case .object(let members):
            var result: [String: JSONValue] = [:]
            for (name, value) in members { result[name] = try value.normalized(depth: depth + 1, depthMax) }
            return .object(result)
        default: return self
        }
    }

    package var members: [String: JSONValue]? { if case .object(let members) = self { members } else { nil } }

    var number: Double? {
        switch self {
        case .integer(let number): Double(number)
        case .unsigned(let number): Double(number)
        case .real(let number): number
        default: nil
        }
    }

    /// The name of its type in a schema.
    var typeName: String {
        switch self {
        case .null: "null"
        case .bool: "boolean"
        case .integer, .unsigned: "integer"
        case .real(let number): number == number.rounded() ? "integer" : "number"
        case .text: "string"
        case .array: "array"
        case .object: "object"
        }
    }

    /// Roughly the work of copying or hashing it.
    var cost: Int {
        switch self {
        case .text(let text): 10 + text.utf8.count
        case .array(let values): values.reduce(10) { $0 + $1.cost }
        case .object(let members): members.reduce(10) { $0 + $1.key.utf8.count + $1.value.cost }
        default: 10
        }
    }
}
