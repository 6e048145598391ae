// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Tasks go over to the present generation of their service as they run: it differs in nothing but the content of files.
public struct ReloadTasks: Hashable, Codable, Sendable {
    public var tasks: [TaskID]
    /// The one that was meant.
    public var generation: Int

    public init(tasks: [TaskID], generation: Int) {
        self.tasks = tasks
        self.generation = generation
    }
}

/// The last time a task was to get other files.
public struct TaskReload: Hashable, Sendable {
    /// Of the command.
    public var index: UInt64
    public var askedAt: Timestamp
    /// Of the task, then.
    public var restarts: Int
    public var wasReady: Bool
    /// When its node said that it has them; nil until then.
    public var doneAt: Timestamp?

    public init(index: UInt64, askedAt: Timestamp, restarts: Int, wasReady: Bool, doneAt: Timestamp? = nil) {
        self.index = index
        self.askedAt = askedAt
        self.restarts = restarts
        self.wasReady = wasReady
        self.doneAt = doneAt
    }
}

extension TaskReload {
    /// From the last columns of `TaskRow.select`.
    init?(row: Row) {
        guard let asked = row[29] as Int64? else { return nil }
        self.init(
            index: UInt64(bitPattern: asked), askedAt: Timestamp(milliseconds: row[30]), restarts: row[31],
            wasReady: (row[32] as Int) != 0, doneAt: (row[33] as Int64?).map(Timestamp.init(milliseconds:)))
    }
}

enum ReloadTable {
    static let statements = """
        -- The last request to reload a task's secrets and configs.
        CREATE TABLE IF NOT EXISTS task_reloads (
            task TEXT PRIMARY KEY,
            asked_index INTEGER NOT NULL,
            asked_at INTEGER NOT NULL,
            restarts INTEGER NOT NULL,
            was_ready INTEGER NOT NULL,
            done_at INTEGER
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("task_reloads", "task")]
}

// A row goes with its task.
extension Applier {
    /// From this entry on a task is of that generation: its next container is made from it, and its node may have its secrets.
    /// Those that end, or whose service has changed since, are passed over.
    func reloadTasks(_ change: ReloadTasks) throws -> Applied.Outcome {
        var outcome = Applied.Outcome.done(.unchanged)
        for id in change.tasks {
            guard let task = try StateView(db: db).task(id), task.goal == .run, task.status.state < .stopping,
                let app = try appRow(task.app),
                let service = try serviceRows(task.app).first(where: { $0.name == task.service }),
                !service.removed, service.generation == change.generation, service.spec.isReload(of: task.spec)
            else { continue }
            try db.run(
                "UPDATE tasks SET generation = ?, release = ?, version = ? WHERE id = ?",
                [service.generation, app.release, version, id.raw])
            try db.run(
                "INSERT OR REPLACE INTO task_reloads VALUES (?, ?, ?, ?, ?, NULL)",
                [id.raw, version, now.milliseconds, task.status.restarts, task.status.ready])
            note(.task, task.app.namespace, id.raw, .updated)
            touched.tasks.insert(id)
            touched.apps.insert(task.app)
            outcome = .done(.changed)
        }
        return outcome
    }

    /// - Parameter asked: `TaskReload.index`; what is said of an earlier one counts for nothing.
    func recordReload(_ asked: UInt64, of task: TaskHead) throws {
        try db.run(
            "UPDATE task_reloads SET done_at = ? WHERE task = ? AND asked_index = ? AND done_at IS NULL",
            [now.milliseconds, task.id.raw, Int64(bitPattern: asked)])
        guard db.changesCount > 0 else { return }
        touched.tasks.insert(task.id)
        touched.apps.insert(task.app)
    }
}
