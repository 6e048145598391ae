// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RolloutPromote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "promote", abstract: "Promote a canary release to all replicas.",
        discussion: """
            Completes a release that was deployed to some replicas with `--canary`, or that
            is paused. Waits for the rollout and uses the same exit codes as
            `hivemind app deploy`.
            """,
        examples: "rollout promote web")

    @OptionGroup var apps: NamesArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.promote, verb: "promotion", wait)
    }
}
