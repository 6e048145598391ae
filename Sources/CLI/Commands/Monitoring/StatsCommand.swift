// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import FoundationEssentials
internal import Model

package struct StatsCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "stats", abstract: "Show live CPU, memory, network and disk usage.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N (replica N) or a task ID. The default is
            all tasks on all nodes. The table refreshes every second until Ctrl-C. 100% CPU
            is one core. Memory excludes reclaimable page cache. A task without a memory
            limit shows the node's memory as its limit. With -o json, each line is one JSON
            document.
            """,
        examples: "stats", "stats web db.1 --no-stream", "stats --by node")

    enum Grouping: String, CaseIterable, ExpressibleByArgument { case app, node }

    @Argument(
        help: ArgumentHelp("APP, APP/SERVICE, APP.N (replica N) or a task ID.", valueName: "target"),
        completion: .custom(completeTargets))
    var targets: [String] = []
    @Flag(name: .customLong("no-stream"), help: "Print the statistics once and exit.")
    var isOnce = false
    @Option(name: .customLong("by"), help: ArgumentHelp("Show total usage per app or per node.", valueName: "group"))
    var grouping: Grouping?
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    /// Between two tables; measuring takes most of it.
    private static let interval = Duration.seconds(1)

    package func run() async throws {
        let (client, output) = try global.connect(scope)
        let targets = try StatsTargets(LocalProject.meant(targets, output.terminal))
        let first = try await client.call(TaskAPI.stats, query: try await targets.query(client))
        if isOnce {
            let result = try UsageReport(first, grouping)
            try output.show(json: result.json, names: result.names) { result.table.rendered($0) }
            for silent in result.silent { output.note("note: \(silent)") }
            if first.value.items.isEmpty { output.note("note: no matching task is running") }
            return
        }
        let (grouping, terminal) = (grouping, output.terminal)
        // Ctrl-C is how this command is meant to end.
        _ = try await terminal.untilInterrupted {
            var screen = LiveTable(terminal: terminal)
            var answer: Answer<NodesList<TaskStatsView>>? = first
            var isTold = false
            while true {
                let begin = terminal.elapsed()
                if let answer { try UsageReport(answer, grouping).show(output, &screen) }
                do {
                    answer = try await client.call(TaskAPI.stats, query: try await targets.query(client))
                    isTold = false
                } catch let error as CLIError where error.exit == .notFound || error.mayPass {
                    // An app may be gone for good, or only between two deploys.
                    if !isTold {
                        screen.leave()
                        terminal.note("cannot refresh statistics: \(error.message); retrying")
                    }
                    (answer, isTold) = (nil, true)
                }
                let rest = Self.interval - (terminal.elapsed() - begin)
                if rest > .zero { try await terminal.sleep(rest) }
            }
        }
    }
}

/// One answer in the form that was asked for.
private struct UsageReport {
    var json: [UInt8]
    var names: [String]
    var table: Table
    var silent: [String]

    init(_ answer: Answer<NodesList<TaskStatsView>>, _ grouping: StatsCommand.Grouping?) throws {
        let list = answer.value
        silent = (list.silent ?? []).map { "cannot get statistics from node `\($0.node)`: \($0.why)" }
        guard let grouping else {
            (json, names, table) = (answer.body, list.items.map(\.task.raw), UsageText.tasks(list.items))
            return
        }
        let sums = grouping == .app ? UsageSum.byApp(list.items) : UsageSum.byNode(list.items)
        json = Array(try JSON.encode(NodesList(items: sums, index: list.index, silent: list.silent ?? [])))
        names = sums.compactMap { $0.app ?? $0.node }
        table = UsageText.sums(sums)
    }

    func show(_ output: Output, _ screen: inout LiveTable) throws {
        try output.stream(json: json, names: names) {
            var style = output.style
            style.width = output.terminal.windowSize()?.columns ?? style.width
            let lines = table.rendered(style).split(separator: "\n").map(String.init)
            screen.draw(lines + silent.map { "note: \($0)".printable })
        }
    }
}
