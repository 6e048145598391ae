// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import MonitoringCommands

struct AppLogs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "logs", abstract: "Show the logs of an app's containers.",
        discussion: """
            Shows the logs from all nodes. If there are several tasks, each line is
            prefixed with its task. With -f, follows the logs until Ctrl-C. With -o json,
            each line is one JSON document.
            """,
        examples: "app logs web -f", "app logs web --tail 100 --since 10m --timestamps")

    @OptionGroup var app: AppNameArgument
    @Flag("Follow the log output.", short: "f")
    var follow = false
    @Option("Number of lines to show from the end of each task's log, or `all`.", valueName: "lines", short: "n")
    var tail: TailCount?
    @Option("Show logs since this time: 10m, 2h, or an RFC 3339 timestamp.", valueName: "when") var since: String?
    @Option("Show logs until this time: 10m, 2h, or an RFC 3339 timestamp.", valueName: "when") var until: String?
    @Flag("Show the logs of the previous container, from before the last restart.", short: "p")
    var previous = false
    @Option("Show only lines that match this regular expression; prefix it with (?i) to ignore case.", valueName: "re")
    var grep: String?
    @Option("Show only the logs of this service.", valueName: "name") var service: String?
    @Option("Show only the logs of this task (ID or ID prefix).", valueName: "id") var task: String?
    @Flag("Show timestamps.", short: "t")
    var timestamps = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try app.required()
        if until != nil || previous || grep != nil {
            // The API's path of one app knows none of these.
            let target: String = task ?? service.map { "\(name)/\($0)" } ?? name
            var logs = try await LogsCommand.asyncParse([target])
            (logs.follow, logs.tail, logs.since, logs.timestamps) = (follow, tail, since, timestamps)
            (logs.until, logs.previous, logs.grep, logs.global, logs.scope) = (until, previous, grep, global, scope)
            return try await logs.run()
        }
        let (client, output) = try global.connect(scope)
        let range = try LogQuery.range(tail: tail, since: since, until: nil, grep: nil, now: output.terminal.now())
        var writer = TaskLogPrinter(output: output, isTimed: timestamps)
        if task == nil, output.format == .table || output.format == .wide {
            let tasks = try await client.call(TaskAPI.list, query: [("app", name), ("all", "true")])
            let shown = tasks.value.items.filter { service == nil || $0.service == service }
            writer.isPrefixed = shown.count > 1
            writer.names = shown.map(\.id.raw)
        }
        let choice: [(String, String?)] = [("service", service), ("task", task)]
        try await writer.show(client, app: name, range: range, choice: choice, follow: follow)
    }
}
