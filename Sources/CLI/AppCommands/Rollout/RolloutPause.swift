// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RolloutPause: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Have a release that is coming in rest where it is.",
        discussion: """
            Replicas that have it keep it, the others keep the one before. What is lost
            meanwhile, the release before makes up for.

            Example:
              hivemind rollout pause web
            """)

    @OptionGroup var apps: NamesArgument
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.pause, verb: "pause")
    }
}
