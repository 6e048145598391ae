// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NetworkPolicyListCommand: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List network policies.",
        discussion: """
            Egress policies are shown in a separate table. Machine-readable output contains
            only ingress policies, or only egress policies with --egress.
            """,
        examples: "network policy ls")

    @Flag(help: "List only egress policies.")
    var egress = false
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        let now = output.terminal.now()
        if egress {
            let limits = try await client.call(NetworkPolicyAPI.listEgress, query: read.query)
            let items = limits.value.items
            try output.show(limits, name: \.name, as: Self.table(items, now: now))
            return next(isEmpty: items.isEmpty, output)
        }
        let policies = try await client.call(NetworkPolicyAPI.list, query: read.query)
        let items = policies.value.items
        var limits: [EgressPolicyView] = []
        if !output.format.isForPrograms {
            let answer = try await client.call(NetworkPolicyAPI.listEgress, query: read.query)
            limits = answer.value.items
        }
        try output.show(json: policies.body, names: items.map(\.name)) { style in
            let guards = Self.table(items, now: now).rendered(style)
            return limits.isEmpty ? guards : "\(guards)\n\(Self.table(limits, now: now).rendered(style))"
        }
        next(isEmpty: items.isEmpty && limits.isEmpty, output)
    }

    private func next(isEmpty: Bool, _ output: Output) {
        guard isEmpty else { return output.next("network policy matrix", afterReading: true) }
        output.next("network policy create NAME --to APP --from APP")
    }

    private static func table(_ items: [NetworkPolicyView], now: Timestamp) -> Table {
        Table(
            ["NAME", .namespace(items.map(\.namespace)), "GUARDS", "SERVICES", "LETS IN", "AGE"], of: items
        ) { policy in
            [
                Cell(policy.name), Cell(policy.namespace), Cell(policy.to),
                Cell("\(policy.services)", policy.services == 0 ? .bad : .plain),
                Cell((policy.exception == nil ? "" : "also ") + policy.from.joined(separator: ", ")),
                .age(policy.createdAt, now: now),
            ]
        }
    }

    private static func table(_ items: [EgressPolicyView], now: Timestamp) -> Table {
        Table(["NAME", .namespace(items.map(\.namespace)), "LIMITS", "SERVICES", "TO", "AGE"], of: items) { policy in
            [
                Cell(policy.name), Cell(policy.namespace), Cell(policy.from),
                Cell("\(policy.services)", policy.services == 0 ? .bad : .plain),
                .list(policy.to), .age(policy.createdAt, now: now),
            ]
        }
    }
}
