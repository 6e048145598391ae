// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NetworkPolicyCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Create an ingress or egress network policy.",
        discussion: """
            A policy lists who may connect to an app. Policies for one app are additive.
            The services of an app can connect to each other, unless a policy targets one
            of them with --to APP/SERVICE; then the other services must be listed too. If
            --to includes a container port, the listed callers can reach only that port.

            An address range allows external clients to connect through published ports.
            Without a range, the app's published ports are closed to them; 0.0.0.0/0 allows
            all. Containers are matched only by name, never by address.

            Without a policy, a Compose project accepts only its own networks, and other
            apps accept only their namespace. With --exception, the target also accepts the
            listed callers, and keeps its present ones. `--to '*'` then means all apps of
            the namespace that are not Compose projects.

            A policy does not override the networks that a Compose file names. A caller
            must be on one of them, or have an exception.

            With --egress, the policy limits outgoing connections: the app or service in
            --from can connect only to the --to targets. A target is an app, a service, a
            namespace or an external address range, with an optional port. The policies at
            both ends must allow a connection.

            DNS, health checks and traffic from the nodes themselves are always allowed.
            Access through a domain is therefore controlled by its route
            (`hivemind route create --allow`), and containers with `--network host` count
            as nodes. Open connections are not interrupted.
            """,
        examples: "network policy create db --to shop/db:5432 --from shop/api namespace:backup",
        "network policy create cache --exception --to shop/cache:6379 --from blog",
        "network policy create office --to wiki --from 192.0.2.0/24",
        "network policy create api-out --egress --from shop/api --to shop/db --to 198.51.100.0/24:443")

    @OptionGroup var policy: NameArgument
    @Flag(help: "Create an egress policy, which limits an app's outgoing connections.")
    var egress = false
    @Flag(help: "Allow these callers besides the target's own project or namespace.")
    var exception: Bool = false
    @Option(
        help: ArgumentHelp(
            "Target to protect: APP[/SERVICE][:PORT[/udp]]. With --egress, an allowed destination (repeatable).",
            valueName: "target"))
    var to: [String]
    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp(
            "Allowed callers: APP, APP/SERVICE, namespace:NAME or an address range. With --egress, the app or "
                + "service to restrict.", valueName: "caller"))
    var from: [String]
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try policy.required("policy")
        let output = try global.result(scope)
        guard !egress || !exception else {
            throw CLIError.usage(
                "cannot combine --exception with --egress",
                hint: "outgoing connections are allowed by default; create the exception for their target")
        }
        if egress { try await limit(name, output) } else { try await guardApp(name, output) }
        output.next("network policy matrix")
    }

    private func guardApp(_ name: String, _ output: Output) async throws {
        guard to.count == 1, let target = to.first else {
            throw CLIError.usage(
                "a policy protects exactly one app, but --to was specified \(plural(to.count, "time"))",
                hint: "create one policy per app, or add --egress to list the destinations that an app may connect "
                    + "to")
        }
        let answer = try await global.client(scope).call(
            NetworkPolicyAPI.put, name,
            body: NetworkPolicyRequest(to: target, from: from, exception: exception ? true : nil))
        let view = answer.value
        let blocked: [String] = view.blocked ?? []
        let admitted: [String] = view.from.filter { !blocked.contains($0) }
        try output.show(json: answer.body, names: [name]) { _ in
            if exception { return "`\(view.to)` also accepts connections from \(view.from.joined(separator: ", "))\n" }
            return admitted.isEmpty
                ? "policy `\(name)` allows no connections to `\(view.to)`\n"
                : "`\(view.to)` accepts connections only from \(admitted.joined(separator: ", ")), unless other "
                    + "policies allow more\n"
        }
        if !blocked.isEmpty {
            output.note(
                "warning: \(EachOf.list(blocked)) cannot connect to `\(view.to)` without a network in common")
            output.note(
                "hint: add --network NAME to the caller, or create the same rule again with --exception and another name"
            )
        }
        if let lost = view.shutOut {
            let more: String = lost.count > 10 ? " and \(lost.count - 10) more" : ""
            output.note(
                "warning: \(EachOf.list(Array(lost.prefix(10))))\(more) can no longer connect to `\(view.to)`")
            output.note(
                "hint: allow them in another policy, or undo this one: hivemind network policy rm \(name)\(output.context)"
            )
        }
        if view.services == 0 {
            output.note("note: `\(view.to)` does not exist yet; the policy applies as soon as it is created")
        }
        note(view.absent, of: view.from.count, "this policy currently allows no callers", output)
    }

    private func limit(_ name: String, _ output: Output) async throws {
        guard from.count == 1, let caller = from.first else {
            throw CLIError.usage(
                "an egress policy restricts exactly one app, but --from has \(plural(from.count, "value"))",
                hint: "create one policy per app")
        }
        let answer = try await global.client(scope).call(
            NetworkPolicyAPI.putEgress, name,
            body: EgressPolicyRequest(from: caller, to: to))
        let view = answer.value
        try output.report(
            answer, name: name,
            "`\(view.from)` can connect only to \(view.to.joined(separator: ", ")), unless other policies allow "
                + "more")
        if view.services == 0 {
            output.note("note: `\(view.from)` does not exist yet; the policy applies as soon as it is created")
        }
        note(view.absent, of: view.to.count, "this policy currently allows no destinations", output)
    }

    private func note(_ absent: [String]?, of count: Int, _ outcome: String, _ output: Output) {
        guard let absent, !absent.isEmpty else { return }
        output.note(
            "note: \(EachOf.list(absent)) \(absent.count == 1 ? "does" : "do") not exist yet"
                + (absent.count == count ? ": \(outcome)" : ""))
        output.note("hint: if a name is misspelt, delete the policy and create it again")
    }
}
