// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NetworkPolicyDefaultCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "default", abstract: "Set the default network policy of a namespace.",
        discussion: """
            The default applies to apps that have no policy. With `private`, the initial
            setting, a Compose project accepts its own networks, and other apps accept
            their namespace. With `allow`, those other apps accept all namespaces.

            With `deny`, only an app's own services, health checks and the nodes can
            connect to it. Its published ports are closed to external clients until a
            policy allows their address range.

            With --egress, the default applies to outgoing connections. With `deny`, a
            service can then reach only the other services of its app, DNS and its node.
            """,
        examples: "network policy default deny --namespace shop",
        "network policy default deny --egress --namespace shop")

    @Argument(help: "Default action: private, allow or deny.") var rule: NetworkDefaultRequest.Default
    @Flag(help: "Set the default for outgoing connections.")
    var egress = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output = try global.result(scope)
        let answer = try await global.client(scope).call(
            NetworkPolicyAPI.putDefault, body: NetworkDefaultRequest(default: rule, egress: egress ? true : nil))
        try output.show(json: answer.body, names: [rule.rawValue]) { _ in text }
        output.next("network policy matrix")
    }

    private var text: String {
        switch (rule, egress) {
        case (.deny, false): "apps without a policy now accept connections only from their own services\n"
        case (.allow, false): "apps without a policy now accept all namespaces; Compose projects stay private\n"
        case (.private, _): "apps without a policy now accept only their project or namespace\n"
        case (.deny, true): "apps without an egress policy can now connect only to their own services\n"
        case (.allow, true): "apps without an egress policy can now connect to any destination\n"
        }
    }
}
