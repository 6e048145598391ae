// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model
internal import Parse

package struct MetricsCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "metrics", abstract: "Chart the resource usage of tasks and nodes.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N (replica N), a task ID, a domain or a node
            name. The default is all nodes. 100% CPU is one core. Each node keeps 10-second
            samples for one day and 1-minute samples for 30 days, also for deleted tasks.

            --name accepts comma-separated metric names, such as cpu_percent,processes, or
            a subset of PromQL. The error for an unknown name lists all metrics.
            """,
        examples: "metrics web", "metrics web.2 --name memory_bytes --since 7d",
        "metrics --name \"sum by (app) (hivemind_task_cpu_percent)\"")

    @Argument(
        help: "APP, APP/SERVICE, APP.N (replica N), a task ID, a domain or a node name.",
        completion: .custom(completeTargets))
    package var target: String?
    @Option("Metrics to show (default: CPU, memory, network, requests and connections).", valueName: "names")
    package var name: String?
    @Option("Show metrics since this time: 10m, 7d or an RFC 3339 time (default: 1h).", valueName: "time")
    package var since: String?
    @Flag("Include tasks that have exited.", short: "a")
    var all = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    private static let usual = [
        "cpu_percent", "memory_bytes", "memory_max_bytes", "network_received_bytes_per_second",
        "network_sent_bytes_per_second", "requests_per_second", "errors_per_second", "response_milliseconds",
        "connections_per_second", "refused_per_second",
    ]
    private static let usualOfNodes = ["cpu_percent", "memory_bytes", "memory_max_bytes", "disk_used_bytes", "tasks"]

    package func run() async throws {
        let output = try global.result(scope)
        let from = try since.map { try DurationParser.since($0, now: output.terminal.now()) }
        // A short name stands for tasks and nodes: the target says which of them are there.
        let names =
            name
            ?? (target == nil ? Self.usualOfNodes.map { "hivemind_node_\($0)" } : Self.usual).joined(separator: ",")
        let answer = try await global.client(scope).call(
            MetricsAPI.range, query: [("name", names), ("target", target), ("from", from?.description)])
        let shown = all ? answer.value : answer.value.present
        let text = MetricsText(shown)
        try output.show(answer, names: text.names, as: text.table)
        for silent in answer.value.silent ?? [] {
            output.note("note: cannot get metrics from node `\(silent.node)`: \(silent.why)")
        }
        let ended =
            Set(answer.value.series.compactMap { $0.labels["task"] }).count
            - Set(shown.series.compactMap { $0.labels["task"] }).count
        if ended > 0 {
            output.note(
                "note: \(plural(ended, "exited task is", "exited tasks are")) hidden; use --all to include "
                    + "exited tasks")
        }
        if answer.value.series.isEmpty { output.note("no metrics in this time range") }
    }
}
