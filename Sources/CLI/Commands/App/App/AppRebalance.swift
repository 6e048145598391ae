// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AppRebalance: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rebalance", abstract: "Spread replicas evenly, such as after adding nodes.",
        discussion: """
            Moves a task only if the replica counts of two nodes, zones or --spread label
            values differ by two or more. Moves five tasks at a time, and stops each one
            only after its replacement runs. It does not move one-off tasks, tasks of
            global services, or tasks that write to a volume or reserve a device.
            """,
        examples: "app rebalance --dry-run", "app rebalance web")

    @OptionGroup var app: AppNameArgument
    @Flag(help: "Show which tasks would move and why, without moving them.") var dryRun = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (client, output) = try global.connect(scope)
        let query = [("app", app.name ?? app.nameOption)]
        let end = output.terminal.elapsed() + (try wait.deadline())
        let plan: Answer<RebalanceView> =
            dryRun
            ? try await client.call(NodeAPI.planRebalance, query: query)
            : try await client.call(NodeAPI.rebalance, query: query)
        let moves = plan.value.moves
        var left = plan.value.underWay
        var said = Int.max
        while !dryRun, !wait.isNotWaiting, left > 0 {
            if left < said {
                said = left
                output.terminal.note("\(plural(left, "task")) to move")
            }
            try await output.terminal.pause(
                .milliseconds(300), until: end, timeout: "\(plural(left, "task has", "tasks have")) not moved yet",
                hint: "the moves continue; run `hivemind why app NAME` to see what a task is waiting for")
            let now = try await client.call(NodeAPI.planRebalance, query: query)
            left = now.value.underWay
        }
        try output.show(json: plan.body, names: moves.map(\.task.raw)) { style in
            guard !moves.isEmpty else { return "nothing to move: no replica counts differ by two or more\n" }
            let table = Table(["TASK", "APP", "SERVICE", "FROM", "TO", "WHY"], of: moves) {
                [Cell($0.task.raw), Cell($0.app), Cell($0.service), Cell($0.from), Cell($0.to), Cell($0.why)]
            }
            return table.rendered(style)
        }
        if dryRun, !moves.isEmpty {
            output.next((["app rebalance", app.name ?? app.nameOption].compactMap { $0 }).joined(separator: " "))
        } else {
            output.next("ps")
        }
    }
}
