// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Store

extension Tasks {
    /// Freezes the processes of a task, or lets them go on; its node does so right after.
    /// - Throws: `conflict` when it does not run.
    package func pause(_ id: TaskID, _ paused: Bool) async throws -> Written<TaskView> {
        guard let task = try await backend.state.read({ try $0.task(id) }) else {
            throw Problem(.notFound, "no task `\(id)`", hint: "run `hivemind ps --all` to list the tasks")
        }
        guard task.goal == .run, task.status.state == .running else {
            throw Problem(
                .conflict,
                "task `\(id)` of app `\(task.app.name)` is not running: its state is "
                    + "\(task.status.state.rawValue)",
                hint: "run `hivemind why task \(id)` to see the cause")
        }
        let (index, _) = try await backend.write(.pauseTasks(PauseTasks(tasks: [id], paused: paused)))
        return Written(value: try await self.task(id.raw), created: false, index: index, operation: nil)
    }
}
