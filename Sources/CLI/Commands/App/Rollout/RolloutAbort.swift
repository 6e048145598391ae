// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RolloutAbort: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "abort", abstract: "Abort a rollout and roll back.",
        discussion: """
            Returns all replicas to the previous release. Replicas that were not updated
            are not restarted. This also works after a blue-green switch, while the old
            tasks are kept. Once they are gone, use `hivemind app rollback`.
            """,
        examples: "rollout abort web")

    @OptionGroup var apps: NamesArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.abort, verb: "rollback", wait)
    }
}
