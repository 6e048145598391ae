// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct LogsCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "logs", abstract: "Show container logs from any node.",
        discussion: """
            Lines from several tasks are merged by time and prefixed with the task. With
            -f, output continues until Ctrl-C. With -o json, each line is a JSON document.
            """,
        examples: "logs web -f", "logs web.2 shop/db --since 10m", "logs --all --grep 'error|timeout' --tail 20",
        "logs web --previous")

    @Argument(help: .taskTarget, completion: .custom(completeTargets))
    var targets: [String] = []
    @Flag("Show the logs of all apps, or of all apps in --namespace.", short: "a")
    var all = false
    @Option("Show only this container of a pod or service of an app.", valueName: "name", short: "c")
    var container: String?
    @Flag("Follow log output.", short: "f")
    package var follow = false
    @Option("Number of lines to show from the end of each task's log, or `all`.", valueName: "lines", short: "n")
    package var tail: TailCount?
    @Option("Show logs since this time: 10m, 2h or an RFC 3339 time.", valueName: "time") package var since: String?
    @Option("Show logs before this time.", valueName: "time") package var until: String?
    @Flag("Show the logs of the previous container, from before the last restart.", short: "p")
    package var previous = false
    @Option("Show only lines that match this regular expression; prefix it with (?i) to ignore case.", valueName: "re")
    package var grep: String?
    @Flag("Show timestamps.", short: "t")
    package var timestamps = false
    /// Of `docker compose logs`.
    @Flag(help: .hidden) var noLogPrefix = false
    @Flag(help: .hidden) var noColor = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let (client, output) = try global.connect(scope)
        // In a directory with a Compose file its app is meant, elsewhere every app.
        var meant = try LocalProject.meant(targets, output.terminal)
        if meant.isEmpty, !all { meant = [LocalProject.app(output.terminal)].compactMap(\.self) }
        let isAll = all || meant.isEmpty
        let range = try range(of: meant, now: output.terminal.now())
        let chosen: [String] = try await narrowed(try await KindName.meant(meant, client), client)
        let named = try await named(chosen, isAll: isAll, client)

        var writer = TaskLogPrinter(output: output, isTimed: timestamps)
        writer.hasNoticesAmongLines = false
        writer.names = named.names
        writer.isPrefixed = !noLogPrefix && (isAll || named.names.count > 1)
        let choice: Client.Query = named.query + [("grep", grep), ("previous", previous ? "true" : nil)]
        try await writer.show(client, range: range, choice: choice, follow: follow)
    }

    /// Checks what can be wrong without a daemon.
    private func range(of targets: [String], now: Timestamp) throws -> [(String, String?)] {
        guard targets.isEmpty || !all else {
            throw CLIError.usage("--all cannot be combined with `\(targets[0])`", hint: "remove one of them")
        }
        guard !follow || (until == nil && !previous) else {
            throw CLIError.usage(
                "-f cannot be combined with \(previous ? "--previous" : "--until")", hint: "remove one of them")
        }
        return try LogQuery.range(tail: tail, since: since, until: until, grep: grep, now: now)
    }

    /// Applies `--container`. KServe's names for the container of a model server select the whole target.
    private func narrowed(_ targets: [String], _ client: Client) async throws -> [String] {
        guard let container else { return targets }
        guard !targets.isEmpty else {
            throw CLIError.usage("--container needs an app or a task", hint: "use `hivemind logs APP --container NAME`")
        }
        var narrowed: [String] = []
        for text in targets {
            let target: TaskTarget = try TaskTarget(text)
            let tasks: [TaskView] = try await target.tasks(client, all: true, isList: true)
            if let task = tasks.first(where: { ($0.containers ?? [$0.service]).contains(container) }) {
                let isID: Bool = task.app != target.app && target.app != "\(task.app)-\(task.service)"
                let replica: String = (isID ? task.replica : target.replica).map { ".\($0)" } ?? ""
                narrowed.append(isID && task.containers == nil ? text : "\(task.app)/\(container)\(replica)")
            } else if ["kserve", "kserve-container"].contains(container) {
                narrowed.append(text)
            } else {
                let names: [String] = Set(tasks.flatMap { $0.containers ?? [$0.service] }).sorted()
                throw CLIError(
                    .notFound, "`\(text)` has no container `\(container.printable)`",
                    hint: "use one of: \(names.joined(separator: ", "))")
            }
        }
        return narrowed
    }

    /// How the API is told what was named, and the names of the tasks that are there.
    private func named(_ targets: [String], isAll: Bool, _ client: Client) async throws -> (
        query: [(String, String?)], names: [String]
    ) {
        var apps: [String] = [], ids: [String] = [], tasks: [TaskView] = []
        for target in try targets.map(TaskTarget.init) {
            let found = try await present(target, client)
            tasks += found
            if case let all = Set(found.map(\.namespace)).sorted(), all.count > 1 {
                Terminal.current.note(
                    "note: these are the logs of \(all.joined(separator: " and ")); choose one with --namespace")
            }
            if let task = found.first, found.count == 1, task.app != target.text, task.id.raw.hasPrefix(target.text) {
                ids.append(task.id.raw)
            } else if let task = found.first, task.app != target.app {
                let isDatabase: Bool = target.app == "\(task.app)-\(task.service)"
                apps.append("\(task.app)/\(target.text.dropFirst(isDatabase ? task.app.count + 1 : 0))")
            } else {
                apps.append(target.text)
            }
        }
        if isAll { tasks = try await client.call(TaskAPI.list).value.items }
        let names = Set(
            tasks.map { AppLogLine.name(app: $0.app, service: $0.service, replica: $0.replica, task: $0.id) })
        func list(_ names: [String]) -> String? { names.isEmpty ? nil : names.joined(separator: ",") }
        return ([("target", list(apps)), ("task", list(ids))], names.sorted())
    }

    private func present(_ target: TaskTarget, _ client: Client) async throws -> [TaskView] {
        do {
            return try await target.tasks(client, all: previous, isList: true)
        } catch  where error.hasExit(.notFound) && !previous {
            let ended = try await target.tasks(client, all: true, isList: true)
            guard follow else { return ended }
            Terminal.current.note(
                "note: `\(target.text)` has no running task, waiting for one; for earlier logs, run: hivemind logs "
                    + "\(target.text)\(scope.flag)"
            )
            return []
        }
    }
}
