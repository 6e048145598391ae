// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// What is run once its time or its turn comes. No app has its volumes, image and files until then, and it needs them all.
public struct ComingJob: Hashable, Sendable {
    /// Of the schedule, or of the job that waits.
    public var key: ObjectKey
    public var isSchedule: Bool
    public var spec: ServiceSpec

    /// As messages call it.
    public var text: String { "\(isSchedule ? "schedule" : "job") `\(key.name)`" }

    /// What to do before something can be taken from it.
    public var advice: Hint {
        isSchedule
            ? "change that schedule first, or delete it: hivemind cron rm \(key.argument)"
            : "wait for the job to finish, or cancel it: \(FixAction(.jobCancel, key))"
    }
}

extension StateView {
    /// Of schedules, also those that are paused, and of jobs that wait.
    /// - Parameter name: leaves out most of those that have no volume, secret or config of this name, so that thousands need not
    ///   be decoded. What is left may still have none: look at its spec.
    public func comingJobs(namespace: String? = nil, naming name: String? = nil) throws -> [ComingJob] {
        try comingJobs(namespace: namespace, having: name.map { ("\"\($0)\"", ReplicaVolumes.placeholder) })
    }

    /// - Parameter words: only those that have one of both in the text of their spec; nil for all.
    func comingJobs(namespace: String? = nil, having words: (String, String)?) throws -> [ComingJob] {
        return try db.rows(
            """
            SELECT 1 AS is_schedule, namespace, name, 0 AS sequence, spec FROM crons
            WHERE \(equalsUnlessNull("namespace")) AND (?2 IS NULL OR instr(spec, ?2) > 0 OR instr(spec, ?3) > 0)
            UNION ALL SELECT 0, namespace, id, sequence, spec FROM jobs
            WHERE state = 'queued' AND namespace = coalesce(?1, namespace)
                AND (?2 IS NULL OR instr(spec, ?2) > 0 OR instr(spec, ?3) > 0)
            ORDER BY is_schedule DESC, sequence, namespace, name
            """, [namespace, words?.0, words?.1]
        ).map { row in
            ComingJob(
                key: ObjectKey(namespace: row.text("namespace"), name: row.text("name")),
                isSchedule: row.flag("is_schedule"),
                spec: try JSON.decode(JobSpec.self, from: Data(row.text("spec").utf8)).service)
        }
    }
}
