// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import BaseText
internal import Console
internal import Deploys
internal import ResourceAPI

struct ResourceDefine: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Define a kind of resource with a JSON Schema or a Kubernetes CRD.",
        discussion: """
            A schema with the property `spec` describes the whole resource, including its
            status. Any other schema describes the spec. Defaults are filled in. Unknown
            keywords and recursive references are rejected, and a keyword that is not
            checked gets a warning. A changed definition must fit all existing resources.
            """,
        examples: "resource kind create Website --group example.com --schema website.json",
        "resource kind create -f website-crd.yaml")

    @Argument(help: "Name of the kind, such as Website or websites.example.com. A CRD has its own.")
    var name: String?
    @Option(
        name: [.customLong("schema"), .customShort("f"), .customLong("filename"), .customLong("file")],
        help: ArgumentHelp(
            "JSON or YAML file with the schema or with CRDs, or - for standard input.", valueName: "file"),
        completion: .file())
    var schema: String?
    @Option("API group, such as example.com (default: none).", valueName: "domain") var group: String?
    @Option("API version (default: v1).", valueName: "version") var apiVersion: String?
    @Option("Plural of the kind, if it is irregular.", valueName: "name") var plural: String?
    @Option("Another name for the kind in commands. Can be repeated.", valueName: "name") var shortName: [String] = []
    @Option(help: "`namespaced` (the default) or `cluster`.")
    var scope: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result()
        let isFile: Bool =
            schema == nil && (name == "-" || [".yaml", ".yml", ".json"].contains { name?.hasSuffix($0) == true })
        var documents: [JSONValue] = try ManifestFiles(terminal: output.terminal).documents(
            (isFile ? name : schema).map { [$0] } ?? [])
        if documents.contains(where: { $0["kind"]?.text == DefinitionDraft.crdKind }) {
            try check(documents, name: isFile ? nil : name)
        } else {
            guard let name, !isFile else {
                throw CLIError.usage(
                    "a schema needs the name of its kind",
                    hint: "run `hivemind resource kind create Website --schema FILE`")
            }
            documents = [request(name, schema: try ManifestFiles.one(documents))]
        }
        let applier: ResourceApplier = ResourceApplier { [global] _ in global.client() }
        if documents.count == 1 {
            try output.show([try await applier.define(documents[0])])
        } else {
            let manifests: [ResourceManifest] = try documents.map { try ResourceManifest($0) }
            try await applier.check(manifests)
            guard !dry.dryRun else { return }
            try await applier.apply(manifests, output)
        }
        output.next("resource apply -f FILE")
    }

    private func check(_ crds: [JSONValue], name: String?) throws {
        guard crds.allSatisfy({ $0["kind"]?.text == DefinitionDraft.crdKind && $0["metadata"]?["name"]?.text != nil })
        else {
            throw CLIError.usage(
                "the file has a document that is not a named CRD",
                hint: "use `hivemind resource apply` for CRDs with their objects")
        }
        let isOther: Bool = try crds.contains { crd in
            try name.map { try !ResourceApplier.draft(crd).definition.isNamed($0) } ?? false
        }
        guard !isOther, shortName.isEmpty, [group, apiVersion, plural, scope].allSatisfy({ $0 == nil }) else {
            throw CLIError.usage(
                "a CRD sets its own names, group, versions and scope",
                hint: "pass only the file: hivemind resource kind create -f FILE")
        }
    }

    /// `Website` is a kind; `websites` is a plural, from which the kind is guessed.
    private func request(_ name: String, schema: JSONValue) -> JSONValue {
        let parts: [Substring] = name.parts(between: ".", maxSplits: 1)
        var kind: String = String(parts[0])
        var members: [String: JSONValue] = ["schema": schema, "short_names": .array(shortName.map { .text($0) })]
        if kind == kind.lowercased() {
            let stems: [String] = [String(kind.dropLast(3)) + "y", String(kind.dropLast()), String(kind.dropLast(2))]
            let isSingular: Bool = plural != nil || ["is", "us", "ss"].contains { kind.hasSuffix($0) }
            let word: String = isSingular ? kind : stems.first { DefinitionDraft.plural(of: $0) == kind } ?? kind
            kind = word.prefix(1).uppercased() + word.dropFirst()
        }
        let texts: [String: String?] = [
            "kind": kind, "group": group ?? parts.dropFirst().first.map { String($0) }, "version": apiVersion,
            "plural": plural, "scope": scope,
        ]
        for (key, text) in texts { members[key] = text.map { JSONValue.text($0) } }
        return .object(members)
    }
}
