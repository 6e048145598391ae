// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model
internal import Raft

// Jobs, from the queue to their end.
extension Applier {
    /// Ended ones, of one name and of all.
    static let jobsKeptByName = 20
    static let jobsKept = 2_000
    /// More of one name are there for a while: whoever began hundreds asks for each how it ended.
    static let newJobsKeptByName = 1_000
    static let newJobsMilliseconds: Int64 = 3_600_000

    func jobRow(_ key: ObjectKey) throws -> JobRow? { try StateView(db: db).job(key) }

    private func unknownJob(_ key: ObjectKey) -> Problem {
        Problem(
            .notFound, "no job `\(key)`",
            hint: "run `hivemind job ls\(key.namespaceFlag)` to list the jobs")
    }

    /// Why an app cannot be changed by itself, or nil.
    func refusal(ofChanging key: ObjectKey) throws -> Problem? {
        guard let job = try jobRow(key) else { return nil }
        return Problem(
            .conflict,
            "`\(key)` is a run of job `\(job.name)`, not an app",
            advice: "\(FixAction(.jobCancel, key)), \(FixAction(.jobRetry, key))")
    }

    // MARK: - The queue

    func putJob(_ change: PutJob) throws -> Applied.Outcome {
        if let problem = try refusal(ofEver: change.spec, in: change.namespace) { return .refused(problem) }
        if let name = change.cron,
            let cron = try StateView(db: db).cron(ObjectKey(namespace: change.namespace, name: name))
        {
            return try runNow(change, of: cron)
        }
        return try enqueue(change, follows: nil, scheduledAt: nil)
    }

    func allowsAnotherJob(in namespace: String, waiting: Int) throws -> Bool {
        try allowsAnother(.queuedJobs, used: waiting, in: namespace, rows: "jobs WHERE state = 'queued'")
    }

    func waitingJobCount() throws -> Int {
        try db.row("SELECT count(*) AS n FROM jobs WHERE state = 'queued'")?.integer("n") ?? 0
    }

    /// - Parameters:
    ///   - follows: a job that must have ended, however.
    ///   - isLeftOut: it is there for the record only, and ended at once.
    func enqueue(
        _ change: PutJob, follows: String?, scheduledAt: Timestamp?, isLeftOut: Bool = false
    ) throws -> Applied.Outcome {
        let waiting = isLeftOut ? 0 : try waitingJobCount()
        guard try allowsAnotherJob(in: change.namespace, waiting: waiting) else {
            return .refused(
                Problem(
                    .busy, "the job queue is full (\(waiting) jobs)",
                    hint: "try again later; run `hivemind job ls\(ObjectKey.flag(namespace: change.namespace))` "
                        + "to list the queued jobs"))
        }
        let key = ObjectKey(namespace: change.namespace, name: "\(change.name)-\(index)")
        var others = follows.map { [($0, false)] } ?? []
        var followed: Set<String> = []
        for word in change.spec.after ?? [] {
            let other = ObjectKey(namespace: change.namespace, name: word)
            // By its id, else the newest of that name.
            guard
                let row = try jobRow(other)
                    ?? StateView(db: db).jobs(namespace: other.namespace, name: word, limit: 1).first
            else { return .refused(unknownJob(other)) }
            let id = row.key.name
            guard followed.insert(id).inserted else { continue }
            switch row.state {
            case .completed: break
            case .queued, .running: others.append((id, true))
            case .failed, .cancelled:
                return .refused(
                    Problem(
                        .conflict,
                        "job `\(id)` did not complete, so a job that depends on it would never start",
                        advice: "run `\(FixAction(.jobRetry, row.key))` and depend on the new job"))
            }
        }
        var spec = change.spec
        if spec.after != nil { spec.after = followed.sorted() }
        for (id, needsSuccess) in others {
            try db.run("INSERT INTO job_waits VALUES (?, ?, ?, ?)", [key.namespace, id, key.name, needsSuccess])
        }
        try db.run(
            """
            INSERT INTO jobs (namespace, id, name, state, spec, priority, waits_for, cron, scheduled_at, created_at,
                sequence, version)
            VALUES (?, ?, ?, 'queued', ?, ?, ?, ?, ?, ?, ?, ?)
            """,
            [
                key.namespace, key.name, change.name, try encodeText(spec), spec.priority, others.count,
                change.cron, scheduledAt?.milliseconds, now.milliseconds, version, version,
            ])
        note(.job, key, .created)
        touched.jobs = true
        return .done(.created)
    }

    /// Its turn has come: it becomes an app of its own, whose tasks the leader places.
    func startJob(_ change: JobChange) throws -> Applied.Outcome {
        guard let job = try jobRow(change.job), job.state == .queued,
            job.waitsFor == 0
        else { return .done(.unchanged) }
        let key = change.job
        try db.run(
            "UPDATE jobs SET state = 'running', started_at = ?, version = ? WHERE namespace = ? AND id = ?",
            [now.milliseconds, version, key.namespace, key.name])
        note(.job, key, .updated)
        touched.jobs = true
        var refusal: Problem?
        let before = events
        try db.inSavepoint {
            let put = PutApp(spec: AppSpec(key: key, services: [job.spec.service]), condition: .absent)
            if case .refused(let problem) = try putApp(put) {
                refusal = problem
                return .rollback
            }
            // What becomes of it is the job's to say.
            try db.run("DELETE FROM rollouts WHERE namespace = ? AND app = ?", [key.namespace, key.name])
            return .commit
        }
        guard let refusal else { return .done(.changed) }
        events = before
        return try endJob(
            EndJob(job: key, state: .failed, reason: Reason(.startFailed, refusal.detail, advice: refusal.advice)))
    }

    // MARK: - The end

    func endJob(_ change: EndJob) throws -> Applied.Outcome {
        guard let job = try jobRow(change.job) else {
            return .refused(unknownJob(change.job))
        }
        guard !job.state.isEnded || Planted.isActive(.endOverwritten), change.state.isEnded else {
            return .done(.unchanged)
        }
        // One after the other: jobs may follow one another in a long row.
        var ending = [(change, name: job.name)]
        var names: Set<String> = []
        // Several paths may lead to a job, and it ends only once.
        var lost: Set<String> = []
        while let (next, name) = ending.popLast() {
            try end(next)
            let followers = try settleFollowers(of: next.job, next.state, except: lost)
            lost.formUnion(followers.map { $0.0.job.name })
            ending += followers
            names.insert(name)
        }
        // They are all of one namespace.
        for name in names.sorted() { try forgetOldJobs(job.key.namespace, name) }
        try trimJobHistory()
        return .done(.changed)
    }

    /// Does nothing for an app that is no running job, nor for a time before its start: that clock is wrong.
    func recordExit(_ at: Timestamp, inJob key: ObjectKey) throws {
        try db.run(
            """
            INSERT INTO job_exits SELECT namespace, id, ?3 FROM jobs
            WHERE namespace = ?1 AND id = ?2 AND state = 'running' AND started_at <= ?3
            ON CONFLICT (namespace, job) DO UPDATE SET at = max(at, excluded.at)
            """, [key.namespace, key.name, min(at, now).milliseconds])
    }

    private func end(_ change: EndJob) throws {
        let key = change.job
        // Where a copy decided, the job ended with that, also when the leader was away then.
        var endedAt = now
        if change.exitCode != nil,
            let exit = try db.row(
                "SELECT at FROM job_exits WHERE namespace = ? AND job = ?", [key.namespace, key.name])
        {
            endedAt = exit.time("at")
        }
        try db.run("DELETE FROM job_exits WHERE namespace = ? AND job = ?", [key.namespace, key.name])
        try db.run(
            """
            UPDATE jobs SET state = ?, exit_code = ?, reason_code = ?, reason_message = ?, reason_hint = ?, ended_at = ?,
                version = ? WHERE namespace = ? AND id = ?
            """,
            [
                change.state.rawValue, change.exitCode, change.reason?.code.rawValue, change.reason?.message,
                change.reason?.hint, endedAt.milliseconds, version, key.namespace, key.name,
            ])
        try store(change.reason?.actions, in: "jobs", where: "namespace = ? AND id = ?", [key.namespace, key.name])
        try handOnTurn(of: key)
        try db.run("DELETE FROM job_waits WHERE namespace = ? AND job = ?", [key.namespace, key.name])
        note(.job, key, .updated)
        try happened(.job, key, change.state.rawValue, detail: change.reason?.message)
        touched.jobs = true
        touched.apps.insert(key)
    }

    /// Each run of a schedule waits for the one before. One that ends while it waits leaves that to the one after it.
    private func handOnTurn(of key: ObjectKey) throws {
        let rows = try db.rows(
            """
            SELECT later.job, earlier.other FROM job_waits later
            CROSS JOIN job_waits earlier ON earlier.namespace = later.namespace AND earlier.job = later.other
            WHERE later.namespace = ? AND later.other = ? AND later.needs_success = 0 AND earlier.needs_success = 0
            ORDER BY later.job, earlier.other
            """, [key.namespace, key.name])
        for row in rows {
            let (later, earlier) = (row.text("job"), row.text("other"))
            try db.run("INSERT INTO job_waits VALUES (?, ?, ?, 0)", [key.namespace, earlier, later])
            try db.run(
                "UPDATE jobs SET waits_for = waits_for + 1 WHERE namespace = ? AND id = ?", [key.namespace, later])
        }
    }

    /// What waited for it goes on.
    /// - Returns: those that will never start.
    private func settleFollowers(of key: ObjectKey, _ state: JobState, except known: Set<String>) throws -> [(
        EndJob, name: String
    )] {
        var lost: [(EndJob, name: String)] = []
        let rows = try db.rows(
            "SELECT job, needs_success FROM job_waits WHERE namespace = ? AND other = ? ORDER BY job",
            [key.namespace, key.name])
        try db.run("DELETE FROM job_waits WHERE namespace = ? AND other = ?", [key.namespace, key.name])
        for row in rows where !known.contains(row.text("job")) {
            let follower = key.sibling(row.text("job"))
            guard let job = try jobRow(follower), job.state == .queued else { continue }
            if row.flag("needs_success"), state != .completed {
                let reason = Reason(
                    .stopped,
                    "it depends on job `\(key.name)`, which did not complete")
                lost.append((EndJob(job: follower, state: .cancelled, reason: reason), name: job.name))
            } else {
                try db.run(
                    "UPDATE jobs SET waits_for = waits_for - 1, version = ? WHERE namespace = ? AND id = ?",
                    [version, follower.namespace, follower.name])
                note(.job, follower, .updated)
            }
        }
        return lost
    }

    func removeJob(_ change: JobChange) throws -> Applied.Outcome {
        guard let job = try jobRow(change.job) else {
            return .refused(unknownJob(change.job))
        }
        guard job.state.isEnded else {
            return .refused(
                Problem(
                    .conflict, "job `\(change.job)` is \(job.state.rawValue)",
                    advice: "\(FixAction(.jobCancel, change.job))"))
        }
        try remove(job.key)
        return .done(.changed)
    }

    /// With its containers, where it has come to any: those go first.
    private func remove(_ key: ObjectKey) throws {
        if try appRow(key) == nil { try forgetJob(key) } else { _ = try deleteApp(AppChange(app: key)) }
        touched.apps.insert(key)
    }

    /// Its app is gone.
    func forgetJob(_ key: ObjectKey) throws {
        try db.run("DELETE FROM jobs WHERE namespace = ? AND id = ?", [key.namespace, key.name])
        guard db.changesCount > 0 else { return }
        note(.job, key, .deleted)
        touched.jobs = true
    }

    /// Each run stores its spec, and no quota rejects a scheduled run. So a tenant's large cron job keeps fewer runs.
    private func jobsKept(named name: String, in namespace: String) throws -> Int {
        let sql = "SELECT length(CAST(spec AS BLOB)) AS n FROM crons WHERE namespace = ? AND name = ?"
        guard let bytes = try db.row(sql, [namespace, name])?.integer("n"), bytes > 16 << 10,
            try StateView(db: db).hasStorageLimits(namespace)
        else { return Self.newJobsKeptByName }
        return max(3, (256 << 10) / bytes)
    }

    private func forgetOldJobs(_ namespace: String, _ name: String) throws {
        let mostByName = try jobsKept(named: name, in: namespace)
        // By their ends, as one that took long is the news. Each part reads an index and no job: thousands wait beside them.
        let old = try db.rows(
            """
            SELECT namespace, id FROM (
                SELECT namespace, id, ended_at FROM jobs WHERE namespace = ?1 AND name = ?2 AND ended_at IS NOT NULL
                ORDER BY ended_at DESC, sequence DESC LIMIT -1 OFFSET ?3)
            WHERE ended_at <= ?4
            UNION SELECT namespace, id FROM (
                SELECT namespace, id FROM jobs WHERE namespace = ?1 AND name = ?2 AND ended_at IS NOT NULL
                ORDER BY ended_at DESC, sequence DESC LIMIT -1 OFFSET ?5)
            ORDER BY namespace, id
            """,
            [namespace, name, Self.jobsKeptByName, (now + -Self.newJobsMilliseconds).milliseconds, mostByName])
        for row in old { try remove(ObjectKey(namespace: row.text("namespace"), name: row.text("id"))) }
    }

    private func trimJobHistory() throws {
        let history = SharedHistory(
            rows: "jobs WHERE ended_at IS NOT NULL", order: ("ended_at", "sequence"), columns: ["id"],
            kept: Self.jobsKept)
        try history.trim(db) { row, _ in try remove(ObjectKey(namespace: row.text("namespace"), name: row.text("id"))) }
    }
}
