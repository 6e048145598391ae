// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// A copy of a running job, and where it is or was.
public struct JobCopy: Hashable, Sendable {
    public var job: ObjectKey
    public var task: TaskID
    public var node: NodeID
    /// See `JobSpec.progressFile`.
    public var progressFile: String?
}

extension StateView {
    /// What jobs did by these events: `running` where one started, else how it ended. All others have no entry, nor have ends that
    /// the timeline does not keep any more.
    public func jobSteps(of events: [StateEvent]) throws -> [StateEvent: JobState] {
        var steps: [StateEvent: JobState] = [:]
        for event in events where event.kind == .job {
            // An installation waits in no queue, and is gone once it is cancelled.
            let isInstallation = InstallationJob.model(of: event.name) != nil
            if isInstallation, event.change == .created { steps[event] = .running }
            guard steps[event] == nil, isInstallation || event.change != .deleted else { continue }
            // A job may have changed again since: what came of the same entry stays as it was.
            let place: StatementArguments = [Int64(bitPattern: event.index), event.namespace, event.name]
            let end = try db.row(
                """
                SELECT what FROM timeline
                WHERE log_index = ? AND kind = 'job' AND namespace = ? AND name = ? AND actor IS NULL
                """, place)
            if let end {
                steps[event] = JobState(rawValue: end.text("what"))
                continue
            }
            // Whose turn has come becomes an app.
            let start = try db.row(
                """
                SELECT 1 FROM events
                WHERE log_index = ? AND kind = 'app' AND namespace = ? AND name = ? AND change = 'created'
                """, place)
            if start != nil { steps[event] = .running }
        }
        return steps
    }

    /// Also those that have ended while others of their job go on.
    public func runningJobCopies() throws -> [JobCopy] {
        return try db.rows(
            """
            SELECT j.namespace, j.id, t.id AS task, t.node,
                CASE WHEN instr(j.spec, '"progress_file"') > 0 THEN j.spec END AS spec
            FROM jobs j JOIN tasks t ON t.namespace = j.namespace AND t.app = j.id
            WHERE j.state = 'running' ORDER BY t.sequence
            """
        ).map { row in
            let spec = try row.optionalText("spec").map { try JSON.decode(JobSpec.self, from: Data($0.utf8)) }
            return JobCopy(
                job: ObjectKey(namespace: row.text("namespace"), name: row.text("id")), task: TaskID(row.text("task")),
                node: NodeID(row.text("node")), progressFile: spec?.progressFile)
        }
    }
}
