// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AppPromote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "promote", abstract: "Bring a canary to all replicas.",
        discussion: """
            For a release that `--canary` brought to some replicas, or that is paused.
            Waits and ends like `hivemind app deploy`.

            Example:
              hivemind app promote web
            """)

    @OptionGroup var apps: NamesArgument
    @OptionGroup(title: "Waiting") var wait: WaitOptions
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        try await RolloutSteps(apps: apps, global: global, scope: scope).take(.promote, verb: "promotion", wait)
    }
}
