// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal
internal import Model

struct Describe: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "[internal] Show a resource in detail, and explain its state.",
        discussion: "The kinds are pod, deployment, service, \(otherKinds.keys.sorted().joined(separator: ", ")). "
            + "`networkpolicy` without a name shows all policies of the namespace.")
    static let otherKinds = [
        "job": JobAPI.get.description, "cron": CronAPI.get.description, "node": NodeAPI.get.description,
        "volume": VolumeAPI.get.description, "route": RouteAPI.get.description, "config": ConfigAPI.get.description,
        "secret": SecretAPI.get.description, "networkpolicy": NetworkPolicyAPI.list.description,
    ]
    @Argument(help: "NAME, KIND/NAME, or the kind.") var resource: String
    @Argument(help: "The name, after a kind.") var name: String?
    @OptionGroup var secrets: SecretsOption
    @OptionGroup var options: ClusterOptions

    func run() throws {
        let platform = try options.platform()
        let isShown = try secrets.isShown(on: platform)
        let description = try describe(on: platform).mappingText { text, name in
            ["hint", "why"].contains(name) ? withHopsCommands(text) : text
        }
        let shown = isShown ? description : Masker(for: description).masked(withoutValues(description))
        guard !options.global.json else { return try options.output.json(shown) }
        try options.output.line(printableOutline(shown))
    }

    private func describe(on platform: Platform) throws -> Value {
        let cluster = try platform.requireCluster()
        func get(_ endpoint: EndpointDescription, _ parameters: String..., app: String? = nil) throws -> Value {
            let request = cluster.client.request(endpoint, parameters, query: [("app", app)], timeout: platform.timeout)
            return try Value(json: cluster.run { try await $0.send(request).body })
        }
        func described(_ kind: String, _ object: Value, why: (kind: String, name: String)?) throws -> Value {
            let answer = try why.map { try get(SystemAPI.why.description, $0.kind, $0.name)["answer"] ?? .null }
            return .object([.init("kind", .text(kind)), .init("why", answer ?? .null)] + (object.members ?? []))
        }
        let text = name.map { "\(resource)/\($0)" } ?? resource
        let parts = text.splitBytes(at: "/", maxSplits: 1)
        if let kind = parts.first, ["networkpolicy", "networkpolicies", "netpol", "policy"].contains(kind),
            try parts.count == 2 || !platform.services().contains(where: { $0.app == kind })
        {
            return try policies(named: parts.dropFirst().first, on: platform) { try get($0) }
        }
        let aliases = ["configmap": "config", "cm": "config", "cronjob": "cron", "ingress": "route", "pvc": "volume"]
        if parts.count == 2, case let word = aliases[parts[0]] ?? parts[0],
            let (kind, endpoint) = Self.otherKinds.first(where: { [$0.key, $0.key + "s"].contains(word) })
        {
            return try described(
                kind, get(endpoint, parts[1]), why: ["job", "node"].contains(kind) ? (kind, parts[1]) : nil)
        }
        guard name == nil || Workload.bareName(text) != text || name == "" else {
            throw HopsError(
                .invalid, "unknown kind `\(resource)`",
                hint: HopsError.hint(for: resource, among: ["pod", "deployment", "service"] + Self.otherKinds.keys))
        }
        let workload = try platform.workload(text)
        if let task = workload.task {
            let spec = try platform.services().first { $0.app == workload.app && $0.name == workload.service }?.spec
            let pod = try described("pod", get(TaskAPI.get.description, task), why: ("task", task))
            return try spec.map { pod.adding("spec", try Value(json: Array(JSON.encode($0)))) } ?? pod
        }
        let why = (kind: "app", name: workload.app)
        if let service = workload.service {
            return try described("service", get(ServiceAPI.get.description, service, app: workload.app), why: why)
        }
        guard try platform.services().contains(where: { $0.app == workload.app }) else {
            return try described("job", get(JobAPI.get.description, workload.app), why: ("job", workload.app))
        }
        return try described("app", get(AppAPI.get.description, workload.app), why: why)
    }

    /// One policy, or without a name all those of the namespace.
    private func policies(named name: String?, on platform: Platform, get: (EndpointDescription) throws -> Value) throws
        -> Value
    {
        let namespace = try platform.namespace()
        let lists = [
            ("ingress", NetworkPolicyAPI.list.description), ("egress", NetworkPolicyAPI.listEgress.description),
        ]
        var all: [Value] = []
        for (direction, endpoint) in lists {
            let heading: [Value.Member] = [.init("kind", .text("networkpolicy")), .init("direction", .text(direction))]
            let items = try get(endpoint)["items"]?.list ?? []
            all += items.filter { $0["namespace"] == .text(namespace) }.map { .object(heading + ($0.members ?? [])) }
        }
        guard let name else {
            if all.isEmpty { Output.note("namespace `\(namespace)` has no network policies") }
            return .list(all)
        }
        guard let policy = all.first(where: { $0["name"] == .text(name) }) else {
            throw HopsError(
                .notFound, "no network policy `\(name)` in namespace `\(namespace)`",
                hint: HopsError.hint(for: name, among: all.compactMap { $0["name"]?.plainText }))
        }
        return policy
    }
}

/// Masks the values of variables, headers and configs. Their names do not show which of them are secret.
private func withoutValues(_ value: Value, isSensitive: Bool = false) -> Value {
    switch value {
    case .text(let text):
        isSensitive && !["", "true", "false"].contains(text.lowercased()) ? .text(Secrets.mask) : value
    case .list(let values): .list(values.map { withoutValues($0, isSensitive: isSensitive) })
    case .object(let members):
        .object(
            members.map {
                let isNamed = ["environment", "data", "content"].contains($0.name) || $0.name.hasByteSuffix("headers")
                return .init($0.name, withoutValues($0.value, isSensitive: isSensitive || isNamed))
            })
    default: value
    }
}

/// Indented `name: value` lines, without the empty values.
func outline(_ value: Value) -> [String] {
    func isNested(_ value: Value) -> Bool { value.members != nil || value.list?.contains(where: isNested) == true }
    guard isNested(value) else { return value.isNull || value.list == [] ? [] : [value.plainText] }
    let items = (value.list ?? []).flatMap { outline($0).enumerated().map { ($0 == 0 ? "- " : "  ") + $1 } }
    return items
        + (value.members ?? []).flatMap { member -> [String] in
            let lines = outline(member.value)
            guard isNested(member.value), !lines.isEmpty else { return lines.map { "\(member.name): \($0)" } }
            return ["\(member.name):"] + lines.map { "  " + $0 }
        }
}
