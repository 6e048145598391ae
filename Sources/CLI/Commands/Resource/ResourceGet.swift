// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import Console
internal import Deploys
internal import Model
internal import ResourceAPI

struct ResourceGet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "get", abstract: "Show resources by name, or all of a kind.",
        discussion: """
            Examples:
              hivemind resource get website blog -o yaml
              hivemind resource get website/blog -o jsonpath='{.status.phase}'
              hivemind resource get websites -l tier=web
            """, aliases: ["info", "inspect"])

    @Argument(
        help: ArgumentHelp("The kind, and optionally names.", valueName: "kind name"),
        completion: .custom(completeKinds))
    var words: [String]
    @OptionGroup var selection: SelectionOptions
    @Flag("Print each change, as `resource watch` does.", short: "w")
    var watch: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output: Output = try global.result(scope),
            client: Client = selection.client(global, scope)
        let given: ResourceWords = try ResourceWords(words)
        if watch {
            return try await ChangePrinter(client: client, output: output).follow(
                given, selector: selection.selector, after: nil)
        }
        let table: ResourceTable = ResourceTable(client: client, output: output, query: read.query)
        guard !given.names.isEmpty else { return try await table.list([given.kind], selector: selection.selector) }
        guard selection.selector == nil, !selection.allNamespaces else {
            throw CLIError.usage(
                "names cannot be combined with --selector or --all-namespaces", hint: "leave out the names")
        }
        var items: [JSONValue] = []
        for name in given.names {
            items.append(try await client.send(ResourceAPI.get, given.kind, name, query: read.query).document())
        }
        try await table.show([(given.kind, items)], json: items.count == 1 ? items[0] : ["items": .array(items)])
    }
}

struct ResourceList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the resources of one kind or of all kinds.",
        discussion: "Examples:\n  hivemind resource ls\n  hivemind resource ls websites -l 'tier in (web,api)'")

    @Argument(help: "Name of the kind (default: all kinds).", completion: .custom(completeKinds))
    var kind: String?
    @OptionGroup var selection: SelectionOptions
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output: Output = try global.result(scope),
            client: Client = selection.client(global, scope)
        let table: ResourceTable = ResourceTable(client: client, output: output, query: read.query)
        if let kind { return try await table.list([kind], selector: selection.selector) }
        var kinds: [ResourceDefinition] = try await client.call(ResourceAPI.definitions, query: read.query).value.items
        if kinds.contains(where: { $0.scope == .cluster }),
            try await client.call(TokenAPI.whoAmI).value.namespace != nil
        {
            kinds.removeAll { $0.scope == .cluster }
        }
        try await table.list(kinds.map(\.name), selector: selection.selector)
        if kinds.isEmpty { output.next("resource kind create KIND --schema FILE", afterReading: true) }
    }
}

/// Shows resources, one table for each kind.
private struct ResourceTable {
    let client: Client
    let output: Output
    let query: Client.Query

    func list(_ kinds: [String], selector: String?) async throws {
        var groups: [(kind: String, items: [JSONValue])] = []
        var index: JSONValue?
        for kind in kinds {
            let list: JSONValue = try await client.send(ResourceAPI.list, kind, query: query + [("selector", selector)])
                .document()
            groups.append((kind, list["items"]?.array ?? []))
            // A watch from the oldest index misses nothing in any of the kinds.
            index = index ?? list["index"]
        }
        try await show(groups, json: ["items": .array(groups.flatMap(\.items)), "index": index ?? 0])
    }

    func show(_ groups: [(kind: String, items: [JSONValue])], json: JSONValue) async throws {
        var tables: [Table] = []
        for (kind, items) in groups where !output.format.isForPrograms && !items.isEmpty {
            let definition: ResourceDefinition = try await client.call(ResourceAPI.definition, kind, query: query).value
            tables.append(table(items, definition, showsKind: groups.count > 1))
        }
        if tables.isEmpty { tables = [Table(["NAMESPACE", "NAME", "STATUS", "AGE"], [])] }
        try output.show(json: json.bytes, names: groups.flatMap(\.items).map(\.reference)) { style in
            tables.map { $0.rendered(style) }.joined(separator: "\n")
        }
    }

    /// Reads a text as if it were the value of an option.
    private static func parsed<Value: ExpressibleByArgument>(_ text: String) -> Value? { Value(argument: text) }

    private func table(_ items: [JSONValue], _ definition: ResourceDefinition, showsKind: Bool) -> Table {
        let isStatus: (ResourceDefinition.Column) -> Bool = { $0.name.lowercased() == "status" }
        let columns: [ResourceDefinition.Column] = definition.columns.filter { !isStatus($0) }
        let statusColumn: ResourceDefinition.Column? = definition.columns.first(where: isStatus)
        let own: [Table.Column] = columns.map { Table.Column($0.name.uppercased().printable, wide: $0.wide) }
        let isNamespaced: Bool = definition.scope == .namespaced
        let rows: [[Cell]] = items.map { (item: JSONValue) -> [Cell] in
            let metadata: JSONValue = item["metadata"] ?? .null
            func text(_ column: ResourceDefinition.Column) -> String {
                let format: OutputFormat? = Self.parsed("jsonpath={\(column.jsonPath)}")
                guard case .fields(let template)? = format else { return "?" }
                return template.filled(with: item)
            }
            let status: String? = metadata["deletionTimestamp"] == nil ? statusColumn.map(text) : nil
            var cells: [Cell] = isNamespaced ? [Cell(metadata["namespace"]?.text)] : []
            cells += [Cell(showsKind ? item.reference : metadata["name"]?.text), Cell(status ?? item.summary)]
            cells += columns.map { Cell(text($0)) }
            let created: Timestamp? = metadata["creationTimestamp"]?.text.flatMap { Timestamp($0) }
            var labels: [String] = []
            if case .object(let pairs)? = metadata["labels"] {
                labels = pairs.map { "\($0.key)=\($0.value.plainText)" }.sorted()
            }
            let finalizers: [String] = metadata.member(["finalizers"]).elements.map(\.plainText)
            let rest: [String?] = [
                Format.age(created, now: output.terminal.now()), metadata["generation"]?.plainText,
                finalizers.joined(separator: ","), labels.joined(separator: ","),
            ]
            return cells + rest.map { Cell($0) }
        }
        let first: [Table.Column] = isNamespaced ? ["NAMESPACE", "NAME", "STATUS"] : ["NAME", "STATUS"]
        let last: [Table.Column] = ["AGE", .wide("GENERATION"), .wide("FINALIZERS"), .wide("LABELS")]
        return Table(first + own + last, rows)
    }
}

extension JSONValue {
    /// The status of a resource in a word, by the usual conventions of operators.
    var summary: String? {
        if self["metadata"]?["deletionTimestamp"] != nil { return "Terminating" }
        let ready: JSONValue? = member(["status", "conditions"]).elements.first { $0["type"]?.text == "Ready" }
        return self["status"]?["phase"]?.text ?? ready.map { $0["status"]?.text == "True" ? "Ready" : "NotReady" }
    }
}
