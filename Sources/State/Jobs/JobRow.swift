// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

public struct JobRow: Hashable, Sendable {
    /// Namespace and id; the app its tasks belong to has the same.
    public var key: ObjectKey
    public var name: String
    public var state: JobState
    public var spec: JobSpec
    /// Other jobs that have yet to end.
    public var waitsFor: Int
    public var cron: String?
    public var scheduledAt: Timestamp?
    public var exitCode: Int?
    public var reason: Reason?
    public var createdAt: Timestamp
    public var startedAt: Timestamp?
    public var endedAt: Timestamp?
    public var version: UInt64

    public init(
        key: ObjectKey, name: String, state: JobState, spec: JobSpec, waitsFor: Int = 0, cron: String? = nil,
        scheduledAt: Timestamp? = nil, exitCode: Int? = nil, reason: Reason? = nil, createdAt: Timestamp,
        startedAt: Timestamp? = nil, endedAt: Timestamp? = nil, version: UInt64 = 0
    ) {
        self.key = key
        self.name = name
        self.state = state
        self.spec = spec
        self.waitsFor = waitsFor
        self.cron = cron
        self.scheduledAt = scheduledAt
        self.exitCode = exitCode
        self.reason = reason
        self.createdAt = createdAt
        self.startedAt = startedAt
        self.endedAt = endedAt
        self.version = version
    }

    init(row: Row) throws {
        try self.init(row: row, spec: try JSON.decode(JobSpec.self, from: Data(row.text("spec").utf8)))
    }

    /// Runs with an equal spec share it in memory.
    fileprivate static func all(_ db: Database, _ sql: String, _ arguments: StatementArguments) throws -> [JobRow] {
        let rows = try RowCursor(db, sql, arguments)
        var jobs: [JobRow] = []
        var specs: [[UInt8]: JobSpec] = [:]
        while let row = try rows.next() {
            let text = Array(row.text("spec").utf8)
            let spec = try specs[text] ?? JSON.decode(JobSpec.self, from: Data(text))
            specs[text] = spec
            jobs.append(try JobRow(row: row, spec: spec))
        }
        return jobs
    }

    private init(row: Row, spec: JobSpec) throws {
        guard let state = JobState(rawValue: row.text("state")) else { throw CorruptRow("jobs", row.text("id")) }
        self.init(
            key: ObjectKey(namespace: row.text("namespace"), name: row.text("id")), name: row.text("name"),
            state: state, spec: spec, waitsFor: row.integer("waits_for"), cron: row.optionalText("cron"),
            scheduledAt: row.optionalTime("scheduled_at"), exitCode: row.optionalInteger("exit_code"),
            reason: row.reason, createdAt: row.time("created_at"), startedAt: row.optionalTime("started_at"),
            endedAt: row.optionalTime("ended_at"), version: row.index("version"))
    }
}

public struct CronRow: Hashable, Sendable {
    public var key: ObjectKey
    public var schedule: String
    public var zone: String
    public var zoneRule: String
    public var overlap: JobOverlap
    public var windowMilliseconds: Int64?
    public var spec: JobSpec
    public var paused: Bool
    /// The time it waits for; nil when none comes.
    public var nextAt: Timestamp?
    public var lastAt: Timestamp?
    /// Id of its newest job that was not left out, whether a time made it or somebody asked.
    public var lastJob: String?
    public var createdAt: Timestamp
    public var version: UInt64

    init(row: Row) throws {
        guard let overlap = JobOverlap(rawValue: row.text("overlap")) else {
            throw CorruptRow("crons", row.text("name"))
        }
        key = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
        schedule = row.text("schedule")
        zone = row.text("zone")
        zoneRule = row.text("zone_rule")
        self.overlap = overlap
        windowMilliseconds = row["window_ms"]
        spec = try JSON.decode(JobSpec.self, from: Data(row.text("spec").utf8))
        paused = row.flag("paused")
        nextAt = row.optionalTime("next_at")
        lastAt = row.optionalTime("last_at")
        lastJob = row.optionalText("last_job")
        createdAt = row.time("created_at")
        version = row.index("version")
    }
}

/// A schedule with the time it waits for, without what it runs: the leader looks at these with every job that changes.
public struct DueCron: Hashable, Sendable {
    public var key: ObjectKey
    public var schedule: String
    public var zoneRule: String
    public var windowMilliseconds: Int64?
    public var nextAt: Timestamp

    init(row: Row) {
        key = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
        schedule = row.text("schedule")
        zoneRule = row.text("zone_rule")
        windowMilliseconds = row["window_ms"]
        nextAt = row.time("next_at")
    }
}

extension StateView {
    /// Newest first.
    /// - Parameters:
    ///   - name: of the job or its schedule; nil for all.
    ///   - state: nil for any.
    public func jobs(
        namespace: String? = nil, name: String? = nil, state: JobState? = nil, limit: Int = 20_000
    ) throws -> [JobRow] {
        if let namespace, let name, state == nil {
            return try jobs(namespace: namespace, name: name, limit: limit)
        }
        return try JobRow.all(
            db,
            """
            SELECT * FROM jobs WHERE namespace = coalesce(?1, namespace) AND (?2 IS NULL OR name = ?2 OR cron = ?2)
                AND state = coalesce(?3, state)
            ORDER BY sequence DESC LIMIT ?4
            """, [namespace, name, state?.rawValue, limit])
    }

    /// By its indexes: people name a job while thousands wait.
    private func jobs(namespace: String, name: String, limit: Int) throws -> [JobRow] {
        try JobRow.all(
            db,
            """
            SELECT * FROM jobs WHERE namespace = ?1 AND id IN (
                SELECT id FROM (
                    SELECT id FROM jobs WHERE namespace = ?1 AND name = ?2 ORDER BY sequence DESC LIMIT ?3)
                UNION SELECT id FROM (
                    SELECT id FROM jobs WHERE namespace = ?1 AND cron = ?2 ORDER BY sequence DESC LIMIT ?3))
            ORDER BY sequence DESC LIMIT ?3
            """, [namespace, name, limit])
    }

    public func job(_ key: ObjectKey) throws -> JobRow? {
        return try db.row("SELECT * FROM jobs WHERE namespace = ? AND id = ?", [key.namespace, key.name])
            .map(JobRow.init)
    }

    /// The one that a request made, while its id is remembered.
    public func job(madeBy request: String) throws -> (job: JobRow, index: UInt64)? {
        return try db.row(
            """
            SELECT j.*, r.applied_index AS made_at FROM requests r JOIN jobs j ON j.sequence = r.applied_index
            WHERE r.id = ?
            """, [request]
        ).map { (try JobRow(row: $0), $0.index("made_at")) }
    }

    /// Ids of all that have not been forgotten: their apps are not listed with the others.
    public func jobKeys(namespace: String? = nil) throws -> Set<ObjectKey> {
        return Set(
            try db.rows("SELECT namespace, id FROM jobs WHERE \(equalsUnlessNull("namespace"))", [namespace])
                .map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("id")) })
    }

    public func namespaces(runningJobsAtLeast count: Int) throws -> Set<String> {
        let sql = "SELECT namespace FROM jobs WHERE state = 'running' GROUP BY namespace HAVING count(*) >= ?"
        return Set(try db.rows(sql, [count]).map { $0.text("namespace") })
    }

    public func runningJobCount() throws -> Int {
        return try db.row("SELECT count(*) AS n FROM jobs WHERE state = 'running'")?.integer("n") ?? 0
    }

    /// Those of `keys` that run, by priority and age.
    public func runningJobs(among keys: Set<ObjectKey>) throws -> [ObjectKey] {
        var found: [(key: ObjectKey, priority: Int, sequence: Int)] = []
        for key in keys {
            let row = try db.row(
                "SELECT priority, sequence FROM jobs WHERE namespace = ? AND id = ? AND state = 'running'",
                [key.namespace, key.name])
            if let row { found.append((key, row.integer("priority"), row.integer("sequence"))) }
        }
        return found.sorted { ($1.priority, $0.sequence) < ($0.priority, $1.sequence) }.map { $0.key }
    }

    /// Running ones none of whose copies has a task, the highest priorities first.
    public func jobsWithoutTask() throws -> [(job: ObjectKey, priority: Int)] {
        return try db.rows(
            """
            SELECT namespace, id, priority FROM jobs WHERE state = 'running' AND waits_for = 0 AND NOT EXISTS (
                SELECT 1 FROM tasks t WHERE t.namespace = jobs.namespace AND t.app = jobs.id AND t.goal = 'run')
            ORDER BY priority DESC, sequence
            """
        ).map { (ObjectKey(namespace: $0.text("namespace"), name: $0.text("id")), $0.integer("priority")) }
    }

    /// Those that wait for nothing but their turn, in its order. Of a schedule none is among them while an earlier run is ending.
    /// - Parameter closed: namespaces of which none start now.
    public func nextJobs(limit: Int, without closed: Set<String> = []) throws -> [ObjectKey] {
        return try db.rows(
            """
            SELECT namespace, id FROM jobs j WHERE state = 'queued' AND waits_for = 0
                AND namespace NOT IN (SELECT value FROM json_each(?))
                AND (cron IS NULL OR NOT EXISTS (\(Self.endingRuns(namespace: "j.namespace", cron: "j.cron"))))
            ORDER BY priority DESC, sequence LIMIT ?
            """, [try encodeText(closed.sorted()), limit]
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("id")) }
    }

    /// A part of all that wait for their turn, in its order.
    /// - Parameter passed: so many in front are left out.
    public func queuedJobs(after passed: Int, limit: Int) throws -> [ObjectKey] {
        return try db.rows(
            """
            SELECT namespace, id FROM jobs WHERE state = 'queued' AND waits_for = 0
            ORDER BY priority DESC, sequence LIMIT ? OFFSET ?
            """, [limit, passed]
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("id")) }
    }

    /// The run of a schedule that has ended while its processes have yet to: the next one waits for them.
    public func endingRun(of schedule: ObjectKey) throws -> String? {
        return try db.row(
            Self.endingRuns(namespace: "?", cron: "?") + " ORDER BY o.sequence LIMIT 1",
            [schedule.namespace, schedule.name])?.text("id")
    }

    /// What a node that is down runs of them ends when it comes back, and is waited for by nobody.
    private static func endingRuns(namespace: String, cron: String) -> String {
        """
        SELECT o.id FROM jobs o INDEXED BY jobs_by_cron WHERE o.namespace = \(namespace) AND o.cron = \(cron)
            AND o.ended_at IS NOT NULL AND o.started_at IS NOT NULL AND EXISTS (
                SELECT 1 FROM tasks t JOIN nodes n ON n.id = t.node
                WHERE t.namespace = o.namespace AND t.app = o.id AND t.state NOT IN ('stopped', 'failed')
                    AND NOT (t.goal = 'run' AND t.state = 'stopping') AND n.liveness != 'down')
        """
    }

    /// How many start before one that waits for its turn.
    public func jobsAhead(of key: ObjectKey) throws -> Int {
        return try db.row(
            """
            SELECT count(*) AS n FROM jobs o JOIN jobs j ON j.namespace = ? AND j.id = ?
            WHERE o.state = 'queued' AND o.waits_for = 0 AND (-o.priority, o.sequence) < (-j.priority, j.sequence)
            """, [key.namespace, key.name])?.integer("n") ?? 0
    }

    /// The first of those, in their order.
    /// - Returns: with their priorities.
    public func jobs(before key: ObjectKey, limit: Int) throws -> [(job: ObjectKey, priority: Int)] {
        return try db.rows(
            """
            SELECT o.namespace, o.id, o.priority FROM jobs o JOIN jobs j ON j.namespace = ? AND j.id = ?
            WHERE o.state = 'queued' AND o.waits_for = 0 AND (-o.priority, o.sequence) < (-j.priority, j.sequence)
            ORDER BY o.priority DESC, o.sequence LIMIT ?
            """, [key.namespace, key.name, limit]
        ).map { (ObjectKey(namespace: $0.text("namespace"), name: $0.text("id")), $0.integer("priority")) }
    }

    /// Jobs that have yet to end before this one may start.
    public func jobsFollowed(by key: ObjectKey) throws -> [ObjectKey] {
        return try db.rows(
            "SELECT other FROM job_waits WHERE namespace = ? AND job = ? ORDER BY other", [key.namespace, key.name]
        ).map { key.sibling($0.text("other")) }
    }

    public func crons(namespace: String? = nil) throws -> [CronRow] {
        return try db.rows(
            "SELECT * FROM crons WHERE \(equalsUnlessNull("namespace")) ORDER BY namespace, name", [namespace]
        ).map(CronRow.init)
    }

    /// Each schedule, with the ID of its last job if that failed. It decodes no spec.
    public func cronResults() throws -> [(key: ObjectKey, failedJob: String?)] {
        return try db.rows(
            """
            SELECT c.namespace, c.name, j.id FROM crons c
            LEFT JOIN jobs j ON j.namespace = c.namespace AND j.id = c.last_job AND j.state = 'failed'
            ORDER BY c.namespace, c.name
            """
        ).map { (ObjectKey(namespace: $0.text("namespace"), name: $0.text("name")), $0.optionalText("id")) }
    }

    public func cron(_ key: ObjectKey) throws -> CronRow? {
        return try db.row("SELECT * FROM crons WHERE namespace = ? AND name = ?", [key.namespace, key.name])
            .map(CronRow.init)
    }

    /// Of each schedule whose last job is not over while its times pass, that job, and how many times were left out for it.
    public func heldCrons() throws -> [ObjectKey: (job: String, since: Timestamp, omissions: Int)] {
        // Jobs of times that were left out are forgotten with thousands of others: that there were any says the schedule itself.
        let rows = try db.rows(
            """
            SELECT o.namespace, o.cron, o.id, o.created_at, (
                SELECT count(*) FROM jobs l WHERE l.namespace = o.namespace AND l.cron = o.cron AND l.sequence > o.sequence
                    AND l.state = 'cancelled' AND l.scheduled_at IS NOT NULL AND l.started_at IS NULL) AS omissions
            FROM crons c CROSS JOIN jobs o INDEXED BY jobs_by_cron ON o.namespace = c.namespace AND o.cron = c.name
            WHERE c.paused = 0 AND o.ended_at IS NULL
                AND c.last_at > (
                    SELECT coalesce(scheduled_at, created_at) FROM jobs WHERE namespace = c.namespace AND id = c.last_job)
            ORDER BY o.sequence
            """)
        return Dictionary(
            rows.map { row in
                (
                    ObjectKey(namespace: row.text("namespace"), name: row.text("cron")),
                    (job: row.text("id"), since: row.time("created_at"), omissions: row.integer("omissions"))
                )
            }, uniquingKeysWith: { first, _ in first })
    }

    /// The schedules that come due first, soonest first.
    public func nextCrons(limit: Int) throws -> [DueCron] {
        return try db.rows(
            """
            SELECT namespace, name, schedule, zone_rule, window_ms, next_at FROM crons
            WHERE paused = 0 AND next_at IS NOT NULL ORDER BY next_at, namespace, name LIMIT ?
            """, [limit]
        ).map(DueCron.init)
    }
}
