// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import HopsFiles
public import HopsModel

/// The column of a relation that holds the ID of the commit that wrote the row.
public let commitColumn = "_hops_commit"

/// The files that hold a group at one commit.
public struct GroupFiles: Sendable {
    /// A snapshot: all rows up to some commit, with upserts resolved and with the column `commitColumn`.
    public var snapshot: String?
    /// The commits after the snapshot, oldest first. No file has two rows with the same identity.
    public var commits: [(id: Int64, path: String)] = []
    /// The commits among or after `commits` that deleted rows. Their files have the columns of the identity.
    var deletions: [(id: Int64, path: String)] = []
    /// Whether the files start from an empty group, instead of continuing earlier commits.
    var isComplete = true

    public var count: Int { commits.count + deletions.count + (snapshot == nil ? 0 : 1) }
}

extension Commit.Kind {
    /// The value in the column `replaces`.
    var code: Int { Self.allCases.firstIndex(of: self) ?? 0 }

    init(code: Int) { self = Self.allCases.indices.contains(code) ? Self.allCases[code] : .upsert }
}

extension FeatureStore {
    /// The ID of the newest commit, or zero. Record it to read the same rows again later.
    public func head(of group: FeatureGroup) throws -> Int64 { try catalog.read { try head(of: group, in: $0) } }

    /// Oldest first.
    public func commits(of group: FeatureGroup) throws -> [Commit] {
        try catalog.read { db in
            try Row.fetchAll(db, sql: "SELECT * FROM commits WHERE group_id = ? ORDER BY id", arguments: [group.id]).map
            {
                Commit(
                    id: $0["id"], rows: $0["row_count"], bytes: $0["bytes"], time: Timestamp(microseconds: $0["time"]),
                    kind: Commit.Kind(code: $0["replaces"]))
            }
        }
    }

    /// Whether all commits in a range only add or update rows.
    public func hasOnlyInserts(_ group: FeatureGroup, after first: Int64, upTo last: Int64) throws -> Bool {
        try catalog.read {
            try Int.fetchOne(
                $0, sql: "SELECT 1 FROM commits WHERE group_id = ? AND id > ? AND id <= ? AND replaces != 0",
                arguments: [group.id, first, last]) == nil
        }
    }

    func head(of group: FeatureGroup, in db: Database) throws -> Int64 {
        try Int64.fetchOne(
            db.cachedStatement(sql: "SELECT max(id) FROM commits WHERE group_id = ?"), arguments: [group.id]) ?? 0
    }
}

extension StoreContext {
    /// A query for the rows of a group, in no particular order. Of rows with one identity, the later commit wins.
    /// - Parameters:
    ///   - commit: nil for the newest rows; an external group then reads its source.
    ///   - withCommit: adds `commitColumn` after the features.
    ///   - limit: the most rows that the caller needs. An external source receives it.
    public func relation(of group: FeatureGroup, asOf commit: Int64? = nil, withCommit: Bool = false, limit: Int? = nil)
        throws -> String
    {
        let rows: String
        if group.type == .external, commit == nil, let external = store.extensions.externalRows {
            rows = "SELECT *, 0::BIGINT AS \(commitColumn) FROM (\(try external(group, limit, self))\n)"
        } else {
            rows = Self.resolve(try files(of: group, after: 0, upTo: commit ?? .max), of: group)
        }
        let columns = group.features.map(\.name) + (withCommit ? [commitColumn] : [])
        return "SELECT \(columns.sqlNames) FROM (\(rows))" + (limit.map { " LIMIT \($0)" } ?? "")
    }

    /// Files for another engine: each has all features, and none has deleted rows.
    /// They stay in place while this context lives, unless the group is deleted.
    public func files(of group: FeatureGroup, asOf commit: Int64? = nil) throws -> GroupFiles {
        let files = try files(of: group, after: 0, upTo: commit ?? .max)
        guard !files.deletions.isEmpty || group.hasChangedSchema else { return files }
        return GroupFiles(snapshot: try saveScratch(Self.resolve(files, of: group)).path)
    }

    /// The number of rows after upserts. It is counted once for each commit.
    public func rowCount(of group: FeatureGroup) throws -> Int64 {
        let head = try store.head(of: group)
        guard head > 0 else { return 0 }
        let known = try store.catalog.read {
            try Int64.fetchOne($0, sql: "SELECT total_rows FROM commits WHERE id = ?", arguments: [head])
        }
        if let known { return known }
        let count =
            try engine.run("SELECT count(*) AS n FROM (\(relation(of: group, asOf: head)))").first?["n"]?.integer ?? 0
        // This only saves a later query, so a full disk must not fail the read.
        try? store.catalog.write {
            try $0.execute(sql: "UPDATE commits SET total_rows = ? WHERE id = ?", arguments: [count, head])
        }
        return count
    }

    /// Writes a snapshot, so that reads need no upsert resolution. The commits stay, so earlier states remain readable.
    /// - Returns: the newest commit that the snapshot includes.
    @discardableResult
    public func compact(_ group: FeatureGroup) throws -> Int64 {
        let head = try store.head(of: group)
        let files = try files(of: group, after: 0, upTo: head)
        guard files.count > 1 else { return head }
        // The newest commits can have features that were added after the caller read the group.
        let group = try store.current(group)
        let snapshot = try saveScratch(Self.resolve(files, of: group))
        try Files.sync(snapshot.path)
        try store.catalog.write { db in
            guard try store.exists(group.id, in: db) else { throw FeatureStore.deleted(group) }
            let newest = try Int64.fetchOne(
                db, sql: "SELECT max(id) FROM commits WHERE group_id = ? AND has_snapshot", arguments: [group.id])
            guard newest ?? 0 < head else { return }
            try Files.move(snapshot.path, to: store.snapshotPath(group.id, head))
            try db.execute(
                sql: "UPDATE commits SET has_snapshot = 0 WHERE group_id = ? AND has_snapshot", arguments: [group.id])
            try db.execute(
                sql: "UPDATE commits SET has_snapshot = 1, total_rows = ? WHERE id = ?",
                arguments: [snapshot.rows, head])
        }
        return head
    }

    func files(of group: FeatureGroup, after first: Int64, upTo last: Int64) throws -> GroupFiles {
        try ensureReaderLock()
        try replaceErasedFiles(of: group)
        var files = GroupFiles(isComplete: first == 0)
        try store.catalog.read { db in
            let rows = try Row.fetchCursor(
                db,
                sql:
                    "SELECT id, replaces, has_snapshot FROM commits WHERE group_id = ? AND id > ? AND id <= ? ORDER BY id DESC",
                arguments: [group.id, first, last])
            while let row = try rows.next() {
                let id: Int64 = row[0]
                if first == 0, row[2] as Bool { return files.snapshot = store.snapshotPath(group.id, id) }
                let kind = Commit.Kind(code: row[1])
                if kind == .delete { files.deletions.append((id, store.commitPath(group.id, id))) }
                if kind == .upsert || kind == .replace { files.commits.append((id, store.commitPath(group.id, id))) }
                if kind == .replace { return files.isComplete = true }
            }
        }
        files.commits.reverse()
        return files
    }

    /// A query for the features and `commitColumn`, with upserts and deletions applied.
    static func resolve(_ files: GroupFiles, of group: FeatureGroup) -> String {
        let rows = upserted(files, of: group)
        guard !files.deletions.isEmpty else { return rows }
        let deleted =
            "SELECT *, parse_filename(_hops_file, true)::BIGINT AS _hops_deleted FROM "
            + Engine.parquet(files.deletions.map(\.path), options: "filename = '_hops_file', union_by_name = true")
        return """
            SELECT * FROM (\(rows)) _hops_old ANTI JOIN (\(deleted)) _hops_new
            ON \(sameSQL(group.identity)) AND _hops_old.\(commitColumn) < _hops_new._hops_deleted
            """
    }

    /// The condition that the tables `_hops_old` and `_hops_new` are equal in these columns.
    public static func sameSQL(_ columns: [String]) -> String {
        columns.map { "_hops_old.\($0.sqlName) IS NOT DISTINCT FROM _hops_new.\($0.sqlName)" }.joined(
            separator: " AND ")
    }

    /// The oldest file is usually the largest. An anti join keeps its rows out of the costly window function.
    private static func upserted(_ files: GroupFiles, of group: FeatureGroup) -> String {
        var later = files.commits[...]
        let (names, nulls) = (
            group.features.map(\.name).sqlNames,
            group.features.map { "NULL::\($0.type.sql) AS \($0.name.sqlName)" }.joined(separator: ", ")
        )
        // A file lacks the features that were added after it, and can have some that `group` does not know yet.
        // The union also gives each column its widest type.
        func table(_ paths: [String], options: [String] = []) -> String {
            guard group.hasChangedSchema else {
                return Engine.parquet(paths, options: options.joined(separator: ", "))
            }
            let read = Engine.parquet(paths, options: (options + ["union_by_name = true"]).joined(separator: ", "))
            return "(SELECT \(nulls) WHERE false UNION ALL BY NAME FROM \(read))"
        }
        func single(_ commit: (id: Int64, path: String)) -> String {
            "SELECT \(names), \(commit.id)::BIGINT AS \(commitColumn) FROM \(table([commit.path]))"
        }
        let snapshot = files.snapshot.map { "SELECT \(names), \(commitColumn) FROM \(table([$0]))" }
        guard let base = snapshot ?? later.popFirst().map(single) else {
            return "SELECT \(nulls), 0::BIGINT AS \(commitColumn) WHERE false"
        }
        guard let next = later.first else { return base }
        let all = table(later.map(\.path), options: ["filename = '_hops_file'"])
        // The window must not refer to an alias. On the right side of a join, DuckDB would take the left side's column.
        let several = """
            FROM (SELECT \(names), parse_filename(_hops_file, true)::BIGINT AS \(commitColumn) FROM \(all))
            QUALIFY row_number() OVER (PARTITION BY \(group.identity.sqlNames) ORDER BY \(commitColumn) DESC) = 1
            """
        return """
            SELECT * FROM (\(base)) _hops_old ANTI JOIN \(all) _hops_new ON \(sameSQL(group.identity))
            UNION ALL (\(later.count == 1 ? single(next) : several))
            """
    }
}
