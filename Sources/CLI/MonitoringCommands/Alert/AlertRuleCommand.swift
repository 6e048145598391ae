// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AlertRuleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rule", abstract: "See what is watched, and say what is not to be.",
        subcommands: [AlertRuleList.self, AlertRuleEnable.self, AlertRuleDisable.self])
}

/// The rules a verb is about, one or more.
struct AlertRulesArgument: ParsableArguments {
    @Argument(
        help: "Its name, as `hivemind alert rule ls` shows it; or several.",
        completion: .list(AlertRule.allCases.map(\.rawValue)))
    var names: [String]

    func set(enabled: Bool, _ global: GlobalOptions) async throws {
        let output = try global.result()
        let client = global.client()
        try await EachOf.run(names) { name in
            let request = AlertRuleRequest(enabled: enabled)
            let rule = try await client.call(AlertAPI.putRule, name, body: request)
            try output.show(json: rule.body, names: [name]) { _ in
                enabled ? "`\(name)` is watched\n" : "`\(name)` is not watched any more\n"
            }
        }
        output.next("alert rule ls")
    }
}
