// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Console

struct AlertRuleDisable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disable", abstract: "Watch something no more, in the whole cluster.",
        discussion: """
            What the rule has said ends, and nobody is told of that. For one alert and a
            while there is `hivemind alert silence`.

            Example:
              hivemind alert rule disable schedule_held
            """)

    @OptionGroup var rules: AlertRulesArgument
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws { try await rules.set(enabled: false, global) }
}
