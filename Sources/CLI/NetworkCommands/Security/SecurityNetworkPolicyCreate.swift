// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct SecurityNetworkPolicyCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Say who may call an app, or whom it may call.",
        discussion: """
            Several policies for one app add up. Services of one app hear each other, until
            a policy names one of them with --to APP/SERVICE: then the others have to be
            named, too. With a port in --to, that one of the container, its callers reach
            no other.

            A range of addresses is for clients outside, who come by published ports:
            without one, published ports of the app are closed to them, and 0.0.0.0/0 lets
            all in. Containers are let in by their names alone.

            A policy only restricts. If the target is on Compose networks, a caller must
            also be on one of them: see --network of `job run` and `cron create`.

            With --egress it is the other way round: the app or service in --from calls
            what each --to names, and nothing else: apps, services, namespaces, ranges of
            addresses outside, each with or without a port. Both ends must agree.

            Never refused: names (DNS), health checks, and what runs on the nodes
            themselves. So clients of a domain are let in as its route says
            (`hivemind route add --allow`), and containers with `--network host` count as
            nodes. Connections that are open go on.

            Examples:
              hivemind security network-policy create db --to shop/db:5432 --from shop/api namespace:backup
              hivemind security network-policy create office --to wiki --from 192.0.2.0/24
              hivemind security network-policy create api-out --egress --from shop/api --to shop/db --to 198.51.100.0/24:443
            """)

    @OptionGroup var policy: NameArgument
    @Flag(help: "Say whom an app may call.")
    var egress = false
    @Option(
        help: ArgumentHelp(
            "What is guarded: APP[/SERVICE][:PORT[/udp]]; with --egress what may be called, repeatable.",
            valueName: "target"))
    var to: [String]
    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp(
            "Who may call: APP, APP/SERVICE, namespace:NAME or a range of addresses.", valueName: "caller"))
    var from: [String]
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let name = try policy.required("policy")
        let output = try global.result(namespace: scope.namespace)
        if egress { try await limit(name, output) } else { try await guardApp(name, output) }
        output.next("security network-policy matrix")
    }

    private func guardApp(_ name: String, _ output: Output) async throws {
        guard to.count == 1, let target = to.first else {
            throw CLIError.usage(
                "one policy guards one app, and --to names \(to.count)",
                hint: "create one for each; with --egress, --to names all that an app may call")
        }
        let answer = try await global.client(namespace: scope.namespace).call(
            NetworkPolicyAPI.put, name,
            body: NetworkPolicyRequest(to: target, from: from))
        let view = answer.value
        let blocked: [String] = view.blocked ?? []
        let admitted: [String] = view.from.filter { !blocked.contains($0) }
        try output.show(json: answer.body, names: [name]) { _ in
            admitted.isEmpty
                ? "policy `\(name)` allows no connections to `\(view.to)`\n"
                : "`\(view.to)` is called by \(admitted.joined(separator: ", ")) and nobody else, but for other policies\n"
        }
        if !blocked.isEmpty {
            output.note(
                "warning: \(EachOf.list(blocked)) cannot connect to `\(view.to)` without a network in common")
            output.note(
                "hint: add --network NAME to the caller, such as a job or a schedule; `hivemind security network-policy "
                    + "matrix` shows the networks. A network ends at its namespace")
        }
        if let lost = view.shutOut {
            let more: String = lost.count > 10 ? " and \(lost.count - 10) more" : ""
            output.note(
                "warning: \(EachOf.list(Array(lost.prefix(10))))\(more) can no longer connect to `\(view.to)`")
            output.note(
                "hint: allow them in another policy, or undo this one: hivemind security network-policy delete \(name)")
        }
        if view.services == 0 { output.note("note: there is no `\(view.to)` yet; it is guarded from its first moment") }
        note(view.absent, of: view.from.count, "this policy lets nobody in", output)
    }

    private func limit(_ name: String, _ output: Output) async throws {
        guard from.count == 1, let caller = from.first else {
            throw CLIError.usage(
                "one policy limits the calls of one app, and --from names \(from.count)", hint: "create one for each")
        }
        let answer = try await global.client(namespace: scope.namespace).call(
            NetworkPolicyAPI.putEgress, name,
            body: EgressPolicyRequest(from: caller, to: to))
        let view = answer.value
        try output.show(json: answer.body, names: [name]) { _ in
            "`\(view.from)` calls \(view.to.joined(separator: ", ")) and nobody else, but for other policies\n"
        }
        if view.services == 0 {
            output.note("note: there is no `\(view.from)` yet; its calls are limited from its first moment")
        }
        note(view.absent, of: view.to.count, "it calls nobody", output)
    }

    private func note(_ absent: [String]?, of count: Int, _ outcome: String, _ output: Output) {
        guard let absent, !absent.isEmpty else { return }
        output.note("note: there is no \(EachOf.list(absent)) yet" + (absent.count == count ? ": \(outcome)" : ""))
        output.note("hint: if a name is misspelt, delete the policy and create it again")
    }
}
