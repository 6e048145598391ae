// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Console

struct AlertRuleEnable: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "enable", abstract: "Enable an alert rule.",
        discussion: "Example:\n  hivemind alert rule enable disk_filling")

    @OptionGroup var rules: AlertRulesArgument
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws { try await rules.set(enabled: true, global) }
}
