// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

// The steps of an import before and after its commit.
extension Applier {
    private static let importsKept: Int = 100
    private static let attemptsMax: Int = 4

    func importState(_ change: ImportState) throws -> Applied.Outcome {
        let id: String = change.id
        if case .release(let namespaces, let runs) = change.step { return try release(id, namespaces, runs) }
        if try StateView(db: db).isImportCommitted(id) { return .done(.unchanged) }
        switch change.step {
        case .begin(let isWhole): return try beginImport(id, isWhole: isWhole)
        case .reserve(let attempt): return try continueImport(id, attempt).map { .refused($0) } ?? .done(.changed)
        case .stage(let attempt, let part, let data):
            if let problem = try continueImport(id, attempt) { return .refused(problem) }
            guard (0..<ImportState.partsMax).contains(part), data.count <= ImportState.partBytesMax else {
                return .refused(Problem(.badRequest, "the state is too large to import: the limit is 2 GiB"))
            }
            try db.run(
                "INSERT OR REPLACE INTO import_parts VALUES (?, ?, ?)", [Int64(bitPattern: attempt), part, data])
            return .done(.changed)
        case .commit(let commit):
            if let problem = try continueImport(id, commit.attempt) ?? commitImport(id, commit) {
                return .refused(problem)
            }
            try db.run("UPDATE imports SET committed = ? WHERE id = ?", [version, id])
            try db.run(
                """
                DELETE FROM imports WHERE committed IS NOT NULL AND id NOT IN (
                    SELECT id FROM imports WHERE committed IS NOT NULL ORDER BY committed DESC LIMIT ?)
                """, [Self.importsKept])
            try Self.forgetUnusedParts(db)
            return .done(.created)
        case .abandon(let attempt):
            try db.run("DELETE FROM imports WHERE id = ? AND attempt = ?", [id, Int64(bitPattern: attempt)])
            try Self.forgetUnusedParts(db)
            return .done(.changed)
        case .release: return .done(.unchanged)
        }
    }

    private func beginImport(_ id: String, isWhole: Bool) throws -> Applied.Outcome {
        if isWhole, let problem = try refusalOfWholeImport() { return .refused(problem) }
        try db.run("INSERT OR REPLACE INTO imports VALUES (?, ?, ?, NULL)", [id, version, now.milliseconds])
        try Self.forgetIdleImports(db, now: now)
        try Self.forgetUnusedParts(db)
        let open: Int = try db.row("SELECT count(*) AS n FROM imports WHERE committed IS NULL")?.integer("n") ?? 0
        guard open <= Self.attemptsMax else {
            return .refused(
                Problem(.busy, "\(Self.attemptsMax) other restores are in progress", hint: "try again in ten minutes"))
        }
        return .done(.created)
    }

    private func continueImport(_ id: String, _ attempt: UInt64) throws -> Problem? {
        try db.run(
            "UPDATE imports SET changed_at = ? WHERE id = ? AND attempt = ?",
            [now.milliseconds, id, Int64(bitPattern: attempt)])
        guard db.changesCount == 0 else { return nil }
        return Problem(.busy, "this attempt to import the state has expired or was replaced", hint: "try again")
    }

    func refusalOfWholeImport() throws -> Problem? {
        for (table, noun) in [("apps", "app"), ("volumes", "volume")] {
            guard let row = try db.row("SELECT namespace, name FROM \(table) ORDER BY namespace, name LIMIT 1") else {
                continue
            }
            let key: ObjectKey = ObjectKey(namespace: row.text("namespace"), name: row.text("name"))
            return Problem(
                .conflict, "cannot restore the whole cluster: this cluster is not empty, it has the \(noun) `\(key)`",
                hint: "restore onto new nodes, or restore one app into another namespace")
        }
        return nil
    }

    private func release(_ id: String, _ namespaces: [String]?, _ runs: [ImportState.NextRun]) throws
        -> Applied.Outcome
    {
        var released: Set<String> = []
        for row in try db.rows("SELECT namespace FROM import_holds WHERE import = ?", [id])
        where namespaces?.contains(row.text("namespace")) ?? true {
            released.insert(row.text("namespace"))
            try db.run("DELETE FROM import_holds WHERE namespace = ? AND import = ?", [row.text("namespace"), id])
        }
        for run in runs where released.contains(run.cron.namespace) {
            try db.run(
                """
                UPDATE crons SET next_at = ?, version = ?
                WHERE namespace = ? AND name = ? AND paused = 0 AND next_at IS NULL
                """, [run.at.milliseconds, version, run.cron.namespace, run.cron.name])
            if db.changesCount > 0 { note(.cron, run.cron, .updated) }
        }
        touched.jobs = true
        return .done(released.isEmpty ? .unchanged : .changed)
    }

    /// Deletes the staged rows of attempts whose node was killed.
    static func forgetIdleImports(_ db: Database, now: Timestamp) throws {
        try db.run(
            "DELETE FROM imports WHERE committed IS NULL AND changed_at < ?",
            [now.milliseconds - ImportState.idleMilliseconds])
        if db.changesCount > 0 { try forgetUnusedParts(db) }
    }

    private static func forgetUnusedParts(_ db: Database) throws {
        try db.run(
            "DELETE FROM import_parts WHERE attempt NOT IN (SELECT attempt FROM imports WHERE committed IS NULL)")
    }
}
