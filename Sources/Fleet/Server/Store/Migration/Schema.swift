// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// The format of the hub's database. `PRAGMA user_version` counts the steps that were applied.
enum Schema {
    /// "HMFL"
    private static let applicationID = 0x484D_464C

    /// Add a step for each change. Do not edit a released step. Times are milliseconds since 1970, and blobs are JSON.
    private static let steps = [
        """
        CREATE TABLE clusters (
            id TEXT PRIMARY KEY, name TEXT NOT NULL UNIQUE, version TEXT, labels BLOB NOT NULL, state TEXT NOT NULL,
            registered_at INTEGER NOT NULL, last_seen INTEGER NOT NULL, reported_at INTEGER, summary BLOB,
            metadata BLOB);
        CREATE TABLE statuses (cluster TEXT PRIMARY KEY REFERENCES clusters ON DELETE CASCADE, body BLOB NOT NULL);
        CREATE TABLE tokens (
            id TEXT PRIMARY KEY, hash TEXT NOT NULL UNIQUE, name TEXT UNIQUE, labels BLOB NOT NULL,
            cluster TEXT UNIQUE REFERENCES clusters ON DELETE CASCADE, created_at INTEGER NOT NULL);
        CREATE TABLE rollouts (
            number INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, type TEXT NOT NULL, app TEXT NOT NULL,
            state TEXT NOT NULL, created_at INTEGER NOT NULL, ended_at INTEGER, timeout_seconds INTEGER NOT NULL,
            delay_seconds INTEGER NOT NULL, payload BLOB);
        CREATE TABLE commands (
            number INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, type TEXT NOT NULL, cluster TEXT NOT NULL,
            cluster_name TEXT NOT NULL, rollout TEXT REFERENCES rollouts (id) ON DELETE CASCADE, stage INTEGER,
            state TEXT NOT NULL, created_at INTEGER, expires_at INTEGER, offered_at INTEGER, ended_at INTEGER,
            error TEXT, payload BLOB, result BLOB);
        CREATE INDEX commands_of_cluster ON commands (cluster, state);
        CREATE INDEX commands_of_rollout ON commands (rollout, state, stage, ended_at);
        CREATE INDEX commands_by_expiry ON commands (state, expires_at);
        """,
        "ALTER TABLE clusters ADD COLUMN revoked_labels BLOB",
        "ALTER TABLE commands ADD COLUMN output TEXT; ALTER TABLE commands ADD COLUMN output_end INTEGER",
    ]

    static func migrate(_ db: Database) throws {
        let version = try Int.fetchOne(db, sql: "PRAGMA user_version") ?? 0
        let isEmpty = try Int.fetchOne(db, sql: "SELECT count(*) FROM sqlite_master") == 0 && version == 0
        guard try isEmpty || (Int.fetchOne(db, sql: "PRAGMA application_id") == applicationID && version > 0) else {
            throw Problem(.conflict, "it belongs to another program", hint: "use another --data-dir")
        }
        guard version <= steps.count else {
            throw Problem(
                .conflict, "it has format \(version), and this program reads format \(steps.count)",
                hint: "run the newer hivemind-fleet that wrote it")
        }
        try db.execute(sql: "PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = \(16 << 20)")
        guard version < steps.count else { return }
        try db.inTransaction {
            for step in steps[version...] { try db.execute(sql: step) }
            try db.execute(sql: "PRAGMA application_id = \(applicationID); PRAGMA user_version = \(steps.count)")
            return .commit
        }
    }
}
