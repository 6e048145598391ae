// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Console

struct AlertRuleDisable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disable", abstract: "Disable an alert rule for the whole cluster.",
        discussion: """
            The rule's active alerts are resolved without a notification. To mute a single
            alert for a limited time, use `hivemind alert silence`.

            Example:
              hivemind alert rule disable schedule_held
            """)

    @OptionGroup var rules: AlertRulesArgument
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws { try await rules.set(enabled: false, global) }
}
