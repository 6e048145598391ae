// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
internal import Model

/// Freezes containers or lets them go on, and waits until that is so.
package struct TaskPause: Sendable {
    let isPausing: Bool
    let waits: Bool

    package init(isPausing: Bool, waits: Bool) {
        self.isPausing = isPausing
        self.waits = waits
    }

    private static let interval = Duration.milliseconds(50)
    private static let limit = Duration.seconds(20)

    package func run(_ targets: [String], _ client: Client, _ output: Output) async throws {
        var tasks: [TaskView] = []
        // All are looked up before the first is touched.
        for target in try targets.map({ try TaskTarget.named($0) }) {
            let found = Self.meant(try await target.tasks(client), isPausing: isPausing)
            // `ps -q` also names what has done its work.
            guard !found.isEmpty || targets.count > 1 else { throw idle(target.text) }
            if found.isEmpty { output.note("note: \(idle(target.text).message)") }
            tasks += found.filter { task in !tasks.contains { $0.id == task.id } }
        }
        guard !tasks.isEmpty else { throw idle(targets.joined(separator: "`, `")) }
        for index in tasks.indices {
            let answer = try await client.call(isPausing ? TaskAPI.pause : TaskAPI.unpause, tasks[index].id.raw)
            tasks[index] = answer.value
        }
        if waits {
            for index in tasks.indices { tasks[index] = try await finished(tasks[index], client, output.terminal) }
        }
        try output.show(encoding: tasks, names: tasks.map(\.id.raw)) { _ in
            tasks.map { task in
                let whom = AppLogLine.name(app: task.app, service: task.service, replica: task.replica, task: task.id)
                return "\(whom) \(isPausing ? waits ? "is paused" : "is being paused" : "is resumed")\n"
            }.joined()
        }
    }

    private func idle(_ targets: String) -> CLIError {
        CLIError(
            .conflict, "no container of `\(targets)` \(isPausing ? "is running" : "is paused")",
            hint: "run `hivemind ps --all` to list the tasks")
    }

    /// Those of a target that the verb is about.
    package static func meant(_ tasks: [TaskView], isPausing: Bool) -> [TaskView] {
        tasks.filter { task in
            let isPaused = task.state == "paused" || task.state == "pausing"
            return isPausing ? task.pid != nil && (isPaused || task.state == "running") : isPaused
        }
    }

    private func finished(_ task: TaskView, _ client: Client, _ terminal: Terminal) async throws -> TaskView {
        let end = terminal.elapsed() + Self.limit
        while true {
            let now = try await client.call(TaskAPI.get, task.id.raw, query: [("consistency", "local")])
            if now.value.state == (isPausing ? "paused" : "running") { return now.value }
            guard now.value.state == (isPausing ? "pausing" : "paused") || now.value.state == "running" else {
                throw CLIError(
                    .conflict, "task `\(task.id)` of app `\(task.app)` is now \(now.value.state)",
                    hint: "run `hivemind why task \(task.id)` to see why")
            }
            let reason = now.value.reason.map { ": \($0.message.printable)" } ?? ""
            try await terminal.pause(
                Self.interval, until: end,
                timeout: "task `\(task.id)` of app `\(task.app)` is not \(isPausing ? "paused" : "running") "
                    + "yet\(reason)",
                hint: "the node keeps trying; run `hivemind ps` to check")
        }
    }
}
