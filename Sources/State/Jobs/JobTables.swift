// SPDX-License-Identifier: Apache-2.0

/// Jobs and schedules, and what happened and who did it.
enum JobTables {
    static let statements = """
        -- `state` is queued, running, completed, failed or cancelled. `waits_for` counts unfinished jobs. The tasks
        -- belong to a hidden app that is named like `id`.
        CREATE TABLE IF NOT EXISTS jobs (
            namespace TEXT NOT NULL,
            id TEXT NOT NULL,
            name TEXT NOT NULL,
            state TEXT NOT NULL,
            spec TEXT NOT NULL,
            priority INTEGER NOT NULL,
            waits_for INTEGER NOT NULL,
            cron TEXT,
            scheduled_at INTEGER,
            exit_code INTEGER,
            reason_code TEXT,
            reason_message TEXT,
            reason_hint TEXT,
            created_at INTEGER NOT NULL,
            started_at INTEGER,
            ended_at INTEGER,
            sequence INTEGER NOT NULL,
            version INTEGER NOT NULL,
            PRIMARY KEY (namespace, id)
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX IF NOT EXISTS jobs_by_turn ON jobs (state, waits_for, priority DESC, sequence);
        CREATE INDEX IF NOT EXISTS jobs_by_name ON jobs (namespace, name, sequence);
        CREATE INDEX IF NOT EXISTS jobs_by_age ON jobs (sequence);
        CREATE INDEX IF NOT EXISTS jobs_by_cron ON jobs (namespace, cron, sequence) WHERE cron IS NOT NULL;
        CREATE INDEX IF NOT EXISTS ended_jobs_by_name ON jobs (namespace, name, ended_at, sequence)
            WHERE ended_at IS NOT NULL;
        CREATE INDEX IF NOT EXISTS ended_jobs_by_time ON jobs (ended_at, sequence) WHERE ended_at IS NOT NULL;

        -- `job` waits for the job `other`.
        CREATE TABLE IF NOT EXISTS job_waits (
            namespace TEXT NOT NULL,
            other TEXT NOT NULL,
            job TEXT NOT NULL,
            needs_success INTEGER NOT NULL,
            PRIMARY KEY (namespace, other, job)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS job_exits (
            namespace TEXT NOT NULL,
            job TEXT NOT NULL,
            at INTEGER NOT NULL,
            PRIMARY KEY (namespace, job)
        ) STRICT, WITHOUT ROWID;

        -- `zone_rule` is a POSIX `TZ` rule. Missed runs older than `window_ms` are skipped.
        CREATE TABLE IF NOT EXISTS crons (
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            schedule TEXT NOT NULL,
            zone TEXT NOT NULL,
            zone_rule TEXT NOT NULL,
            overlap TEXT NOT NULL,
            window_ms INTEGER,
            spec TEXT NOT NULL,
            paused INTEGER NOT NULL,
            next_at INTEGER,
            last_at INTEGER,
            last_job TEXT,
            created_at INTEGER NOT NULL,
            version INTEGER NOT NULL,
            PRIMARY KEY (namespace, name)
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX IF NOT EXISTS crons_by_time ON crons (next_at) WHERE paused = 0;

        -- `actor` is NULL for automatic events, and `times` counts repeats.
        CREATE TABLE IF NOT EXISTS timeline (
            log_index INTEGER NOT NULL,
            sub INTEGER NOT NULL,
            at INTEGER NOT NULL,
            kind TEXT NOT NULL,
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            app TEXT,
            actor TEXT,
            what TEXT NOT NULL,
            detail TEXT,
            times INTEGER NOT NULL,
            PRIMARY KEY (log_index, sub)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [
        ("jobs", "namespace, id"), ("job_waits", "namespace, other, job"), ("crons", "namespace, name"),
        ("timeline", "log_index, sub"), ("job_exits", "namespace, job"),
    ]
}
