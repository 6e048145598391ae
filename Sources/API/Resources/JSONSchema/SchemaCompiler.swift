// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model

/// Turns a schema into nodes. Each keyword is checked, is an annotation, gets a warning, or is rejected.
struct SchemaCompiler {
    typealias Fault = JSONSchema.Fault

    private static let nodesMax: Int = 20_000
    private static let weightMax: Int = 100_000
    private static let pointerBytesMax: Int = 32 << 20
    private static let heightMax: Int = 64
    private static let patternStepsMax: Int = 200_000
    private static let types: [String] = ["null", "boolean", "integer", "number", "string", "array", "object"]
    private static let annotations: Set<String> = [
        "$schema", "$comment", "title", "description", "examples", "example", "deprecated", "externalDocs",
        "x-kubernetes-map-type",
    ]
    private static let unchecked: Set<String> = [
        "readOnly", "writeOnly", "contentEncoding", "contentMediaType", "contentSchema",
    ]
    private static let unsupported: Set<String> = [
        "unevaluatedProperties", "unevaluatedItems", "$dynamicRef", "$dynamicAnchor", "$recursiveRef",
        "$recursiveAnchor", "$anchor", "$vocabulary", "$id", "id", "discriminator",
    ]
    private static let counts: [String: SchemaNode.Measure] = [
        "minLength": .characters, "maxLength": .characters, "minItems": .items, "maxItems": .items,
        "minProperties": .fields, "maxProperties": .fields,
    ]
    /// The keywords that another keyword reads, with that keyword.
    private static let companions: [String: String] = [
        "then": "if", "else": "if", "minContains": "contains", "maxContains": "contains", "additionalItems": "items",
        "x-kubernetes-list-map-keys": "x-kubernetes-list-type",
    ]
    private static let common: [String] = [
        "type", "properties", "required", "additionalProperties", "items", "enum", "default", "minimum", "maximum",
        "pattern", "format", "description",
    ]

    let document: JSONValue
    private(set) var nodes: [SchemaNode] = []
    private(set) var defaults: [(node: Int, pointer: String)] = []
    private var compiled: [String: Int] = [:]
    /// The nodes that are being compiled, with the weight and height of their children so far.
    private var open: [(pointer: String, weight: Int, height: Int)] = []
    private var patterns: [String: SchemaPattern] = [:]
    private var patternSteps: Int = 0
    /// Each subschema and keyword holds a copy of its parent's pointer.
    private var pointerBytes: Int = 0
    private var skipped: [String: (pointer: String, count: Int)] = [:]

    init(document: JSONValue) { self.document = document }

    var warnings: [String] {
        let lines: [String] = skipped.sorted(on: \.key).map { what, places in
            let more: String = places.count > 1 ? " and in \(plural(places.count - 1, "more place"))" : ""
            return "\(what) is not checked (at \(places.pointer.suffix(160))\(more))"
        }
        return lines.count > 50 ? lines.prefix(50) + ["\(lines.count - 50) more keywords are not checked"] : lines
    }

    mutating func compile(_ value: JSONValue, at pointer: String) throws(Fault) -> Int {
        let index: Int = try node(value, at: pointer)
        if let last = open.indices.last {
            open[last].weight += nodes[index].weight
            open[last].height = max(open[last].height, nodes[index].height)
        }
        return index
    }

    private mutating func node(_ value: JSONValue, at pointer: String) throws(Fault) -> Int {
        if let known = compiled[pointer] { return known }
        guard !open.contains(where: { $0.pointer == pointer }) else {
            throw Fault(
                path: (open.last?.pointer ?? "#") + "/$ref",
                message: "refers back to \(Validation.shown(pointer)): recursive schemas are not supported")
        }
        let tooDeep: Fault = Fault(path: "", message: "the schema is nested more than \(Self.heightMax) levels deep")
        guard open.count < Self.heightMax else { throw tooDeep }
        pointerBytes += pointer.utf8.count * (1 + (value.members?.count ?? 0))
        guard pointerBytes <= Self.pointerBytesMax else {
            throw Fault(path: "", message: "the schema is too large: it has many subschemas below very long names")
        }
        open.append((pointer, 0, 0))
        var node: SchemaNode = SchemaNode()
        switch value {
        case .bool(true): node.keepsUnknownFields = true
        case .bool(false): node.rules = [.never]
        case .object(let keywords):
            for (keyword, argument) in keywords.sorted(on: \.key) {
                try add(keyword, argument, of: keywords, at: pointer, to: &node)
            }
        default: throw Fault(path: pointer, message: "must be a schema: an object, true or false")
        }
        let children: (pointer: String, weight: Int, height: Int) = open.removeLast()
        (node.weight, node.height) = (children.weight + 1, children.height + 1)
        guard node.height <= Self.heightMax else { throw tooDeep }
        guard nodes.count < Self.nodesMax, node.weight <= Self.weightMax else {
            throw Fault(
                path: "",
                message: "the schema is too large: it has more than \(Self.nodesMax) subschemas, or more than "
                    + "\(Self.weightMax) with its references expanded")
        }
        if node.defaultValue != nil { defaults.append((nodes.count, pointer)) }
        compiled[pointer] = nodes.count
        nodes.append(node)
        return nodes.count - 1
    }

    private mutating func add(
        _ keyword: String, _ value: JSONValue, of all: [String: JSONValue], at parent: String, to node: inout SchemaNode
    ) throws(Fault) {
        let here: String = Self.pointer(parent, keyword)
        switch keyword {
        case "properties":
            for (name, child) in try members(value, here) {
                node.properties[name] = try compile(child, at: Self.pointer(here, name))
            }
        case "patternProperties":
            for (text, child) in try members(value, here) {
                let place: String = Self.pointer(here, text)
                node.patternProperties.append((try pattern(text, place), try compile(child, at: place)))
            }
        case "additionalProperties": node.additionalProperties = try compile(value, at: here)
        case "propertyNames": node.rules.append(.propertyNames(try compile(value, at: here)))
        case "prefixItems": node.prefixItems = try schemas(value, here)
        case "items" where value.array != nil:
            node.prefixItems = try schemas(value, here)
            node.items = try companion("additionalItems", all, parent)
        case "items":
            node.items = try compile(value, at: here)
            if all["additionalItems"] != nil { skip("`additionalItems` without a list in `items`", parent) }
        case "contains":
            let least: Int = try count(all["minContains"] ?? 1, Self.pointer(parent, "minContains"))
            var most: Int?
            if let given = all["maxContains"] { most = try count(given, Self.pointer(parent, "maxContains")) }
            node.rules.append(.contains(try compile(value, at: here), least: least, most: most))
        case "$ref": node.rules.append(.also(try reference(value, here)))
        case "allOf": node.rules += try schemas(value, here).map { SchemaNode.Rule.also($0) }
        case "anyOf": node.rules.append(.anyOf(try schemas(value, here)))
        case "oneOf": node.rules.append(.oneOf(try schemas(value, here)))
        case "not": node.rules.append(.not(try compile(value, at: here)))
        case "if":
            let test: Int = try compile(value, at: here)
            let then: Int? = try companion("then", all, parent)
            node.rules.append(.conditional(test, then: then, otherwise: try companion("else", all, parent)))
        case "dependencies", "dependentRequired", "dependentSchemas":
            for (name, child) in try members(value, here) {
                let place: String = Self.pointer(here, name)
                if keyword == "dependentRequired" || (keyword == "dependencies" && child.array != nil) {
                    node.rules.append(.required(try names(child, place), ifPresent: name))
                } else {
                    node.rules.append(.dependent(try compile(child, at: place), ifPresent: name))
                }
            }
        case "$defs", "definitions":
            // They add to the weight only where they are used.
            for (name, child) in try members(value, here) { _ = try self.node(child, at: Self.pointer(here, name)) }
        default: try addValueRule(keyword, value, of: all, at: parent, to: &node)
        }
    }

    /// The keywords that have no subschema.
    private mutating func addValueRule(
        _ keyword: String, _ value: JSONValue, of all: [String: JSONValue], at parent: String, to node: inout SchemaNode
    ) throws(Fault) {
        let here: String = Self.pointer(parent, keyword)
        switch keyword {
        case "type":
            let types: [String] = try names(value.text == nil ? value : .array([value]), here)
            guard (1...Self.types.count).contains(types.count), types.allSatisfy({ Self.types.contains($0) }) else {
                throw Fault(path: here, message: "must be one or more of \(Self.types.joined(separator: ", "))")
            }
            node.rules.insert(.types(all["nullable"] == .bool(true) ? types + ["null"] : types), at: 0)
        case "enum", "const":
            guard let values = keyword == "const" ? [value] : value.array else {
                throw Fault(path: here, message: "must be a list")
            }
            let text: String = values.prefix(10).map { String($0.jsonText.prefix(40)) }.joined(separator: ", ")
            node.rules.append(.values(Set(values), text: text + (values.count > 10 ? ", …" : "")))
        case "minimum", "maximum":
            let isLower: Bool = keyword == "minimum"
            let isExclusive: Bool = all[isLower ? "exclusiveMinimum" : "exclusiveMaximum"] == .bool(true)
            node.rules.append(.bound(try number(value, here), isLower: isLower, isExclusive: isExclusive))
        case "exclusiveMinimum", "exclusiveMaximum":
            let isLower: Bool = keyword == "exclusiveMinimum"
            // In draft 4 and in CRDs it is a switch for the bound beside it.
            if case .bool = value, all[isLower ? "minimum" : "maximum"] != nil { return }
            node.rules.append(.bound(try number(value, here), isLower: isLower, isExclusive: true))
        case "multipleOf":
            guard value.number ?? 0 > 0 else { throw Fault(path: here, message: "must be a number above 0") }
            node.rules.append(.multipleOf(value))
        case "pattern": node.rules.append(.pattern(try pattern(try text(value, here), here)))
        case "format":
            let name: String = try text(value, here)
            guard let format = SchemaFormat(rawValue: name) else {
                return skip("format \(Validation.shown(name))", parent)
            }
            node.rules.append(.format(format))
        case "required": node.rules.append(.required(try names(value, here), ifPresent: nil))
        case "uniqueItems": if try flag(value, here) { node.rules.append(.unique(keys: nil)) }
        case "default": node.defaultValue = value
        case "nullable": node.isNullable = try flag(value, here)
        case "x-kubernetes-preserve-unknown-fields": node.keepsUnknownFields = try flag(value, here)
        case "x-kubernetes-embedded-resource": node.isResource = try flag(value, here)
        case "x-kubernetes-int-or-string":
            let null: [String] = all["nullable"] == .bool(true) ? ["null"] : []
            if try flag(value, here) { node.rules.insert(.types(["integer", "string"] + null), at: 0) }
        case "x-kubernetes-list-type":
            switch value.text {
            case "atomic": break
            case "set": node.rules.append(.unique(keys: nil))
            case "map":
                let keys: String = "x-kubernetes-list-map-keys"
                var seen: Set<String> = []
                let listed: [String] = try names(all[keys] ?? .null, Self.pointer(parent, keys))
                node.rules.append(.unique(keys: listed.filter { seen.insert($0).inserted }))
            default: throw Fault(path: here, message: "must be atomic, set or map")
            }
        case "$id" where parent == "#", "id" where parent == "#": break
        default:
            if let measure = Self.counts[keyword] {
                node.rules.append(.count(measure, try count(value, here), isLower: keyword.hasPrefix("min")))
            } else if let main = Self.companions[keyword] {
                if all[main] == nil { skip("`\(keyword)` without `\(main)`", parent) }
            } else if !Self.annotations.contains(keyword) {
                try other(keyword, at: parent)
            }
        }
    }

    private mutating func other(_ keyword: String, at parent: String) throws(Fault) {
        if Self.unchecked.contains(keyword) || keyword.hasPrefix("x-") {
            return skip(Validation.shown(keyword), parent)
        }
        let here: String = Self.pointer(parent, keyword)
        if Self.unsupported.contains(keyword) { throw Fault(path: here, message: "is not supported") }
        let near: String? = Suggestion.nearest(
            to: String(keyword.prefix(40)), among: Self.common + Self.counts.keys.sorted())
        throw Fault(
            path: here, message: "is not a JSON Schema keyword" + (near.map { "; did you mean `\($0)`?" } ?? ""))
    }

    private mutating func skip(_ what: String, _ pointer: String) { skipped[what, default: (pointer, 0)].count += 1 }

    private mutating func reference(_ value: JSONValue, _ here: String) throws(Fault) -> Int {
        guard let target = percentDecoded(try text(value, here)), target == "#" || target.hasPrefix("#/") else {
            throw Fault(path: here, message: "must point into this schema, such as #/$defs/port")
        }
        var found: JSONValue? = document
        // `0`, `00` and `+0` name one item. Each spelling would otherwise compile it again.
        var canonical: String = "#"
        for part in target.parts(between: "/").dropFirst() {
            let name: String = part.replacing("~1", with: "/").replacing("~0", with: "~").description
            if let list = found?.array, let index = Int(name), list.indices.contains(index) {
                found = list[index]
                canonical += "/\(index)"
            } else {
                found = found?[name]
                canonical += Self.pointer("", name)
            }
        }
        guard let found else {
            throw Fault(path: here, message: "refers to \(Validation.shown(target)), which does not exist")
        }
        return try compile(found, at: canonical)
    }

    private mutating func pattern(_ text: String, _ here: String) throws(Fault) -> SchemaPattern {
        if let known = patterns[text] { return known }
        let pattern: SchemaPattern
        do { pattern = try SchemaPattern(text) } catch { throw Fault(path: here, message: error.message) }
        patternSteps += pattern.size
        guard patternSteps <= Self.patternStepsMax else {
            throw Fault(path: "", message: "the patterns of the schema are too large together")
        }
        patterns[text] = pattern
        return pattern
    }

    private mutating func companion(_ keyword: String, _ all: [String: JSONValue], _ parent: String) throws(Fault)
        -> Int?
    {
        guard let value = all[keyword] else { return nil }
        return try compile(value, at: Self.pointer(parent, keyword))
    }

    private mutating func schemas(_ value: JSONValue, _ here: String) throws(Fault) -> [Int] {
        guard let list = value.array, !list.isEmpty else {
            throw Fault(path: here, message: "must be a list of schemas")
        }
        var result: [Int] = []
        for (index, child) in list.enumerated() { result.append(try compile(child, at: "\(here)/\(index)")) }
        return result
    }

    private func members(_ value: JSONValue, _ here: String) throws(Fault) -> [(key: String, value: JSONValue)] {
        guard let members = value.members else { throw Fault(path: here, message: "must be an object") }
        // Each subschema keeps its pointer, so long names would multiply.
        guard members.keys.allSatisfy({ $0.utf8.count <= 256 }) else {
            throw Fault(path: here, message: "has a name that is longer than 256 bytes")
        }
        return members.sorted(on: \.key)
    }

    private func names(_ value: JSONValue, _ here: String) throws(Fault) -> [String] {
        guard let list = value.array, list.allSatisfy({ $0.text != nil }) else {
            throw Fault(path: here, message: "must be a list of strings")
        }
        return list.compactMap(\.text)
    }

    private func text(_ value: JSONValue, _ here: String) throws(Fault) -> String {
        guard let text = value.text else { throw Fault(path: here, message: "must be a string") }
        return text
    }

    private func flag(_ value: JSONValue, _ here: String) throws(Fault) -> Bool {
        guard case .bool(let flag) = value else { throw Fault(path: here, message: "must be true or false") }
        return flag
    }

    private func number(_ value: JSONValue, _ here: String) throws(Fault) -> JSONValue {
        guard value.number != nil else { throw Fault(path: here, message: "must be a number") }
        return value
    }

    private func count(_ value: JSONValue, _ here: String) throws(Fault) -> Int {
        guard let count = value.integer, count >= 0 else {
            throw Fault(path: here, message: "must be an integer of 0 or more")
        }
        return Int(count)
    }

    /// RFC 6901.
    private static func pointer(_ parent: String, _ name: String) -> String {
        guard name.utf8.contains(where: { $0 == UInt8(ascii: "~") || $0 == UInt8(ascii: "/") }) else {
            return parent + "/" + name
        }
        return parent + "/" + name.replacing("~", with: "~0").replacing("/", with: "~1")
    }
}
