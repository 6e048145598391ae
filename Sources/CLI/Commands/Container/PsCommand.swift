// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model
internal import Parse

package struct PsCommand: WatchableVerb {
    package static let configuration = CommandConfiguration(
        commandName: "ps", abstract: "List tasks (running replicas).",
        discussion: """
            Examples:
              hivemind ps
              hivemind ps web --all -o wide
            """)

    @Argument(help: .taskTarget, completion: .custom(completeTargets))
    var targets: [String] = []
    @Option(name: .customLong("name"), help: .hidden) package var name: String?
    @Flag("Also show stopped and failed tasks.", short: "a")
    var all = false
    @Option("Filter by name, status, node, image, id or health; repeatable.", valueName: "key=value", short: "f")
    package var filter: [String] = []
    @Flag(help: .hidden) var noTrunc = false
    /// Of `docker compose ps`: names of services, and nothing else.
    @Flag(help: .hidden) var services = false
    @OptionGroup package var watch: WatchOption
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var read: ReadOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func show() async throws {
        let (client, output) = try global.connect(scope)
        let named = try LocalProject.meant(targets + [self.name].compactMap(\.self), output.terminal)
        let filter = try TaskFilter(self.filter)
        let isApp = (named.first ?? "").allSatisfy { $0.isLowercase || $0.isNumber || $0 == "-" }
        guard filter.isEmpty, named.count < 2, isApp else {
            return try await show(named, filter, client, output)
        }
        let name = named.first
        let tasks = try await client.call(
            TaskAPI.list, query: [("app", name), ("all", all ? "true" : nil)] + read.query)
        let unplaced = tasks.value.unplaced ?? []
        if let name, tasks.value.items.isEmpty, unplaced.isEmpty {
            // An app without tasks and no app at all look the same in this list.
            do {
                _ = try await client.call(
                    AppAPI.get, name, query: [("consistency", read.consistency?.rawValue ?? "local")])
            } catch  where error.hasExit(.notFound) {
                // Scripts look with `compose ps -q` whether it is up.
                let isWholeProject = targets.isEmpty && output.terminal.project != nil
                if !isWholeProject { return try await show([name], filter, client, output) }
            }
        }
        if services { return showServices(of: tasks.value.items, output) }
        try output.show(
            tasks, names: tasks.value.items.map(\.id.raw),
            as: AppText.tasks(tasks.value.items, unplaced: unplaced, now: output.terminal.now()))
        if let name, Set(tasks.value.items.map(\.release)).count > 1, !output.format.isForPrograms {
            // Two releases at once: on the way, or resting until somebody decides.
            let app = try await client.call(AppAPI.get, name)
            let outcome = RolloutOutcome(client: client, output: output, app: name, verb: "release")
            if outcome.tellRest(app.value) { return }
        }
        if name == nil { await tellStandings(of: tasks.value.items, client, output) }
        if let missing = unplaced.first { return output.next("why app \(missing.app)", afterReading: true) }
        guard let first = tasks.value.items.first else {
            return output.next(all ? "app ls" : "ps --all", afterReading: true)
        }
        let failed = tasks.value.items.filter { task in
            task.state == "failed" || task.reason.map { [.crashLoop, .exited, .outOfMemory].contains($0.code) } == true
        }
        let task = failed.max { $0.createdAt < $1.createdAt } ?? tasks.value.items.first(where: \.ready) ?? first
        // The list may span namespaces.
        let flag: String = scope.namespace == nil ? ObjectKey.flag(namespace: task.namespace) : ""
        output.next("app logs \(task.app) --task \(task.id)\(flag)", afterReading: true)
    }

    /// What `-o json` shows of several, or of a part of an app.
    private struct Chosen: Codable, Sendable { var items: [TaskView] = [] }

    private func show(_ names: [String], _ filter: TaskFilter, _ client: Client, _ output: Output) async throws {
        let isAll = all || filter.wantsEnded
        var chosen = Chosen()
        if names.isEmpty {
            chosen.items = try await client.call(TaskAPI.list, query: [("all", isAll ? "true" : nil)] + read.query)
                .value.items
        }
        for target in try names.map({ try TaskTarget($0) }) {
            let known = Set(chosen.items.map(\.id))
            chosen.items += try await tasks(of: target, all: isAll, client).filter { !known.contains($0.id) }
        }
        chosen.items = chosen.items.filter(filter.keeps)
        let shown = chosen.items
        if services { return showServices(of: shown, output) }
        try output.show(encoding: chosen, names: shown.map(\.id.raw)) {
            AppText.tasks(shown, unplaced: [], now: output.terminal.now()).rendered($0)
        }
        await tellStandings(of: shown, client, output)
    }

    /// Of apps that are listed with two releases at once.
    private func tellStandings(of tasks: [TaskView], _ client: Client, _ output: Output) async {
        guard !output.format.isForPrograms else { return }
        var releases: [String: Set<Int>] = [:]
        for task in tasks { releases["\(task.namespace)/\(task.app)", default: []].insert(task.release) }
        let mixed: Set<String> = Set(releases.filter { $0.value.count > 1 }.keys)
        guard !mixed.isEmpty else { return }
        do {
            let apps = try await client.call(AppAPI.list, query: read.query)
            let meant: [AppView] = apps.value.items.filter { mixed.contains("\($0.namespace)/\($0.name)") }
            for line in AppText.standings(meant) { output.note(line) }
        } catch {
            // The list itself is shown: this is only a note.
            output.note("cannot check for waiting releases: \(error)")
        }
    }

    /// Each once, as the Compose file here calls it.
    private func showServices(of tasks: [TaskView], _ output: Output) {
        var given: [String: String] = [:]
        for (name, own) in LocalProject.services(output.terminal) { given[own] = name }
        var names: [String] = []
        for task in tasks {
            let name = given["\(task.app)/\(task.service)"] ?? task.service
            if !names.contains(name) { names.append(name) }
        }
        for name in names.sorted() { output.terminal.print(name) }
    }

    private func tasks(of target: TaskTarget, all: Bool, _ client: Client) async throws -> [TaskView] {
        do { return try await target.tasks(client, all: all, isList: true) } catch let error as CLIError
            where error.exit == .notFound
        {
            // A service that is stopped has none, and is there all the same.
            let app = LocalProject.services(.current)[target.text] ?? target.text
            let parts = app.split(separator: "/").map(String.init)
            guard parts.count == 2 else { throw error }
            let view = try await client.call(AppAPI.get, parts[0])
            guard view.value.services.contains(where: { $0.name == parts[1] }) else { throw error }
            return []
        }
    }
}
