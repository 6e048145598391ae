// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model
internal import ResourceAPI

struct ResourceDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete resources, and the resources and apps that they own.",
        discussion: """
            A resource with finalizers stays until its operator has removed them.
            """,
        examples: "resource rm website blog --yes", "resource rm website -l env=test --cascade foreground",
        "resource rm -f blog.yaml --cascade orphan")

    private struct Target: Sendable {
        var kind: String
        var name: String
        var namespace: String?
    }

    @Argument(help: ArgumentHelp("The kind and the names.", valueName: "kind name"), completion: .custom(completeKinds))
    var words: [String] = []
    @Option(
        name: [.customShort("f"), .customLong("filename"), .customLong("file")],
        help: ArgumentHelp("Delete the resources in this file. Can be repeated.", valueName: "file"),
        completion: .file())
    var filename: [String] = []
    @Option("Delete those of the kind with these labels.", valueName: "labels", short: "l")
    var selector: String?
    @Flag(help: "Delete all resources of the kind in the namespace.")
    var all: Bool = false
    @Option(
        help: ArgumentHelp(
            "Delete dependents afterwards (background), first (foreground), or not (orphan).", valueName: "policy"))
    var cascade: String = Cascade.background.rawValue
    @Option("Delete only if the resource still has this version.", valueName: "version") var resourceVersion: UInt64?
    @Flag(help: "Succeed if a resource does not exist.")
    var ignoreNotFound: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    /// `--wait=false`, as people type it for kubectl.
    @Option(name: .customLong("wait"), help: .hidden) var waits: Bool = true
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output: Output = try global.result(scope), limit: Duration = try wait.deadline()
        guard Cascade(rawValue: cascade) != nil else {
            throw CLIError.usage(
                "invalid --cascade \(Validation.shown(cascade))", hint: "use background, foreground or orphan")
        }
        let targets: [Target] = try await targets(output)
        if !targets.isEmpty {
            let names: String = EachOf.list(targets.prefix(10).map { "\($0.kind.lowercased())/\($0.name)" })
            let more: String = targets.count > 10 ? " and \(targets.count - 10) more" : ""
            try output.terminal.confirm(
                "delete \(names)\(more)\(cascade == Cascade.orphan.rawValue ? "" : " with all dependents")", yes: yes)
        }
        var deleted: [(target: Target, reply: APIReply)] = []
        var failure: (any Error)?
        do {
            try await EachOf.run(targets.indices.map { String($0) }) { position in
                let target: Target = targets[Int(position) ?? 0]
                if let reply = try await delete(target) { deleted.append((target, reply)) }
            }
        } catch { failure = error }
        let isWaiting: Bool = waits && !wait.isNotWaiting
        var done: [ResourceApplier.Applied] = []
        for (target, reply) in deleted where !dry.dryRun {
            let json: JSONValue = try reply.document(), isPending: Bool = reply.status == 202
            if isPending, isWaiting {
                try await waitForRemoval(of: target, uid: json.member(["metadata", "uid"]), limit, output)
            }
            done.append(
                ResourceApplier.Applied(
                    name: json.reference, outcome: isPending && !isWaiting ? "is being deleted" : "deleted",
                    json: json))
        }
        if failure == nil || !done.isEmpty { try output.show(done) }
        if let failure { throw failure }
        if done.isEmpty { output.note("note: there was nothing to delete") }
    }

    private func targets(_ output: Output) async throws -> [Target] {
        let usage: CLIError = .usage(
            "specify the resources in one way", hint: "use KIND NAME, KIND --selector LABELS, KIND --all, or -f FILE")
        guard filename.isEmpty else {
            guard words.isEmpty, selector == nil, !all else { throw usage }
            let manifests: [ResourceManifest] = try ManifestFiles(terminal: output.terminal).manifests(
                filename, namespace: scope.namespace)
            if manifests.contains(where: \.isDefinition) {
                output.note("note: definitions stay; delete them with `hivemind resource kind rm`")
            }
            return manifests.filter { !$0.isDefinition }.map {
                Target(kind: $0.kind, name: $0.name, namespace: $0.namespace)
            }
        }
        let given: ResourceWords = try ResourceWords(words)
        // An empty selector, as from an unset shell variable, must not delete everything.
        let isSelected: Bool = selector?.contains { $0 != " " } ?? false
        guard [!given.names.isEmpty, isSelected, all].count(where: { $0 }) == 1 else { throw usage }
        guard given.names.isEmpty else { return given.names.map { Target(kind: given.kind, name: $0) } }
        let client: Client = global.client(scope)
        // Without a namespace a list has all of them. The daemon knows the namespace of a bound token.
        let own: String? =
            try await client.namespace == nil
            ? client.call(TokenAPI.whoAmI).value.namespace ?? ObjectKey.defaultNamespace : nil
        let list: JSONValue = try await client.send(
            ResourceAPI.list, given.kind, query: [("namespace", own), ("selector", selector)]
        ).document()
        return (list["items"]?.array ?? []).map {
            Target(kind: given.kind, name: $0.member(["metadata", "name"]).plainText)
        }
    }

    /// Nil if it does not exist and need not.
    private func delete(_ target: Target) async throws -> APIReply? {
        do {
            return try await global.client(namespace: target.namespace ?? scope.namespace).send(
                ResourceAPI.delete, target.kind, target.name, query: [("cascade", cascade)],
                headers: resourceVersion.map { ["If-Match": "\"\($0)\""] } ?? [:])
        } catch let error as CLIError where error.exit == .notFound && (ignoreNotFound || all || selector != nil) {
            return nil
        }
    }

    private func waitForRemoval(of target: Target, uid: JSONValue, _ limit: Duration, _ output: Output) async throws {
        let client: Client = global.client(namespace: target.namespace ?? scope.namespace)
        let hint: String =
            "check its operator, or skip the cleanup: hivemind resource patch \(target.kind) \(target.name) "
            + #"-p '{"metadata":{"finalizers":[]}}'"# + output.context
        try await Removal(terminal: output.terminal, limit: limit, hint: hint).wait {
            let json: JSONValue = try await client.send(ResourceAPI.get, target.kind, target.name).document()
            guard json.member(["metadata", "uid"]) == uid else { return nil }
            let finalizers: [String] = json.member(["metadata", "finalizers"]).elements.map(\.plainText)
            return "\(json.reference) still has the finalizers \(finalizers.joined(separator: ", "))"
        }
    }
}

/// Waits until an object is gone.
struct Removal {
    let terminal: Terminal
    let limit: Duration
    let hint: String

    /// - Parameter obstacle: says why the object is still there; returns nil or throws `notFound` once it is gone.
    func wait(_ obstacle: () async throws -> String?) async throws {
        let start: Duration = terminal.elapsed()
        var isReported: Bool = false
        while true {
            var reason: String
            do {
                guard let found = try await obstacle() else { return }
                reason = found
            } catch  where error.hasExit(.notFound) {
                return
            } catch let error as CLIError where error.mayPass {
                reason = error.message
            }
            let waited: Duration = terminal.elapsed() - start
            guard waited < limit else {
                throw CLIError(.timeout, "the deletion has not finished: \(reason)", hint: hint)
            }
            if !isReported, waited > .seconds(3) {
                isReported = true
                terminal.note("waiting: \(reason)")
            }
            try await terminal.sleep(.milliseconds(isReported ? 500 : 100))
        }
    }
}
