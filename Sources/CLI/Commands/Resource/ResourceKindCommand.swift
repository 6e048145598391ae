// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import ResourceAPI

struct ResourceKindCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kind", abstract: "Manage the kinds of custom resources.",
        subcommands: [ResourceDefine.self, ResourceKindList.self, ResourceUndefine.self])
}

struct ResourceKindList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List the defined kinds of resources.", example: "resource kind ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output: Output = try global.result()
        let answer: Answer<ItemList<ResourceDefinition>> = try await global.client().call(
            ResourceAPI.definitions, query: read.query)
        let kinds: [ResourceDefinition] = answer.value.items
        let table = Table(
            ["NAME", "KIND", "API VERSION", "SCOPE", "SHORT NAMES", "STATE", .wide("WARNINGS")], of: kinds
        ) { kind in
            [
                Cell(kind.name), Cell(kind.kind), Cell(kind.versions.map(kind.apiVersion).joined(separator: ",")),
                Cell(kind.scope.rawValue), Cell(kind.shortNames.joined(separator: ",")),
                Cell(kind.deleting ? "deleting" : "active"),
                Cell(kind.warnings.joined(separator: "; ")),
            ]
        }
        try output.show(answer, name: \.name, as: table)
        output.next(
            kinds.first.map { "resource ls \($0.name)" } ?? "resource kind create KIND --schema FILE",
            afterReading: true)
    }
}

struct ResourceExplain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "explain", abstract: "Show the schema of a kind.", example: "resource explain website")

    @Argument(help: "Name of the kind.", completion: .custom(completeKinds))
    var kind: String
    @Option("API version, such as v1 (default: the storage version).", valueName: "version") var apiVersion: String?
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output: Output = try global.result()
        let version: String? = apiVersion?.split(separator: "/").last.map { String($0) }
        let reply: APIReply = try await global.client().send(ResourceAPI.schema, kind, query: [("version", version)])
        let text: String = try JSONText.yaml(reply.body)
        try output.show(json: reply.body, names: [kind]) { _ in text }
    }
}

struct ResourceUndefine: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete the definition of a kind.",
        discussion: """
            Fails while the kind has resources, unless you add --cascade.
            """,
        examples: "resource kind rm website --cascade --yes")

    @Argument(help: "Name of the kind.", completion: .custom(completeKinds))
    var kind: String
    @Flag(help: "Also delete its resources in all namespaces, and their dependents. Finalizers still apply.")
    var cascade: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result(), client: Client = global.client(),
            limit: Duration = try wait.deadline()
        let found: Answer<ResourceDefinition> = try await client.call(ResourceAPI.definition, kind)
        let name: String = found.value.name
        try output.terminal.confirm("delete the kind `\(name)`\(cascade ? " with all its resources" : "")", yes: yes)
        let reply: APIReply = try await client.send(
            ResourceAPI.undefine, name, query: [("cascade", cascade ? "true" : nil)])
        let isPending: Bool = reply.status == 202
        if isPending, !wait.isNotWaiting {
            let hint: String = "run `hivemind resource ls \(name) -o wide\(client.namespaceFlag)` to see the finalizers"
            try await Removal(terminal: output.terminal, limit: limit, hint: hint).wait {
                try await client.call(ResourceAPI.definition, name).value.deleting
                    ? "kind `\(name)` still has resources" : nil
            }
        }
        try output.report(
            found, name: name, "definition/\(name) \(isPending && wait.isNotWaiting ? "is being deleted" : "deleted")")
        output.next("resource kind ls")
    }
}
