// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NetworkPolicyDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete network policies.",
        discussion: """
            If an app has no other policy, its connections are no longer restricted, unless
            the namespace's default is `deny`.

            Example:
              hivemind network policy rm db --yes
            """, aliases: ["delete"])

    @OptionGroup var policies: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let names = try policies.required("policy")
        let (client, output) = try global.connect(scope)
        let kind = names.count == 1 ? "network policy" : "network policies"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(NetworkPolicyAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "network policy `\(name)` deleted\n" }
        }
        output.next("network policy matrix")
    }
}
