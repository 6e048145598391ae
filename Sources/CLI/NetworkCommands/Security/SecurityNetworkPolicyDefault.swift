// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct SecurityNetworkPolicyDefault: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "default", abstract: "Say what holds for apps of a namespace that no policy names.",
        discussion: """
            With `deny` only their own services, health checks and the nodes call them;
            published ports are closed to clients outside until a policy names their
            range. With `allow`, as it is at first, everybody does.

            With --egress it is about their own calls: with `deny` they reach the other
            services of their app, names (DNS) and their node, and nothing else.

            Examples:
              hivemind security network-policy default deny --namespace shop
              hivemind security network-policy default deny --egress --namespace shop
            """)

    @Argument(help: "allow or deny.") var rule: NetworkDefaultRequest.Default
    @Flag(help: "Say whom they may call.")
    var egress = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let output = try global.result(namespace: scope.namespace)
        let answer = try await global.client(namespace: scope.namespace).call(
            NetworkPolicyAPI.putDefault, body: NetworkDefaultRequest(default: rule, egress: egress ? true : nil))
        try output.show(json: answer.body, names: [rule.rawValue]) { _ in text }
        output.next("security network-policy matrix")
    }

    private var text: String {
        switch (rule, egress) {
        case (.deny, false): "apps that no policy names are called by their own services alone\n"
        case (.allow, false): "apps that no policy names are open to everybody\n"
        case (.deny, true): "apps that no policy names call their own services alone\n"
        case (.allow, true): "apps that no policy names call whom they like\n"
        }
    }
}
