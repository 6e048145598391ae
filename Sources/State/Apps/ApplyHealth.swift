// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Since when a task answers, or does not, and what went wrong with it.
extension Applier {
    static let incidentsKept = 5

    /// - Parameter isNew: it is said of another container than before, so that the time begins anew.
    func recordHealth(_ health: TaskHealth?, of task: TaskID, isNew: Bool) throws {
        guard let health else { return try forgetHealth(of: task) }
        try db.run(
            """
            INSERT INTO task_health VALUES (?, ?, ?)
            ON CONFLICT (task) DO UPDATE SET state = excluded.state, since = excluded.since
                WHERE state != excluded.state OR ?
            """, [task.raw, health.rawValue, now.milliseconds, isNew])
    }

    private func forgetHealth(of task: TaskID) throws {
        try db.run("DELETE FROM task_health WHERE task = ?", [task.raw])
    }

    /// - Returns: whether it was not known.
    func recordIncident(_ incident: TaskIncident, of task: TaskID) throws -> Bool {
        try db.run(
            """
            INSERT INTO task_incidents (task, at, exit_code, reason_code, reason_message, reason_hint)
            VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING
            """,
            [
                task.raw, incident.at.milliseconds, incident.exitCode, incident.reason.code.rawValue,
                incident.reason.message, incident.reason.hint,
            ])
        guard db.changesCount > 0 else { return false }
        try recordCause(of: incident, inTask: task)
        try db.run(
            """
            DELETE FROM task_incidents WHERE task = ?1 AND at NOT IN (
                SELECT at FROM task_incidents WHERE task = ?1 ORDER BY at DESC LIMIT ?2)
            """, [task.raw, Self.incidentsKept])
        return true
    }

    /// With the task itself.
    func forgetLife(of task: TaskID) throws {
        try forgetHealth(of: task)
        try dropFiles(of: task)
        try db.run("DELETE FROM task_incidents WHERE task = ?", [task.raw])
        try db.run("DELETE FROM task_replicas WHERE task = ?", [task.raw])
        try db.run("DELETE FROM paused_tasks WHERE task = ?", [task.raw])
        try db.run("DELETE FROM task_reloads WHERE task = ?", [task.raw])
        try db.run("DELETE FROM task_devices WHERE task = ?", [task.raw])
    }
}

public struct TaskHealthRow: Hashable, Sendable {
    public var state: TaskHealth
    public var since: Timestamp

    public init(state: TaskHealth, since: Timestamp) {
        self.state = state
        self.since = since
    }
}

extension StateView {
    /// Newest first, of one task or of all.
    public func incidents(of task: TaskID? = nil) throws -> [TaskID: [TaskIncident]] {
        let rows =
            if let task {
                try db.rows("SELECT * FROM task_incidents WHERE task = ? ORDER BY at DESC", [task.raw])
            } else {
                try db.rows("SELECT * FROM task_incidents ORDER BY task, at DESC")
            }
        return Dictionary(grouping: rows) { TaskID($0.text("task")) }.mapValues { rows in
            rows.map { row in
                TaskIncident(
                    at: row.time("at"), exitCode: row.optionalInteger("exit_code"),
                    reason: row.reason ?? Reason(.internal, ""))
            }
        }
    }

    /// Of one app's tasks, or of all. Those of nodes that have not said anything of it are not there.
    public func health(app key: ObjectKey? = nil) throws -> [TaskID: TaskHealthRow] {
        let rows =
            if let key {
                try db.rows(
                    """
                    SELECT h.* FROM tasks t JOIN task_health h ON h.task = t.id WHERE t.namespace = ? AND t.app = ?
                    ORDER BY h.task
                    """, [key.namespace, key.name])
            } else {
                try db.rows("SELECT * FROM task_health ORDER BY task")
            }
        return Dictionary(
            try rows.map { row in
                guard let state = TaskHealth(rawValue: row.text("state")) else {
                    throw CorruptRow("task_health", row.text("state"))
                }
                return (TaskID(row.text("task")), TaskHealthRow(state: state, since: row.time("since")))
            }, uniquingKeysWith: { first, _ in first })
    }
}
