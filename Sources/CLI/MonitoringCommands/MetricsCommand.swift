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
        commandName: "metrics", abstract: "Show what tasks and nodes have used, with a chart.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N for its N-th replica, the id of a task, a
            domain, or the name of a node; none means all nodes. 100 % of CPU is one core.
            Each node keeps values of every 10 seconds for a day and of every minute for 30
            days, also of tasks that are gone.

            --name takes names of metrics with commas, as cpu_percent,processes, or a part
            of PromQL: with a name that is unknown the error lists all.

            Examples:
              hivemind metrics web
              hivemind metrics web.2 --name memory_bytes --since 7d
              hivemind metrics --name "sum by (app) (hivemind_task_cpu_percent)"
            """)

    @Argument(
        help: "What to show: APP, APP/SERVICE, APP.N, the id of a task, a domain or the name of a node.",
        completion: .custom(completeTargets))
    package var target: String?
    @Option(
        help: ArgumentHelp(
            "Metrics to show (default processor, memory, network, requests and connections).", valueName: "names"))
    package var name: String?
    @Option(help: ArgumentHelp("From then on: 10m, 7d, or an RFC 3339 time (default 1h).", valueName: "when"))
    package var since: String?
    @Flag(name: [.customShort("a"), .long], help: "Also tasks that have ended since.")
    var all = false
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    private static let usual = [
        "cpu_percent", "memory_bytes", "memory_max_bytes", "network_received_bytes_per_second",
        "network_sent_bytes_per_second", "requests_per_second", "errors_per_second", "response_milliseconds",
        "connections_per_second", "refused_per_second",
    ]
    private static let usualOfNodes = ["cpu_percent", "memory_bytes", "memory_max_bytes", "disk_used_bytes", "tasks"]

    package func run() async throws {
        let output = try global.result(namespace: scope.namespace)
        let from = try since.map { try DurationParser.since($0, now: output.terminal.now()) }
        // A short name stands for tasks and nodes: the target says which of them are there.
        let names =
            name
            ?? (target == nil ? Self.usualOfNodes.map { "hivemind_node_\($0)" } : Self.usual).joined(separator: ",")
        let answer = try await global.client(namespace: scope.namespace).call(
            MetricsAPI.range, query: [("name", names), ("target", target), ("from", from?.description)])
        let shown = all ? answer.value : answer.value.present
        let text = MetricsText(shown)
        try output.show(json: answer.body, names: text.names) { text.table.rendered($0) }
        for silent in answer.value.silent ?? [] {
            output.note("note: node `\(silent.node)` does not tell what was used there: \(silent.why)")
        }
        let ended =
            Set(answer.value.series.compactMap { $0.labels["task"] }).count
            - Set(shown.series.compactMap { $0.labels["task"] }).count
        if ended > 0 {
            output.note("note: \(ended) that ended since \(ended == 1 ? "is" : "are") left out; --all shows them")
        }
        if answer.value.series.isEmpty { output.note("nothing was measured then") }
    }
}
