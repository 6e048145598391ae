// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Tasks whose processes are frozen, or go on.
public struct PauseTasks: Hashable, Codable, Sendable {
    public var tasks: [TaskID]
    public var paused: Bool

    public init(tasks: [TaskID], paused: Bool) {
        self.tasks = tasks
        self.paused = paused
    }
}

enum PauseTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS paused_tasks (
            task TEXT PRIMARY KEY,
            since INTEGER NOT NULL
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("paused_tasks", "task")]
}

// A row goes with its task.
extension Applier {
    /// A task that is paused gets no traffic from this entry on, whenever its node freezes it. Those that are to end, or do not
    /// run, are passed over.
    func pauseTasks(_ change: PauseTasks) throws -> Applied.Outcome {
        var outcome = Applied.Outcome.done(.unchanged)
        for id in change.tasks {
            guard let task = try taskHead(id), task.goal == .run, try isPaused(id) != change.paused else { continue }
            if change.paused {
                guard task.status.state == .running else { continue }
                try db.run("INSERT INTO paused_tasks VALUES (?, ?)", [id.raw, now.milliseconds])
                try db.run("UPDATE tasks SET ready = 0, version = ? WHERE id = ?", [version, id.raw])
            } else {
                // It is ready again when its node says so.
                try db.run("DELETE FROM paused_tasks WHERE task = ?", [id.raw])
                try db.run("UPDATE tasks SET version = ? WHERE id = ?", [version, id.raw])
            }
            note(.task, task.app.namespace, id.raw, .updated)
            touched.tasks.insert(id)
            touched.apps.insert(task.app)
            outcome = .done(.changed)
        }
        return outcome
    }

    func isPaused(_ task: TaskID) throws -> Bool {
        try db.row("SELECT 1 FROM paused_tasks WHERE task = ?", [task.raw]) != nil
    }
}
