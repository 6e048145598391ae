// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    /// Completes a reason that was just written to a task's row.
    func recordCause(of reason: Reason?, inTask task: TaskID) throws {
        try db.run(
            "UPDATE tasks SET reason_cause = ?, reason_subject = ? WHERE id = ?",
            [reason?.cause?.rawValue, reason?.subject, task.raw])
        try store(reason?.actions, in: "tasks", where: "id = ?", [task.raw])
    }

    func recordCause(of incident: TaskIncident, inTask task: TaskID) throws {
        let place: StatementArguments = [task.raw, incident.at.milliseconds]
        try store(incident.reason.actions, in: "task_incidents", where: "task = ? AND at = ?", place)
        guard let cause = incident.reason.cause else { return }
        try db.run(
            "UPDATE task_incidents SET reason_cause = ?, reason_subject = ? WHERE task = ? AND at = ?",
            [cause.rawValue, incident.reason.subject] + place)
    }
}

extension TaskStatus {
    /// Whether a task's row already has this status. It may not keep actions yet, and old rows have no cause.
    public func isRecorded(as stored: TaskStatus) -> Bool {
        var status: TaskStatus = self
        status.reason?.actions = stored.reason?.actions
        if status == stored { return true }
        status.reason = reason?.plain
        return status == stored
    }
}
