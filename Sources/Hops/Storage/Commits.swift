// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import HopsFiles
public import HopsModel

/// Rows in a scratch file. Those from `prepare` are checked, and ready to be committed.
public struct Batch {
    public let path: String
    /// After duplicates were removed.
    public let rows: Int64
}

extension StoreContext {
    private static let compactionFileCount = 32

    /// Writes the result of a query to a scratch Parquet file.
    public func saveScratch(_ query: String) throws -> Batch {
        let path = try scratchPath(".parquet")
        return Batch(path: path, rows: try engine.copy(query, to: path).rows)
    }

    /// Prepares the result of a query that has a column for each feature. The columns are cast to the features' types.
    public func prepare(query: String, for group: FeatureGroup) throws -> Batch {
        let columns = group.features.map { "CAST(\($0.name.sqlName) AS \($0.type.sql)) AS \($0.name.sqlName)" }
        let cast = try saveScratch("SELECT \(columns.joined(separator: ", ")) FROM (\(query)\n)")
        return try prepare(parquet: cast.path, for: group)
    }

    /// Checks keys, event times and embeddings, and keeps the last of the rows with one identity.
    /// - Parameter path: a scratch file with exactly the group's features, in order and with their types.
    public func prepare(parquet path: String, for group: FeatureGroup) throws -> Batch {
        var rules = group.primaryKey.map { ("\($0.sqlName) IS NULL", "column `\($0)`: a primary key must not be null") }
        if let time = group.eventTime, let microseconds = group.eventMicrosecondsSQL() {
            let rule = group.timeUnit.map { "be a time in the unit \($0.rawValue)" } ?? "not be null or infinite"
            rules.append(("\(microseconds) IS NULL", "column `\(time)`: an event time must \(rule)"))
        }
        for embedding in group.embeddings {
            let name = embedding.name.sqlName
            let finite = "len(list_filter(\(name), lambda x: isfinite(x)))"
            rules.append(
                (
                    "len(\(name)) != \(embedding.dimension) OR \(finite) != \(embedding.dimension)",
                    "column `\(embedding.name)`: the embedding must have \(embedding.dimension) finite numbers"
                ))
        }
        // A row number from `read_parquet` would collide with a feature named `file_row_number`.
        let numbered = "(SELECT *, row_number() OVER () AS _hops_row FROM \(Engine.parquet([path])))"
        let checks = rules.map { "count(*) FILTER (\($0.0))" }.joined(separator: ", ")
        let counts = try engine.run(
            """
            SELECT count(*) AS total, count(DISTINCT hash(\(group.identity.sqlNames))) AS hashes, [\(checks)] AS faults
            FROM \(Engine.parquet([path]))
            """
        ).first
        for (rule, faults) in zip(rules, counts?["faults"]?.list ?? []) where faults.integer != 0 {
            let row = try engine.run("SELECT min(_hops_row) AS n FROM \(numbered) WHERE \(rule.0)").first?["n"]
            throw HopsError(.invalid, "row \(row?.plainText ?? "?"), \(rule.1)")
        }
        let total = counts?["total"]?.integer ?? 0
        if counts?["hashes"]?.integer == total { return Batch(path: path, rows: total) }
        let query = """
            SELECT * EXCLUDE (_hops_row) FROM \(numbered)
            WHERE _hops_row IN (SELECT max(_hops_row) FROM \(numbered) GROUP BY \(group.identity.sqlNames))
            """
        return try saveScratch(query)
    }

    /// Adds rows to a group atomically, then updates the online store and compacts if that is due.
    /// - Parameters:
    ///   - replacing: the rows replace all earlier ones, which stay readable as of earlier commits.
    ///   - expectedHead: commits only if this is still the newest commit.
    /// - Returns: nil if `expectedHead` is outdated, or if an upsert lacks a new feature.
    @discardableResult
    public func commit(_ batch: Batch, to group: FeatureGroup, replacing: Bool = false, expectedHead: Int64? = nil)
        throws -> Commit?
    {
        try commit(batch, to: group, kind: replacing ? .replace : .upsert, expectedHead: expectedHead)
    }

    /// A file for a commit without rows.
    func emptyBatch(for group: FeatureGroup) throws -> Batch {
        let batch = try saveScratch("SELECT \(group.identity.sqlNames) FROM (\(Self.resolve(GroupFiles(), of: group)))")
        try Files.sync(batch.path)
        return batch
    }

    /// After a restore, a remote online store can be ahead, and a new commit would hide that.
    func rewindOnlineStore(_ group: FeatureGroup) throws {
        try ensureReaderLock()
        // If the online store is down, the update after the commit reports it.
        if group.onlineEnabled, let last = try? store.online.lastCommit(of: group), try last > store.head(of: group) {
            try syncOnline(group)
        }
    }

    func commit(_ batch: Batch, to group: FeatureGroup, kind: Commit.Kind, expectedHead: Int64?) throws -> Commit? {
        try Files.sync(batch.path)
        try rewindOnlineStore(group)
        let commit: Commit? = try store.catalog.write { db in
            let current = try store.current(group, in: db)
            guard current.timeUnit == group.timeUnit else {
                throw HopsError(.conflict, "another writer set the time unit of `\(group.name)`", hint: "try again")
            }
            let head = try store.head(of: group, in: db)
            guard expectedHead ?? head == head else { return nil }
            // The rows would erase the values of a feature that was added and filled meanwhile.
            guard kind != .upsert || current.features.count == group.features.count else { return nil }
            return try append(batch, to: group, kind: kind == .upsert && head == 0 ? .replace : kind, in: db)
        }
        if commit != nil { finishCommit(to: group) }
        return commit
    }

    /// Creates a group together with its first rows, in one transaction.
    public func create(_ group: FeatureGroup, parents: [Int64], rows batch: Batch) throws -> FeatureGroup {
        try Files.sync(batch.path)
        let created = try store.catalog.write { db in
            let created = try store.insert(group, parents: parents, owner: nil, files: nil, in: db)
            _ = try append(batch, to: created, kind: .replace, in: db)
            return created
        }
        finishCommit(to: created)
        return created
    }

    func append(_ batch: Batch, to group: FeatureGroup, kind: Commit.Kind, in db: Database) throws -> Commit {
        if kind != .upsert, kind != .replace { try store.markFormat(in: db) }
        let (bytes, time) = (Files.size(batch.path), Timestamp.now)
        try db.execute(
            sql:
                "INSERT INTO commits (group_id, row_count, bytes, time, replaces, total_rows) VALUES (?, ?, ?, ?, ?, ?)",
            arguments: [group.id, batch.rows, bytes, time.microseconds, kind.code, kind == .replace ? batch.rows : nil])
        let id = db.lastInsertedRowID
        try Files.move(batch.path, to: store.commitPath(group.id, id))
        return Commit(id: id, rows: batch.rows, bytes: bytes, time: time, kind: kind)
    }

    /// The rows are committed, so a failure here is only a warning. The next write or online read repeats the step.
    func finishCommit(to group: FeatureGroup) {
        do {
            if group.onlineEnabled {
                progress(0.8, "updating the online store")
                try syncOnline(group)
            }
            if try files(of: group, after: 0, upTo: .max).count >= Self.compactionFileCount { try compact(group) }
        } catch {
            let reason = HopsError(wrapping: error).message
            warnings.append("the change is stored, but the online update or compaction is postponed: \(reason)")
        }
    }
}
