// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Model

@testable import HTTPAPI

/// Renders `docs/reference/api-routes.md` from the routes and schemas that also make the OpenAPI document.
struct APIRoutesPage {
    private static let head: String = """
        # HTTP API endpoints

        This page is generated from the code. The [HTTP API reference](api.md) describes authentication, errors and
        streams. [Notes on endpoints and fields](api-fields.md) explains their behaviour.

        - *Role* is the lowest role that may call the endpoint. Some need a further
          [permission](../explanation/security.md#roles).
        - *Parameters* go in the query, and bold ones are required. `namespace` and `consistency` are
          [common to many endpoints](api.md#conventions). `If-Match` marks a
          [conditional write](api.md#conditional-writes), which also accepts the header `If-None-Match`.
        - *Reply* starts with the statuses of success. `{name...}` in a path may contain slashes.
        - *Items of T* is an object with a list of T in `items`, and the log `index`. *Node items of T* adds `silent`,
          the nodes that did not respond.
        """
    private static let typesHead: String = """
        ## Types

        A field with `?` can be absent or null. A field without a type is a string. The type `object` stands for a
        [service spec](#service-spec), a [job spec](api.md#jobs-and-schedules), the
        [purpose of a session](api.md#sessions), or a type that contains itself.
        """
    private static let specHead: String = """
        ## Service spec

        Each entry of `services` in `PUT /v1/apps/{name}` is a [service](#spec-service). Bold fields are required.
        `GET /v1/schema/app` returns these tables as a JSON Schema, with the patterns of strings.
        """
    private static let columnsMax: Int = 140
    /// The schemas of lists are described in the head, and have no section.
    private static let lists: [(prefix: String, words: String)] = [
        (prefix: "ItemList", words: "items of"), (prefix: "NodesList", words: "node items of"),
    ]

    private let book: SchemaBook = SchemaBook()

    static func text(of table: RouteTable) -> String {
        let page = APIRoutesPage()
        var blocks: [String] = [head]
        for group in EndpointDescription.Group.allCases {
            blocks += page.section(group.rawValue, routes: table.routes.filter { $0.endpoint.group == group })
        }
        blocks += page.section("Web UI", routes: table.routes.filter { $0.endpoint.group == nil })
        blocks.append(specHead)
        for object in AppSchema.Object.allCases { blocks += section(of: object) }
        // The sections of routes have filled the book.
        blocks.append(typesHead)
        blocks += page.types()
        return blocks.joined(separator: "\n\n") + "\n"
    }

    // MARK: - Routes

    private func section(_ title: String, routes: [Route]) -> [String] {
        var rows: [[String]] = []
        for route in routes.sorted(by: { Self.sortKey(of: $0) < Self.sortKey(of: $1) }) { rows.append(row(of: route)) }
        return ["## \(title)", Self.table(["endpoint", "role", "summary", "parameters", "body", "reply"], rows: rows)]
    }

    /// Native paths come before those for the clients of other products.
    private static func sortKey(of route: Route) -> String {
        let rank: String = route.endpoint.path.hasPrefix("/v1/") ? "0" : "1"
        return "\(rank) \(route.endpoint.path) \(route.endpoint.method.rawValue)"
    }

    static func role(of route: Route) -> String {
        route.isPublic ? "anyone" : Authorization.need(route.verb, route.kind).role.rawValue
    }

    private func row(of route: Route) -> [String] {
        let endpoint: EndpointDescription = route.endpoint
        let role: String = Self.role(of: route)
        var names: [String] = endpoint.query
        if DryRun.isPossible(route), !names.contains("dry_run") { names.append("dry_run") }
        if route.listsTags { names.append("etags") }
        if route.takesCondition { names.append("If-Match") }
        let parameters: [String] = names.map { Self.code($0, isBold: endpoint.requiredQuery.contains($0)) }
        var body: String = describe(content: endpoint.body)
        if endpoint.isBodyOptional { body += " (optional)" }
        var reply: String = endpoint.statuses.map { String($0) }.joined(separator: ", ")
        let content: String = describe(content: endpoint.reply)
        if !content.isEmpty { reply += ": \(content)" }
        let name: String = "`\(endpoint.method.rawValue) \(endpoint.path)`"
        return [name, role, endpoint.summary, parameters.joined(separator: ", "), body, reply]
    }

    private func describe(content: EndpointDescription.Content) -> String {
        switch content {
        case .nothing: return ""
        case .other(let mediaTypes): return "`\(mediaTypes)`"
        case .json(let type):
            let schema: JSONValue = book.schema(of: type)
            return describe(schema: schema)
        }
    }

    // MARK: - Types

    private func types() -> [String] {
        var blocks: [String] = []
        for name in book.definitions.keys.sorted(by: { Self.title(of: $0) < Self.title(of: $1) }) {
            guard Self.listWords(of: name) == nil, let schema = book.definitions[name] else { continue }
            blocks.append("### \(Self.title(of: name))")
            blocks.append(Self.wrapped(fields(of: schema)))
        }
        return blocks
    }

    private func fields(of schema: JSONValue) -> String {
        guard case .object(let properties)? = schema["properties"], !properties.isEmpty else { return "No fields." }
        let required: [String] = Self.texts(in: schema["required"])
        var entries: [String] = []
        for (name, field) in properties.sorted(by: { $0.key < $1.key }) {
            let label: String = required.contains(name) ? "`\(name)`" : "`\(name)?`"
            let kind: String = describe(schema: field)
            entries.append(kind == "string" ? label : "\(label) \(kind)")
        }
        return entries.joined(separator: ", ")
    }

    private func describe(schema: JSONValue) -> String {
        if let name = schema["$ref"]?.text?.split(separator: "/").last { return describe(definition: String(name)) }
        // The other alternative is null.
        if let first = schema["anyOf"]?.array?.first { return describe(schema: first) }
        let words: [String] = Self.texts(in: schema["enum"])
        if !words.isEmpty { return Self.choice(words) }
        if let item = schema["items"] { return "list of \(describe(schema: item))" }
        if let value = schema["additionalProperties"] { return "map of \(describe(schema: value))" }
        let kind: String = Self.texts(in: schema["type"]).first ?? "any"
        guard kind == "string", let format = schema["format"]?.text else { return kind }
        let names: [String: String] = ["date-time": "time", "byte": "base64", "schedule": "cron expression"]
        return names[format] ?? format
    }

    private func describe(definition name: String) -> String {
        if let words = Self.listWords(of: name), let definition = book.definitions[name] {
            let item: JSONValue = definition.member(["properties", "items", "items"])
            return "\(words) \(describe(schema: item))"
        }
        let title: String = Self.title(of: name)
        return "[\(title)](#\(title.lowercased()))"
    }

    private static func listWords(of name: String) -> String? {
        lists.first(where: { name.hasPrefix($0.prefix) })?.words
    }

    /// The reflected name of a private type includes "unknown context".
    private static func title(of name: String) -> String { name.replacing("unknown", with: "") }

    /// The strings of a list, or a single string.
    private static func texts(in value: JSONValue?) -> [String] {
        guard let value else { return [] }
        if let text = value.text { return [text] }
        return value.elements.compactMap { $0.text }
    }

    // MARK: - The service spec

    private static func section(of object: AppSchema.Object) -> [String] {
        var rows: [[String]] = []
        for field in AppSchema.fields(of: object) {
            rows.append([code(field.name, isBold: field.isRequired), describe(shape: field.shape), field.about])
        }
        return ["### Spec: \(object.rawValue)", table(["field", "type", "meaning"], rows: rows)]
    }

    private static func describe(shape: AppSchema.Shape) -> String {
        switch shape {
        case .text(_, let most):
            guard let most else { return "string" }
            return "string (length up to \(most))"
        case .number(let range):
            if range.upperBound == Int64.max { return "integer from \(range.lowerBound)" }
            return "\(range.lowerBound) to \(range.upperBound)"
        case .flag: return "boolean"
        case .fraction: return "number from 0 to 1"
        case .words(let words): return choice(words)
        case .list(let item, let most): return "list\(bound(most)) of \(describe(shape: item))"
        case .map(let value, let most): return "map\(bound(most)) of \(describe(shape: value))"
        case .object(let object): return "[\(object.rawValue)](#spec-\(object.rawValue))"
        case .either(let one, let other): return "\(describe(shape: one)) or \(describe(shape: other))"
        }
    }

    private static func bound(_ most: Int?) -> String {
        guard let most else { return "" }
        return " (up to \(most))"
    }

    // MARK: - Markdown

    private static func code(_ name: String, isBold: Bool) -> String { isBold ? "**`\(name)`**" : "`\(name)`" }

    private static func choice(_ words: [String]) -> String {
        let list: String = words.map { "`\($0)`" }.joined(separator: ", ")
        return "(\(list))"
    }

    private static func table(_ columns: [String], rows: [[String]]) -> String {
        var lines: [String] = [line(of: columns), String(repeating: "|---", count: columns.count) + "|"]
        for row in rows { lines.append(line(of: row)) }
        return lines.joined(separator: "\n")
    }

    private static func line(of cells: [String]) -> String {
        var text: String = "|"
        for cell in cells { text += cell.isEmpty ? " |" : " \(cell) |" }
        return text
    }

    private static func wrapped(_ text: String) -> String {
        var lines: [String] = []
        for word in text.split(separator: " ") {
            if let last = lines.last, last.count + word.count < columnsMax {
                lines[lines.count - 1] = "\(last) \(word)"
            } else {
                lines.append(String(word))
            }
        }
        return lines.joined(separator: "\n")
    }
}

extension DryRun {
    static func isPossible(_ route: Route) -> Bool { [.supported, .handled].contains(route.dryRun) }
}
