// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import Console
internal import Deploys
internal import ResourceAPI

struct ResourcePatch: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "patch", abstract: "Change fields of a resource with a JSON merge patch.",
        discussion: """
            A null removes a field, and a list replaces the whole list.
            """,
        examples: "resource patch website blog -p '{\"spec\":{\"replicas\":3}}'",
        "resource patch website blog -p '{\"metadata\":{\"finalizers\":[]}}'")

    enum Subresource: String, CaseIterable, ExpressibleByArgument { case status }
    enum PatchType: String, CaseIterable, ExpressibleByArgument { case merge }

    @OptionGroup var target: WriteTarget
    @Option(name: [.customShort("p"), .long], help: "The patch, as JSON or YAML.")
    var patch: String
    @Option(help: "Change the status instead of the other fields.")
    var subresource: Subresource?
    /// As people type it for kubectl.
    @Option(help: .hidden) var type: PatchType?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result(scope)
        let document: JSONValue = try ManifestFiles.one(try ManifestFiles.parse(Array(patch.utf8), name: "--patch"))
        if subresource == nil, document["status"] != nil {
            output.note("note: `status` is ignored without --subresource status")
        }
        try await target.send(
            document, to: subresource == nil ? ResourceAPI.patch : ResourceAPI.patchStatus,
            global.client(scope), output)
    }
}

struct ResourceSetStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set-status", abstract: "Replace the status of a resource.",
        discussion: """
            The spec and the generation stay unchanged. The input is the status, or a
            document with the field `status`.

            Examples:
              hivemind resource set-status website blog --status '{"phase":"Ready"}'
              hivemind resource set-status website blog -f status.yaml
            """, aliases: ["status"])

    @OptionGroup var target: WriteTarget
    @Option(help: "The status, as JSON or YAML.")
    var status: String?
    @Option(
        name: [.customShort("f"), .customLong("filename"), .customLong("file")],
        help: ArgumentHelp("File with the status, or - for standard input.", valueName: "file"), completion: .file())
    var filename: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result(scope)
        guard (status == nil) != (filename == nil) else {
            throw CLIError.usage(
                "specify the new status once",
                hint: "add --status JSON or -f FILE; `hivemind resource get` shows the status")
        }
        let inline: [JSONValue]? = try status.map { try ManifestFiles.parse(Array($0.utf8), name: "--status") }
        let given: JSONValue = try ManifestFiles.one(
            try inline ?? ManifestFiles(terminal: output.terminal).documents([filename ?? "-"]))
        let isDocument: Bool = given["status"] != nil && (given["metadata"] != nil || given.elements.count == 1)
        try await target.send(
            isDocument ? given : ["status": given], to: ResourceAPI.putStatus,
            global.client(scope), output)
    }
}

/// The resource that a verb changes.
struct WriteTarget: ParsableArguments {
    @Argument(help: ArgumentHelp("The kind and the name.", valueName: "kind name"), completion: .custom(completeKinds))
    var words: [String]
    @Option("Write only if the resource still has this version.", valueName: "version") var resourceVersion: UInt64?

    func send(_ document: JSONValue, to endpoint: Endpoint<RawBody, RawBody>, _ client: Client, _ output: Output)
        async throws
    {
        let given: ResourceWords = try ResourceWords(words)
        let reply: APIReply = try await client.send(
            endpoint, given.kind, try given.single(), body: .bytes(document.bytes),
            headers: resourceVersion.map { ["If-Match": "\"\($0)\""] } ?? [:])
        guard DryRun.current == nil else { return }
        let json: JSONValue = try reply.document()
        try output.show([ResourceApplier.Applied(name: json.reference, outcome: reply.outcome, json: json)])
    }
}
