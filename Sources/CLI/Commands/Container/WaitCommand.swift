// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct WaitCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "wait", abstract: "Wait for containers to exit and print their exit codes.",
        discussion: """
            A target is APP, APP/SERVICE, APP.N (replica N) or a task ID. Prints one line
            per target. For a target with several containers, that is the first non-zero
            exit code. With a single target, this command also exits with that code. A
            container that is restarted counts as exited.
            """,
        examples: "wait import", "wait web.1 web.2")

    @Argument(help: "Apps, services, replicas or tasks to wait for.", completion: .custom(completeTargets)) var targets:
        [String]
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    /// What `-o json` shows.
    struct Result: Codable, Sendable {
        struct Item: Codable, Sendable {
            var target: String
            var exitCode: Int
            var tasks: [TaskView]
        }
        var items: [Item]
    }

    package func run() async throws {
        let terminal = Terminal.current
        let (client, output) = try global.connect(scope)
        let targets = try await KindName.meant(targets, client).map { try TaskTarget.named($0) }
        var begun: [(target: TaskTarget, tasks: [TaskView])] = []
        for target in targets { begun.append((target, try await Self.tasks(of: target, client, terminal))) }
        let waited = begun
        let items = try await terminal.wait(interrupted: "stopped waiting; nothing was changed") {
            var items: [Result.Item] = []
            for (target, tasks) in waited {
                var ended: [TaskView] = []
                for task in tasks { ended.append(try await EndWatch(task, client, terminal).end()) }
                let code = ended.lazy.map(\.endCode).first { $0 != 0 } ?? 0
                items.append(Result.Item(target: target.text, exitCode: code, tasks: ended))
                if !output.format.isForPrograms { terminal.print(String(code)) }
            }
            return items
        }
        if output.format.isForPrograms {
            try output.show(encoding: Result(items: items), names: items.map(\.target)) { _ in "" }
        }
        if items.count == 1, items[0].exitCode != 0 { throw ExitCode(Int32(truncatingIfNeeded: items[0].exitCode)) }
    }

    /// Of an app that is stopped, those that ended last; of one that was deployed a moment ago, those it is about to get.
    private static func tasks(of target: TaskTarget, _ client: Client, _ terminal: Terminal) async throws -> [TaskView]
    {
        while true {
            do { return try await target.tasks(client) } catch  where error.hasExit(.notFound) {}
            do {
                var last: [String: TaskView] = [:]
                for task in try await target.tasks(client, all: true)
                where task.createdAt >= last[task.place]?.createdAt ?? task.createdAt { last[task.place] = task }
                return last.values.sorted(on: \.place)
            } catch let error as CLIError where error.exit == .notFound {
                let app = try await client.call(AppAPI.get, target.app)
                guard app.value.status == .deploying else { throw error }
                try await terminal.sleep(.milliseconds(200))
            }
        }
    }
}

extension TaskView {
    fileprivate var place: String { "\(service).\(replica ?? 0)" }
    /// What could not start has no exit code, and did not go well.
    fileprivate var endCode: Int { exitCode ?? (state == "failed" ? 1 : 0) }
}

/// Follows one task until the container it has now has ended.
private struct EndWatch {
    let task: TaskView
    let client: Client
    let terminal: Terminal

    init(_ task: TaskView, _ client: Client, _ terminal: Terminal) {
        self.task = task
        self.client = client
        self.terminal = terminal
    }

    /// The daemon may be away for a moment: containers go on without it.
    func end() async throws -> TaskView {
        var last = task
        var pause = Duration.milliseconds(100)
        var absentSince: Duration?
        while !hasEnded(last) {
            try await terminal.sleep(pause)
            pause = min(pause * 3 / 2, .milliseconds(500))
            do {
                let answer = try await client.call(TaskAPI.get, task.id.raw)
                last = answer.value
                absentSince = nil
            } catch let error as CLIError where error.mayPass {
                let since = absentSince ?? terminal.elapsed()
                absentSince = since
                guard terminal.elapsed() - since < RolloutWatch.toleratedAbsence else { throw error }
            } catch  where error.hasExit(.notFound) {
                throw CLIError(
                    .notFound, "task `\(task.id)` of app `\(task.app)` was removed, so its exit code is not available",
                    hint: "the app was deleted; to keep exit codes, use `hivemind app stop` instead")
            }
        }
        return last
    }

    private func hasEnded(_ now: TaskView) -> Bool {
        ["stopped", "failed"].contains(now.state) || now.restarts > task.restarts
            || now.containerId != task.containerId && task.containerId != nil || now.state == "restarting"
    }
}
