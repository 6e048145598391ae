// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// The causes of the reasons of tasks, incidents and rollouts. They are stored from feature level 7 on.
enum TaskCauseColumns {
    static let statements = """
        ALTER TABLE tasks ADD COLUMN reason_cause TEXT;
        ALTER TABLE tasks ADD COLUMN reason_subject TEXT;
        ALTER TABLE task_incidents ADD COLUMN reason_cause TEXT;
        ALTER TABLE task_incidents ADD COLUMN reason_subject TEXT;
        ALTER TABLE rollouts ADD COLUMN reason_cause TEXT;
        ALTER TABLE rollouts ADD COLUMN reason_subject TEXT;

        """
}

extension Applier {
    /// Completes a reason that was just written to a task's row.
    func recordCause(of reason: Reason?, inTask task: TaskID) throws {
        guard try StateMachine.level(db) >= .level7 else { return }
        try db.run(
            "UPDATE tasks SET reason_cause = ?, reason_subject = ? WHERE id = ?",
            [reason?.cause?.rawValue, reason?.subject, task.raw])
    }

    func recordCause(of incident: TaskIncident, inTask task: TaskID) throws {
        guard let cause = incident.reason.cause, try StateMachine.level(db) >= .level7 else { return }
        try db.run(
            "UPDATE task_incidents SET reason_cause = ?, reason_subject = ? WHERE task = ? AND at = ?",
            [cause.rawValue, incident.reason.subject, task.raw, incident.at.milliseconds])
    }
}

extension TaskStatus {
    /// Whether a task's row already has this status. A reason that was stored below feature level 7 has no cause.
    public func isRecorded(as stored: TaskStatus) -> Bool {
        var plain = self
        plain.reason = reason?.withoutCause
        return self == stored || plain == stored
    }
}
