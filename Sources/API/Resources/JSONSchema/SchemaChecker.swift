// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model

/// Applies the nodes of a schema to a value. It counts its work, and stops when the budget is spent.
struct SchemaChecker {
    typealias Fault = JSONSchema.Fault

    private enum Step {
        case field(String)
        case item(Int)
    }

    private static let faultsMax: Int = 10
    private static let visitCost: Int = 20

    private let nodes: [SchemaNode]
    private let dialect: JSONSchema.Dialect
    private var path: [Step]
    private var budget: Int = 20_000_000
    private var faults: [Fault] = []
    /// Above 0 while a branch is tried, whose faults are not the value's.
    private var trials: Int = 0
    private var failures: Int = 0

    init(nodes: [SchemaNode], dialect: JSONSchema.Dialect, path: String = "") {
        self.nodes = nodes
        self.dialect = dialect
        self.path = path.isEmpty ? [] : [.field(path)]
    }

    mutating func run(_ value: JSONValue, _ index: Int) throws(Fault) -> (value: JSONValue, faults: [Fault]) {
        faults = []
        let filled: JSONValue = try fill(value, index, isStrict: dialect == .kubernetes)
        try check(filled, index)
        return (filled, faults)
    }

    private mutating func spend(_ work: Int) throws(Fault) {
        budget -= work
        guard budget < 0 else { return }
        throw Fault(path: "", message: "checking it against the schema takes too long; use fewer or shorter values")
    }

    private mutating func fail(_ message: @autoclosure () -> String, field: String? = nil) {
        failures += 1
        guard trials == 0, faults.count < Self.faultsMax else { return }
        var text: String = ""
        for step in path + (field.map { [Step.field($0)] } ?? []) {
            switch step {
            case .field(let name): text += (text.isEmpty ? "" : ".") + Validation.shown(name).dropFirst().dropLast()
            case .item(let index): text += "[\(index)]"
            }
        }
        faults.append(Fault(path: text, message: message()))
    }

    // MARK: Defaults

    /// - Parameter isStrict: applies the rules of Kubernetes for nulls and undeclared fields.
    private mutating func fill(_ value: JSONValue, _ index: Int, isStrict: Bool) throws(Fault) -> JSONValue {
        let node: SchemaNode = nodes[index]
        try spend(Self.visitCost + node.rules.count)
        var result: JSONValue = value
        if var members = value.members {
            try spend(Self.visitCost * (members.count + node.properties.count))
            for (name, child) in node.properties {
                if isStrict, members[name] == JSONValue.null, !nodes[child].isNullable { members[name] = nil }
                guard members[name] == nil, let standard = defaultValue(child) else { continue }
                try spend(standard.cost * Self.visitCost)
                members[name] = standard
            }
            for (name, member) in members.sorted(on: \.key) {
                if node.isResource, ["apiVersion", "kind", "metadata"].contains(name) { continue }
                let children: [Int] = try schemas(of: name, in: node)
                if isStrict, children.isEmpty, !node.keepsUnknownFields { fail("is an unknown field", field: name) }
                path.append(.field(name))
                var filled: JSONValue = member
                for child in children { filled = try fill(filled, child, isStrict: isStrict) }
                members[name] = filled
                path.removeLast()
            }
            result = .object(members)
        } else if var items = value.array {
            try spend(items.count)
            for position in items.indices {
                guard let child = position < node.prefixItems.count ? node.prefixItems[position] : node.items else {
                    break
                }
                path.append(.item(position))
                items[position] = try fill(items[position], child, isStrict: isStrict)
                path.removeLast()
            }
            result = .array(items)
        }
        for case .also(let other) in node.rules { result = try fill(result, other, isStrict: false) }
        return result
    }

    /// Its own default, or that of the schema that it refers to.
    private func defaultValue(_ index: Int) -> JSONValue? {
        if let own = nodes[index].defaultValue { return own }
        for case .also(let other) in nodes[index].rules.prefix(4) { return defaultValue(other) }
        return nil
    }

    private mutating func schemas(of name: String, in node: SchemaNode) throws(Fault) -> [Int] {
        try spend(name.utf8.count)
        var found: [Int] = node.properties[name].map { [$0] } ?? []
        for (pattern, child) in node.patternProperties where try matches(name, pattern) { found.append(child) }
        return found.isEmpty ? node.additionalProperties.map { [$0] } ?? [] : found
    }

    // MARK: Rules

    private mutating func matches(_ text: String, _ pattern: SchemaPattern) throws(Fault) -> Bool {
        let isFound: Bool = pattern.isFound(in: text, budget: &budget)
        try spend(Self.visitCost)
        return isFound
    }

    private mutating func passes(_ value: JSONValue, _ index: Int) throws(Fault) -> Bool {
        let before: Int = failures
        trials += 1
        try check(value, index)
        trials -= 1
        defer { failures = before }
        return failures == before
    }

    private mutating func check(_ value: JSONValue, _ index: Int) throws(Fault) {
        let node: SchemaNode = nodes[index]
        try spend(Self.visitCost * (1 + node.rules.count))
        if node.isNullable, value == .null { return }
        for rule in node.rules {
            try checkScalar(value, rule)
            try checkCollection(value, rule)
            try checkBranches(value, rule)
        }
        if let members = value.members {
            try spend(Self.visitCost * members.count)
            for (name, member) in members.sorted(on: \.key) {
                path.append(.field(name))
                for child in try schemas(of: name, in: node) { try check(member, child) }
                path.removeLast()
            }
        }
        for (position, item) in (value.array ?? []).enumerated() {
            guard let child = position < node.prefixItems.count ? node.prefixItems[position] : node.items else { break }
            path.append(.item(position))
            try check(item, child)
            path.removeLast()
        }
    }

    private mutating func checkScalar(_ value: JSONValue, _ rule: SchemaNode.Rule) throws(Fault) {
        switch rule {
        case .never: fail("is not allowed")
        case .types(let types):
            let type: String = value.typeName
            if types.contains(type) || (type == "integer" && types.contains("number")) { return }
            fail("must be of type \(types.joined(separator: " or ")), not \(type)")
        case .values(let values, let text):
            try spend(value.cost)
            if !values.contains(value) { fail("must be \(values.count == 1 ? "" : "one of ")\(text)") }
        case .bound(let bound, let isLower, let isExclusive):
            guard value.number != nil else { return }
            let (low, high): (JSONValue, JSONValue) = isLower ? (bound, value) : (value, bound)
            if Self.isLess(low, high) || (!isExclusive && !Self.isLess(high, low)) { return }
            let relation: String = isExclusive ? (isLower ? "above" : "below") : (isLower ? "at least" : "at most")
            fail("must be \(relation) \(bound.jsonText)")
        case .multipleOf(let step):
            if !Self.isMultiple(value, of: step) { fail("must be a multiple of \(step.jsonText)") }
        case .pattern(let pattern):
            guard let text = value.text, try !matches(text, pattern) else { return }
            fail("must match the pattern \(Validation.shown(pattern.text))")
        case .format(let format):
            try spend(value.text?.utf8.count ?? 0)
            if !format.accepts(value) { fail("must have the format \(format.rawValue)") }
        default: break
        }
    }

    private mutating func checkCollection(_ value: JSONValue, _ rule: SchemaNode.Rule) throws(Fault) {
        switch rule {
        case .count(let measure, let limit, let isLower):
            try spend(value.text?.utf8.count ?? 0)
            let count: Int? =
                switch measure {
                case .characters: value.text?.unicodeScalars.count
                case .items: value.array?.count
                case .fields: value.members?.count
                }
            guard let count, isLower ? count < limit : count > limit else { return }
            fail("must have at \(isLower ? "least" : "most") \(plural(limit, String(measure.rawValue.dropLast())))")
        case .required(let names, let trigger):
            guard let members = value.members, trigger.map({ members[$0] != nil }) ?? true else { return }
            try spend(names.reduce(0) { $0 + Self.visitCost + $1.utf8.count })
            for name in names where members[name] == nil {
                fail("is required" + (trigger.map { " with \(Validation.shown($0))" } ?? ""), field: name)
            }
        case .unique(let keys):
            guard let items = value.array else { return }
            let keysCost: Int = (keys ?? []).reduce(0) { $0 + Self.visitCost + $1.utf8.count }
            try spend(value.cost + max(1, items.count) * keysCost)
            let compared: [JSONValue] = items.map { item in
                keys.map { JSONValue.array($0.map { item[$0] ?? .null }) } ?? item
            }
            guard Set(compared).count < items.count else { return }
            fail("must not have duplicate items" + (keys.map { " (by \($0.joined(separator: ", ")))" } ?? ""))
        case .contains(let child, let least, let most):
            guard let items = value.array else { return }
            var count: Int = 0
            for item in items where try passes(item, child) { count += 1 }
            if count < least { fail("must have at least \(plural(least, "item")) that `contains` accepts") }
            if let most, count > most { fail("must have at most \(plural(most, "item")) that `contains` accepts") }
        case .propertyNames(let child):
            for name in (value.members ?? [:]).keys.sorted() where try !passes(.text(name), child) {
                fail("is not an allowed field name", field: name)
            }
        default: break
        }
    }

    private mutating func checkBranches(_ value: JSONValue, _ rule: SchemaNode.Rule) throws(Fault) {
        switch rule {
        case .also(let other): try check(value, other)
        case .anyOf(let branches):
            for branch in branches where try passes(value, branch) { return }
            fail("must match one of the schemas in `anyOf`")
        case .oneOf(let branches):
            var count: Int = 0
            for branch in branches where try passes(value, branch) { count += 1 }
            if count != 1 { fail("must match exactly one of the schemas in `oneOf`, but matches \(count)") }
        case .not(let other): if try passes(value, other) { fail("must not match the schema in `not`") }
        case .conditional(let test, let then, let otherwise):
            if let branch = try passes(value, test) ? then : otherwise { try check(value, branch) }
        case .dependent(let other, let trigger): if value[trigger] != nil { try check(value, other) }
        default: break
        }
    }

    /// Compares integers exactly: a `Double` loses digits above 2^53.
    private static func isLess(_ one: JSONValue, _ other: JSONValue) -> Bool {
        switch (one, other) {
        case (.integer(let one), .integer(let other)): one < other
        case (.integer(let one), .unsigned(let other)): one < other
        case (.unsigned(let one), .integer(let other)): one < other
        case (.unsigned(let one), .unsigned(let other)): one < other
        default: (one.number ?? 0) < (other.number ?? 0)
        }
    }

    private static func isMultiple(_ value: JSONValue, of step: JSONValue) -> Bool {
        if let value = value.integer, let step = step.integer { return value.isMultiple(of: step) }
        guard let number = value.number, let size = step.number else { return true }
        // 0.3 is a multiple of 0.1, although their quotient is not exactly 3.
        let quotient: Double = number / size
        return abs(quotient - quotient.rounded()) <= 2 * quotient.ulp
    }
}
