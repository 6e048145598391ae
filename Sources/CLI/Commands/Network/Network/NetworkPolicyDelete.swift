// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NetworkPolicyDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete network policies.",
        discussion: """
            If an app has no other policy, the default of its namespace applies again.
            Deleting an exception blocks new connections from its callers.
            """,
        examples: "network policy rm db --yes")

    @OptionGroup var policies: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let deletion = try Deletion(of: policies.required("policy"), "network policy", global, scope)
        try deletion.confirm(yes: yes, plural: "network policies")
        try await deletion.send(NetworkPolicyAPI.delete)
        deletion.output.next("network policy matrix")
    }
}
