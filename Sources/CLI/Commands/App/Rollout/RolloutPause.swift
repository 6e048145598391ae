// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RolloutPause: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "pause", abstract: "Pause a rollout.",
        discussion: """
            Updated replicas keep the new release, and the others keep the previous one.
            Replicas that are lost during the pause are replaced with the previous release.
            """,
        examples: "rollout pause web")

    @OptionGroup var apps: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.pause, verb: "pause")
    }
}
