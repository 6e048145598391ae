// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Schedules, each of whose times makes one job at most.
extension Applier {
    private func unknownCron(_ key: ObjectKey) -> Problem {
        Problem(
            .notFound, "no schedule `\(key)`",
            hint: "run `hivemind cron ls\(key.namespaceFlag)` to list the schedules")
    }

    func putCron(_ change: PutCron) throws -> Applied.Outcome {
        let key = change.cron
        if let problem = try refusal(ofEver: change.spec, in: key.namespace) { return .refused(problem) }
        let isNew = try StateView(db: db).cron(key) == nil
        let count = try db.row("SELECT count(*) AS n FROM crons")?.integer("n") ?? 0
        if isNew, try !allowsAnother(.crons, used: count, in: key.namespace, rows: "crons WHERE 1") {
            return .refused(
                Problem(
                    .conflict,
                    "limit of \(count) schedules reached",
                    hint: "delete a schedule: hivemind cron rm NAME\(key.namespaceFlag)"))
        }
        try db.run(
            """
            INSERT INTO crons VALUES (?, ?, ?, ?, ?, ?, ?, ?, 0, ?, NULL, NULL, ?, ?)
            ON CONFLICT (namespace, name) DO UPDATE SET schedule = excluded.schedule, zone = excluded.zone,
                zone_rule = excluded.zone_rule, overlap = excluded.overlap, window_ms = excluded.window_ms,
                spec = excluded.spec, next_at = excluded.next_at, version = excluded.version
            """,
            [
                key.namespace, key.name, change.schedule, change.zone, change.zoneRule, change.overlap.rawValue,
                change.windowMilliseconds, try encodeText(change.spec), change.nextAt?.milliseconds, now.milliseconds,
                version,
            ])
        note(.cron, key, isNew ? .created : .updated)
        touched.jobs = true
        return .done(isNew ? .created : .changed)
    }

    func setCron(_ change: SetCron) throws -> Applied.Outcome {
        let key = change.cron
        guard let cron = try StateView(db: db).cron(key) else { return .refused(unknownCron(key)) }
        guard cron.paused != change.paused else { return .done(.unchanged) }
        try db.run(
            "UPDATE crons SET paused = ?, next_at = ?, version = ? WHERE namespace = ? AND name = ?",
            [change.paused, change.nextAt?.milliseconds, version, key.namespace, key.name])
        note(.cron, key, .updated)
        touched.jobs = true
        return .done(.changed)
    }

    /// Its jobs stay.
    func deleteCron(_ change: CronChange) throws -> Applied.Outcome {
        let key = change.cron
        guard try StateView(db: db).cron(key) != nil else { return .refused(unknownCron(key)) }
        try db.run("DELETE FROM crons WHERE namespace = ? AND name = ?", [key.namespace, key.name])
        try releaseHostPaths(of: key)
        note(.cron, key, .deleted)
        touched.jobs = true
        return .done(.changed)
    }

    /// Declared schedules and their runs are deleted with their app, because they hold its volumes and secrets.
    func forgetDeclaredCrons(of app: ObjectKey) throws {
        guard try jobRow(app) == nil else { return }
        let view: StateView = StateView(db: db)
        for cron in try view.declaredCrons(namespace: app.namespace) where cron.spec.declaringService?.app == app.name {
            _ = try deleteCron(CronChange(cron: cron.key))
        }
        for job in try view.declaredJobs(of: app) {
            _ = try endJob(EndJob(job: job.key, state: .cancelled, reason: Reason(.stopped, "its app was deleted")))
            _ = try removeJob(JobChange(job: job.key))
        }
    }

    /// Its jobs that are not over, the newest first.
    private func openRuns(of key: ObjectKey) throws -> [Row] {
        try db.rows(
            """
            SELECT id, state FROM jobs WHERE namespace = ? AND cron = ? AND ended_at IS NULL ORDER BY sequence DESC
            """, [key.namespace, key.name])
    }

    private func replace(_ runs: [Row], of key: ObjectKey, because why: String) throws {
        for row in runs {
            _ = try endJob(
                EndJob(
                    job: key.sibling(row.text("id")), state: .cancelled,
                    reason: Reason(.replaced, why)))
        }
    }

    /// A run that somebody asks for keeps to the schedule's rule for overlaps, and is its last one from now on.
    func runNow(_ change: PutJob, of cron: CronRow) throws -> Applied.Outcome {
        let key = cron.key, open = try openRuns(of: cron.key)
        let last = open.first?.text("id")
        if let last, cron.overlap == .skip {
            let job: ObjectKey = key.sibling(last)
            return .refused(
                Problem(
                    .conflict,
                    "job `\(last)` of schedule `\(key)` has not finished, and the schedule does not "
                        + "allow overlapping runs",
                    advice: "hivemind job wait \(job.argument), or \(FixAction(.jobCancel, job))"))
        }
        // As at its times, a run follows no other jobs.
        var run = change
        run.spec.after = nil
        let outcome = try enqueue(run, follows: cron.overlap == .wait ? last : nil, scheduledAt: nil)
        guard case .done = outcome else { return outcome }
        if cron.overlap == .replace {
            try replace(
                open, of: key,
                because: "replaced by a manually started run")
        }
        try db.run(
            "UPDATE crons SET last_at = ?, last_job = ?, version = ? WHERE namespace = ? AND name = ?",
            [now.milliseconds, "\(change.name)-\(index)", version, key.namespace, key.name])
        note(.cron, key, .updated)
        return outcome
    }

    func fireCron(_ change: FireCron) throws -> Applied.Outcome {
        let key = change.cron
        guard let cron = try StateView(db: db).cron(key), !cron.paused, cron.nextAt == change.due else {
            return .done(.unchanged)
        }
        let job = "\(key.name)-\(index)"
        let open = try openRuns(of: key)
        var omission: String? = change.denial
        if change.isLate {
            omission = "the run scheduled for \(change.at) missed its start deadline"
        }
        let waiting = try waitingJobCount()
        if try !allowsAnotherJob(in: key.namespace, waiting: waiting) {
            omission = "the job queue was full at \(change.at) (\(waiting) jobs)"
        }
        if omission == nil { omission = try refusal(ofQueueingIn: key.namespace)?.detail }
        if omission == nil, let last = open.first {
            switch cron.overlap {
            case .skip:
                omission = "job `\(last.text("id"))` had not finished at \(change.at)"
            case .wait where last.text("state") == JobState.queued.rawValue:
                omission = "job `\(last.text("id"))` was still queued at \(change.at)"
            case .wait: break
            case .replace:
                try replace(
                    open, of: key, because: "replaced by the next scheduled run")
            }
        }
        // How the last one ended is not how a time that was left out did.
        try db.run(
            "UPDATE crons SET next_at = ?, last_at = ?, last_job = ?, version = ? WHERE namespace = ? AND name = ?",
            [
                change.next?.milliseconds, change.at.milliseconds, omission == nil ? job : cron.lastJob, version,
                key.namespace, key.name,
            ])
        note(.cron, key, .updated)
        touched.jobs = true

        var spec = cron.spec
        spec.after = nil
        let follows = cron.overlap == .wait && omission == nil ? open.first?.text("id") : nil
        let outcome = try enqueue(
            PutJob(namespace: key.namespace, name: key.name, spec: spec, cron: key.name), follows: follows,
            scheduledAt: change.at, isLeftOut: omission != nil)
        guard case .done = outcome else { return .done(.changed) }
        if let omission {
            _ = try endJob(
                EndJob(
                    job: key.sibling(job), state: .cancelled,
                    reason: Reason(.stopped, "skipped: \(omission)")))
        }
        return .done(.changed)
    }
}
