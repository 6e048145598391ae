// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AlertRuleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rule", abstract: "List, enable or disable alert rules.",
        subcommands: [AlertRuleList.self, AlertRuleEnable.self, AlertRuleDisable.self])
}

/// The rules a verb is about, one or more.
struct AlertRulesArgument: ParsableArguments {
    @Argument(
        help: "One or more rule names, as shown by `hivemind alert rule ls`.",
        completion: .list(AlertRule.allCases.map(\.rawValue)))
    var names: [String]

    func set(enabled: Bool, _ global: GlobalOptions) async throws {
        let output = try global.result()
        let client = global.client()
        try await EachOf.run(names) { name in
            let request = AlertRuleRequest(enabled: enabled)
            let rule = try await client.call(AlertAPI.putRule, name, body: request)
            try output.show(json: rule.body, names: [name]) { _ in
                enabled ? "alert rule `\(name)` enabled\n" : "alert rule `\(name)` disabled\n"
            }
        }
        output.next("alert rule ls")
    }
}
