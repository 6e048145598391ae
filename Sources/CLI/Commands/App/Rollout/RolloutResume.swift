// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RolloutResume: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "resume", abstract: "Resume a paused rollout.",
        discussion: """
            Failed tasks are retried. A canary release remains a canary. Waits for the
            rollout and uses the same exit codes as `hivemind app deploy`.
            """,
        examples: "rollout resume web")

    @OptionGroup var apps: NamesArgument
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.resume, verb: "release", wait)
    }
}
