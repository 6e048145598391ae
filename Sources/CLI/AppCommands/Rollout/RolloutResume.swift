// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct RolloutResume: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Let a paused release go on.",
        discussion: """
            Tasks that had failed are tried again. A canary goes on as one. Waits and ends
            like `hivemind app deploy`.

            Example:
              hivemind rollout resume web
            """)

    @OptionGroup var apps: NamesArgument
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.resume, verb: "release", wait)
    }
}
