// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import BaseText
internal import Console
internal import Deploys
internal import Model
internal import ResourceAPI

struct ResourceApply: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "apply", abstract: "Create or update resources from YAML or JSON files.",
        discussion: """
            All documents are checked before the first is written. They may include CRDs.
            As with kubectl, fields that others have set stay, and a `status` in the file
            is ignored. A document with `metadata.resourceVersion` is applied only if the
            resource still has that version.
            """,
        examples: "resource apply -f blog.yaml", "resource apply -f manifests/ --namespace team --dry-run")

    @Option(
        name: [.customShort("f"), .customLong("filename"), .customLong("file")],
        help: ArgumentHelp("File, directory, or - for standard input. Can be repeated.", valueName: "file"),
        completion: .file())
    var filename: [String] = []
    @Argument(help: "Files, as with -f.", completion: .file())
    var files: [String] = []
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result(scope)
        let manifests: [ResourceManifest] = try ManifestFiles(terminal: output.terminal).manifests(
            filename + files, namespace: scope.namespace)
        let applier: ResourceApplier = ResourceApplier { [global, scope] in
            global.client(namespace: $0 ?? scope.namespace)
        }
        if manifests.count > 1 || dry.dryRun { try await applier.check(manifests) }
        guard !dry.dryRun else { return }
        try await applier.apply(manifests, output)
        if let last = manifests.last(where: { !$0.isDefinition }) {
            output.next("resource ls \(last.kind.lowercased())")
        }
    }
}

extension Output {
    /// One object as it is, and several as a list.
    /// - Parameter isPart: more were asked for, so even one is shown as a list.
    func show(_ done: [ResourceApplier.Applied], isPart: Bool = false) throws {
        for applied in done {
            for warning in applied.warnings { terminal.note("warning: \(applied.name): \(warning)".printable) }
        }
        let json: JSONValue = done.count == 1 && !isPart ? done[0].json : ["items": .array(done.map(\.json))]
        try show(json: json.bytes, names: done.map(\.name)) { _ in done.map { "\($0.name) \($0.outcome)\n" }.joined() }
    }
}

extension ResourceApplier {
    /// Applies the CRDs and then the resources, and shows them. The first failure stops it.
    func apply(_ manifests: [ResourceManifest], _ output: Output) async throws {
        var done: [Applied] = []
        for manifest in manifests.filter(\.isDefinition) + manifests.filter({ !$0.isDefinition }) {
            do { done.append(try await apply(manifest)) } catch var error as CLIError where manifests.count > 1 {
                if !done.isEmpty { try output.show(done, isPart: true) }
                let name: String = Validation.shown(
                    manifest.isDefinition ? "definition/\(manifest.name)" : manifest.document.reference)
                error.message =
                    "applied \(done.count) of \(manifests.count) documents and stopped at \(name)"
                    + "\(error.isAnswerLost ? ", which may have been applied too" : ""): \(error.message)"
                error.hint = (error.hint.map { "\($0); then " } ?? "") + "run the command again to apply the rest"
                throw error
            }
        }
        try output.show(done)
    }
}
