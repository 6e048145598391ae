// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct AlertRuleList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List alert rules.", example: "alert rule ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output = try global.result()
        let rules = try await global.client().call(AlertAPI.listRules, query: read.query)
        let rows: [[Cell]] = rules.value.items.map {
            [Cell($0.name), Cell($0.enabled ? "on" : "off"), Cell($0.meaning)]
        }
        try output.show(rules, name: \.name, as: Table(["RULE", "STATE", "THERE IS AN ALERT WHEN"], rows))
    }
}
