// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct TopCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "top", abstract: "List the processes running in a task.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N (replica N) or a task ID. If several tasks
            match, the first ready one is used. The image does not need `ps`. Without a
            target, shows all tasks of the app in the current directory's Compose file.
            Column names are the same as for ps:
            \(ProcessColumn.allCases.map(\.rawValue).joined(separator: ", ")).
            """,
        examples: "top web", "top web.2 pid user rss args")

    @Argument(help: .taskTarget, completion: .custom(completeTargets))
    package var target: String?
    @Argument(help: ArgumentHelp("Columns to show for each process.", valueName: "column"))
    package var columns: [String] = []
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let output = try global.result(scope)
        guard let target, output.terminal.project == nil else { return try await showProject(output) }
        let chosen = try ProcessColumn.parse(columns)
        let client = global.client(scope)
        let task = try await TaskTarget.named(target).one(client, output.terminal)
        try show(try await client.call(TaskAPI.processes, task.id.raw), chosen, output)
    }

    private func show(
        _ answer: Answer<ItemList<TaskProcess>>, _ chosen: [ProcessColumn]?, _ output: Output
    ) throws {
        try output.show(json: answer.body, names: answer.value.items.map { "\($0.pid)" }) { style in
            let shown = chosen ?? (style.isWide ? ProcessColumn.allCases : ProcessColumn.usual)
            let now = output.terminal.now()
            return Table(shown.map(\.column), answer.value.items.map { process in shown.map { $0.cell(process, now) } })
                .rendered(style)
        }
    }

    // MARK: - Of a project

    /// What `-o json` shows of several tasks.
    private struct Report: Codable, Sendable {
        struct Item: Codable, Sendable {
            var task: TaskID
            var app: String
            var service: String
            var replica: Int?
            var processes: [TaskProcess]
        }
        var items: [Item] = []
    }

    /// As `docker compose top`: of all tasks, or those of the services that are named.
    private func showProject(_ output: Output) async throws {
        let terminal = output.terminal
        let (names, columns) = words(terminal)
        let chosen = try ProcessColumn.parse(columns)
        let client = global.client(scope)
        var tasks: [TaskView] = []
        var meant = try LocalProject.meant(names, terminal)
        if meant.isEmpty { meant = [try appHere(terminal)] }
        for name in meant {
            let running = try await TaskTarget(name).tasks(client).filter { $0.pid != nil }
            tasks += running.filter { task in !tasks.contains { $0.id == task.id } }
        }
        var report = Report()
        var last: Answer<ItemList<TaskProcess>>?
        for task in tasks {
            let answer: Answer<ItemList<TaskProcess>>
            do { answer = try await client.call(TaskAPI.processes, task.id.raw) } catch let error as CLIError
                where tasks.count > 1 && [.notFound, .conflict].contains(error.exit)
            {
                // It has ended meanwhile, and the others go on.
                continue
            }
            last = answer
            report.items.append(
                Report.Item(
                    task: task.id, app: task.app, service: task.service, replica: task.replica,
                    processes: answer.value.items))
        }
        guard let last else {
            throw CLIError(
                .conflict, "the target has no running container", hint: "run `hivemind ps --all` to list the tasks")
        }
        guard report.items.count > 1 else { return try show(last, chosen, output) }
        let items = report.items
        let pids = items.flatMap(\.processes).map { "\($0.pid)" }
        try output.show(encoding: report, names: pids) { style in
            Self.table(items, chosen, style, now: terminal.now()).rendered(style)
        }
    }

    private static func table(
        _ items: [Report.Item], _ chosen: [ProcessColumn]?, _ style: Style, now: Timestamp
    ) -> Table {
        let shown = chosen ?? (style.isWide ? ProcessColumn.allCases : ProcessColumn.usual)
        var table = Table(["TASK"])
        table.columns += shown.map(\.column)
        for item in items {
            let name = AppLogLine.name(app: item.app, service: item.service, replica: item.replica, task: item.task)
            for process in item.processes {
                var cells = [Cell(name)]
                cells += shown.map { $0.cell(process, now) }
                table.rows.append(cells)
            }
        }
        return table
    }

    /// In the words of `docker compose` several services may be named, and columns behind them.
    private func words(_ terminal: Terminal) -> (services: [String], columns: [String]) {
        guard let target else { return ([], columns) }
        let known = LocalProject.services(terminal)
        var services = [target], rest: [String] = []
        for word in columns {
            let base = word.lastIndex(of: ".").map { String(word[..<$0]) } ?? word
            if known[word] != nil || known[base] != nil { services.append(word) } else { rest.append(word) }
        }
        return (services, rest)
    }

    private func appHere(_ terminal: Terminal) throws(CLIError) -> String {
        guard let app = LocalProject.app(terminal) else {
            throw .usage("no app or task specified", hint: "run `hivemind top APP`")
        }
        terminal.note("note: no app specified; using `\(app)` from the Compose file in this directory")
        return app
    }
}

/// What can be shown of a process, by the names `ps` has for it.
enum ProcessColumn: String, CaseIterable {
    case pid, cpid, ppid, user, stat, nlwp, etime, time, rss, args

    static let usual: [Self] = [.pid, .cpid, .user, .time, .rss, .args]

    /// Other names of `ps` for the same.
    private static let others: [String: Self] = [
        "uid": .user, "euser": .user, "ruser": .user, "s": .stat, "state": .stat, "threads": .nlwp, "thcount": .nlwp,
        "cputime": .time, "rssize": .rss, "rsz": .rss, "mem": .rss, "memory": .rss, "cmd": .args, "command": .args,
        "comm": .args, "elapsed": .etime, "start": .etime,
    ]

    /// - Parameter words: also several in one, with commas between them.
    /// - Returns: nil for none.
    static func parse(_ words: [String]) throws(CLIError) -> [Self]? {
        var columns: [Self] = []
        for word in words.flatMap({ $0.split(separator: ",") }).map({ $0.lowercased() }) {
            guard let column = Self(rawValue: word) ?? others[word] else {
                throw .usage(
                    "unknown column `\(word)`", hint: "use \(allCases.map(\.rawValue).joined(separator: ", "))")
            }
            columns.append(column)
        }
        return columns.nilIfEmpty
    }

    var column: Table.Column {
        switch self {
        case .pid: .right("PID")
        case .cpid: .right("INSIDE")
        case .ppid: .right("PARENT")
        case .user: "USER"
        case .stat: "STATE"
        case .nlwp: .right("THREADS")
        case .etime: .right("AGE")
        case .time: .right("CPU TIME")
        case .rss: .right("MEMORY")
        case .args: "COMMAND"
        }
    }

    func cell(_ process: TaskProcess, _ now: Timestamp) -> Cell {
        switch self {
        case .pid: Cell(process.pid)
        case .cpid: Cell(process.containerPid)
        case .ppid: Cell(process.parentPid)
        case .user: Cell(process.user)
        case .stat: Cell(process.state, process.state == "Z" ? .bad : .plain)
        case .nlwp: Cell(process.threads)
        case .etime: Cell(Format.age(process.startedAt, now: now))
        case .time: Cell(Self.time(process.cpuMilliseconds))
        case .rss: Cell(Format.bytes(process.memoryBytes))
        case .args: Cell(process.command)
        }
    }

    /// `0:04.25`, `75:10.00`: minutes, seconds and their hundredths.
    private static func time(_ milliseconds: Int64) -> String {
        func two(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
        return "\(milliseconds / 60_000):\(two(milliseconds / 1000 % 60)).\(two(milliseconds / 10 % 100))"
    }
}
