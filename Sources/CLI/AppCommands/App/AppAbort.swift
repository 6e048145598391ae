// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AppAbort: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "abort", abstract: "Take back a release that is coming in.",
        discussion: """
            The release before runs again on all replicas; those that have it still simply
            go on. So does one that came in blue-green, as long as the old tasks are kept.
            Later `hivemind app rollback` goes back.

            Example:
              hivemind app abort web
            """)

    @OptionGroup var apps: NamesArgument
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.abort, verb: "way back", wait)
    }
}
