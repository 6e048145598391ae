// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Admission
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Projects

struct PolicyCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "admission", abstract: "Limit the models and images that may be installed and deployed.",
        discussion: "For network policies, see `hivemind network policy`.",
        subcommands: [PolicyApply.self, PolicyList.self, PolicyInfo.self, PolicyDelete.self])

}

struct PolicyApply: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "apply", abstract: "Create or replace policies from a file.",
        discussion: """
            The cluster rejects every installation, deploy and activation that breaks a
            policy. Running workloads are reported but not stopped. Requires the admin
            role. A file has one policy per YAML document, with any of these rules:

              name: approved
              namespaces: [ai]
              models: {allow: [Qwen/*, google/gemma-*], deny: ["*-uncensored*"]}
              hubs: {allow: [huggingface.co]}
              licenses: {allow: [apache-2.0, mit]}
              runtimes: {deny: [custom]}
              images: {allow: [ghcr.io, vllm/*]}
              max_size: 40g
              max_gpus: 2
              registries: {allow: [ghcr.io, "*.example.com"]}
              require_digest: true
              privileges: {deny: [privileged, host_path]}
              vulnerabilities: {fail_on: high, ignore_unfixed: true, unscanned: deny}
              mode: warn

            With `mode: warn`, a deploy that breaks the policy succeeds with a warning.
            The privileges are privileged, capabilities, devices, unconfined,
            host_network, host_pid, host_path, host_ipc, host_uts, host_cgroup,
            shared_mounts and oom_protection; `allow: []` permits none of them.
            `unscanned` (deny, warn or allow; default deny) applies to images without a
            scan or with an outdated one; see `hivemind image scan`.
            """,
        examples: "admission apply -f policy.yaml --dry-run", "admission apply -f policy.yaml")

    @Option(
        name: [.customShort("f"), .long],
        help: ArgumentHelp("Policy file, or - for standard input.", valueName: "file"),
        completion: .file(extensions: ["yaml", "yml", "json"]))
    var file: String
    @Option("Limit the policies to this namespace (default: as in the file).", valueName: "ns") var namespace: String?
    @Flag(help: "Show what would change and which objects break the policies, without changing anything.")
    var dryRun: Bool = false
    @OptionGroup var global: GlobalOptions

    private struct Changes: Encodable {
        var dryRun: Bool
        var items: [AdmissionChange]
    }

    func run() async throws {
        let (client, output) = try global.connect()
        let policies: [AdmissionPolicy] = try read(output.terminal)
        // All are checked before the first one is stored.
        var changes: [AdmissionChange] = []
        for policy in policies {
            changes.append(try await client.call(AdmissionAPI.plan, policy.name ?? "", body: policy).value)
        }
        for (index, policy) in policies.enumerated() where !dryRun && changes[index].change != "unchanged" {
            changes[index] = try await client.call(AdmissionAPI.put, policy.name ?? "", body: policy).value
        }
        let json: [UInt8] = Array(try JSON.encode(Changes(dryRun: dryRun, items: changes)))
        try output.show(json: json, names: changes.map(\.name)) { _ in
            changes.map { "policy `\($0.name)` \(dryRun ? "would be " : "")\($0.change)\n" }.joined()
        }
        for change in changes {
            for item in change.violations {
                let key: ObjectKey = ObjectKey(namespace: item.namespace, name: item.name)
                output.note("warning: \(item.kind) `\(key)` breaks policy `\(change.name)`: \(item.message.printable)")
            }
        }
        if dryRun { output.note("dry run: nothing was changed") }
    }

    private func read(_ terminal: Terminal) throws -> [AdmissionPolicy] {
        let source = InputSource(argument: file)
        var policies: [AdmissionPolicy] = try PolicyFile.read(try terminal.readFile(source), file: source.name)
        guard let namespace else { return policies }
        for index in policies.indices {
            guard policies[index].namespaces ?? [namespace] == [namespace] else {
                throw CLIError.usage(
                    "policy `\(policies[index].name ?? "")` lists other namespaces than `\(namespace)`",
                    hint: "remove --namespace")
            }
            policies[index].namespaces = [namespace]
        }
        return policies
    }
}

struct PolicyList: WatchableVerb {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "ls", abstract: "List policies.",
        example: "admission ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output: Output = try global.result(scope)
        let list: Answer<ItemList<AdmissionPolicy>> = try await global.client(scope)
            .call(AdmissionAPI.list, query: read.query)
        let rows: [[Cell]] = list.value.items.map {
            [Cell($0.name), Cell($0.scope), Cell($0.rules.map { "\($0.key) \($0.text)" }.joined(separator: "; "))]
        }
        try output.show(list, name: \.name, as: Table(["NAME", "NAMESPACES", "RULES"], rows))
        if rows.isEmpty { output.next("admission apply -f policy.yaml", afterReading: true) }
    }
}

struct PolicyInfo: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "info", abstract: "Show the rules of a policy.",
        example: "admission info approved -o yaml > policy.yaml")

    @OptionGroup var policy: NameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name: String = try policy.required("policy")
        let found: Answer<AdmissionPolicy> = try await global.client(scope).call(AdmissionAPI.get, name)
        var block: Block = Block()
        block.add("name", name)
        block.add("namespaces", found.value.scope)
        for rule in found.value.rules { block.add(rule.key, rule.text) }
        try global.result(scope).show(json: found.body, names: [name]) { block.rendered($0) }
    }
}

struct PolicyDelete: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "rm", abstract: "Delete policies.",
        example: "admission rm approved --yes")

    @OptionGroup var policies: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let deletion = try Deletion(of: policies.required("policy"), "policy", global)
        try deletion.confirm(yes: yes, plural: "policies")
        try await deletion.send(AdmissionAPI.delete)
    }
}

extension AdmissionPolicy {
    fileprivate var scope: String { namespaces?.joined(separator: ", ") ?? "all" }

    fileprivate var rules: [(key: String, text: String)] {
        var rules: [(key: String, text: String)] = patterns.map { key, rule in
            let lists: [String?] = [("allow", rule.allow), ("deny", rule.deny)].map { verb, list in
                list.map { "\(verb) [\($0.joined(separator: ", "))]" }
            }
            return (key, lists.compactMap { $0 }.joined(separator: ", "))
        }
        if let maxSizeBytes { rules.append(("max_size", Format.bytes(maxSizeBytes))) }
        if let maxGpus { rules.append(("max_gpus", "\(maxGpus)")) }
        if let requireDigest { rules.append(("require_digest", "\(requireDigest)")) }
        if let rule = vulnerabilities {
            let unfixed: String = rule.ignoreUnfixed == true ? ", ignore_unfixed" : ""
            let unscanned: String = rule.unscanned?.rawValue ?? "deny"
            rules.append(("vulnerabilities", "fail_on \(rule.failOn.rawValue)\(unfixed), unscanned \(unscanned)"))
        }
        if let mode { rules.append(("mode", mode.rawValue)) }
        return rules
    }
}
