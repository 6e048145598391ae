// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AlertRuleCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rule", abstract: "List alert rules, or turn them on or off.",
        subcommands: [AlertRuleList.self, AlertRuleSet.self])
}

struct AlertRuleSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "set", abstract: "Turn alert rules on or off for the whole cluster.",
        discussion: """
            With --off, the rule's active alerts are resolved without a notification. To
            mute a single alert for a limited time, use `hivemind alert silence`.
            """,
        examples: "alert rule set schedule_held --off", "alert rule set schedule_held --on")

    enum State: EnumerableFlag {
        case on, off

        static func help(for value: State) -> ArgumentHelp? { "Turn the rules on or off." }
    }

    @Argument(
        help: "One or more rule names, as shown by `hivemind alert rule ls`.",
        completion: .list(AlertRule.allCases.map(\.rawValue)))
    var names: [String]
    @Flag var state: State = .on
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let enabled: Bool = state == .on
        let (client, output) = try global.connect()
        try await EachOf.run(names) { name in
            let request = AlertRuleRequest(enabled: enabled)
            let rule = try await client.call(AlertAPI.putRule, name, body: request)
            try output.report(
                rule, name: name, enabled ? "alert rule `\(name)` enabled" : "alert rule `\(name)` disabled")
        }
        output.next("alert rule ls")
    }
}
