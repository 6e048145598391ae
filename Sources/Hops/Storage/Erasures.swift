// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Glibc
internal import HopsFiles
public import HopsModel

public struct Erasure {
    /// Nil if no file and no online row had a selected row.
    public var commit: Int64?
    /// The distinct rows that were erased, whether current, replaced or deleted.
    public var rows: Int64 = 0
    /// The oldest commit that had such a row.
    public var firstCommit: Int64?
}

/// Removes rows from every file of a group.
///
/// New copies of the affected files are written first. One transaction then adds a commit and moves the copies to
/// `erasurePath`, and from then on the erasure counts. Every reader puts the copies in place before it lists files, and
/// every write operation completes the remaining steps, so a kill at any point leaves the old rows or the new ones.
extension StoreContext {
    /// Offline reads and all writes of the project wait while the files are rewritten.
    public func erase(_ selection: RowSelection, from group: FeatureGroup) throws -> Erasure {
        try finishErasures()
        let erasure = try commitErasure(selection, from: group)
        do {
            try finishErasures()
            // A repeated erasure also clears what deleted datasets left in the catalog.
            if erasure.commit == nil { try purge(group) }
        } catch {
            var failure = HopsError(wrapping: error)
            failure.message = "the rows are deleted, but not yet erased everywhere: \(failure.message)"
            failure.hint = "run the command again" + (failure.hint.map { "; \($0)" } ?? "")
            throw failure
        }
        return erasure
    }

    /// Completes the erasures that are committed.
    func finishErasures() throws {
        for (id, commit) in try store.unfinishedErasures() {
            guard let group = try store.find(FeatureGroup.self, id: id) else { continue }
            try ensureReaderLock()
            try replaceErasedFiles(of: group)
            try purge(group)
            try Files.sync(store.directory(of: group), recursively: false)
            Files.remove(store.erasurePath(id, commit))
            try Files.sync(store.directory(of: group), recursively: false)
        }
    }

    /// Several readers may do this at the same time. None of them has an old file open.
    func replaceErasedFiles(of group: FeatureGroup) throws {
        for (_, commit) in try store.unfinishedErasures(of: group) {
            let (source, target) = (store.erasurePath(group.id, commit) + "/files", store.directory(of: group))
            for name in Files.list(source) {
                if rename("\(source)/\(name)", "\(target)/\(name)") != 0, errno != ENOENT {
                    throw Files.error("write `\(target)/\(name)`")
                }
            }
        }
    }

    private func commitErasure(_ selection: RowSelection, from group: FeatureGroup) throws -> Erasure {
        try excludeReaders()
        defer { admitReaders() }
        try replaceErasedFiles(of: group)
        try rewindOnlineStore(group)
        let files = try historyFiles(of: group)
        let versions = try allVersions(of: group, in: files.map(\.path))
        let limits = try erasureLimits(selection, in: versions, of: group)
        guard limits.rows > 0 else { return Erasure() }
        func joined(_ table: String, _ kind: String, commit: String = "_hops_old." + commitColumn) -> String {
            "FROM \(table) _hops_old \(kind) JOIN \(Engine.parquet([limits.path])) _hops_new "
                + "ON \(Self.sameSQL(group.identity)) AND \(commit) < _hops_new._hops_kept"
        }
        let found = try engine.run("SELECT DISTINCT _hops_file AS path \(joined(versions, "SEMI"))")
        let affected = Set(found.compactMap { $0["path"]?.plainText })

        let staged = try scratchPath()
        try Files.ensureDirectory(staged + "/files")
        // The online store loads the committed rows again, so only an online-only row that stays needs protection.
        try engine.copy(
            """
            SELECT \(group.identity.sqlNames) FROM \(Engine.parquet([limits.path])) _hops_old
            ANTI JOIN (SELECT * \(joined("(FROM \(versions) WHERE _hops_file IS NULL)", "ANTI"))) _hops_new
            ON \(Self.sameSQL(group.primaryKey + [group.eventTime].compactMap { $0 }))
            """, to: staged + "/keys.parquet")
        var sizes: [(id: Int64, rows: Int64, bytes: Int64)] = []
        for (index, file) in files.enumerated() where affected.contains(file.path) {
            progress(0.2 + 0.6 * Double(index) / Double(files.count), "rewriting the files")
            let copy = staged + "/files" + file.path.dropFirst(store.directory(of: group).count)
            let (isCommit, table) = (file.path == store.commitPath(group.id, file.id), Engine.parquet([file.path]))
            let kept = isCommit ? joined(table, "ANTI", commit: "\(file.id)") : joined(table, "ANTI")
            let rows = try engine.copy("SELECT * \(kept)", to: copy).rows
            if isCommit { sizes.append((file.id, rows, Files.size(copy))) }
        }
        try Files.sync(staged)
        let marker = try emptyBatch(for: group)
        let commit = try store.catalog.write { db in
            guard try store.exists(group.id, in: db) else { throw FeatureStore.deleted(group) }
            for (id, rows, bytes) in sizes {
                try db.execute(
                    sql: "UPDATE commits SET row_count = ?, bytes = ? WHERE id = ?", arguments: [rows, bytes, id])
            }
            try db.execute(sql: "UPDATE commits SET total_rows = NULL WHERE group_id = ?", arguments: [group.id])
            let id = try append(marker, to: group, kind: .erase, in: db).id
            Files.remove(store.erasurePath(group.id, id))
            try Files.move(staged, to: store.erasurePath(group.id, id))
            return id
        }
        return Erasure(commit: commit, rows: limits.rows, firstCommit: sizes.first?.id)
    }

    /// A table of all rows in the files, with `commitColumn` and the path `_hops_file`. Online-only rows have no path,
    /// and come after the newest commit.
    private func allVersions(of group: FeatureGroup, in paths: [String]) throws -> String {
        var tables = ["SELECT *, NULL::VARCHAR AS _hops_file FROM (\(Self.resolve(GroupFiles(), of: group)))"]
        if !paths.isEmpty {
            tables.append("FROM " + Engine.parquet(paths, options: "union_by_name = true, filename = '_hops_file'"))
        }
        if let rows = try onlineOnlyRows(of: group) {
            tables.append("SELECT *, \(try store.head(of: group) + 1)::BIGINT AS \(commitColumn) FROM (\(rows))")
        }
        let commit = "coalesce(\(commitColumn), TRY_CAST(parse_filename(_hops_file, true) AS BIGINT))"
        return "(SELECT * REPLACE (\(commit) AS \(commitColumn)) "
            + "FROM (\(tables.joined(separator: " UNION ALL BY NAME "))))"
    }

    /// Saves the identities that have a selected version, each with `_hops_kept`: the first commit that keeps it.
    /// The versions before a selected one are erased too, because they would take its place. Later ones stay.
    private func erasureLimits(_ selection: RowSelection, in versions: String, of group: FeatureGroup) throws -> Batch {
        let deletions = try [0] + store.commits(of: group).filter { $0.kind == .delete }.map(\.id)
        let names = group.identity.sqlNames
        let query = """
            SELECT \(names), coalesce(min(\(commitColumn)) FILTER (\(commitColumn) > _hops_last
                AND \(commitColumn) NOT IN (\(deletions.map { String($0) }.joined(separator: ", ")))), \(Int64.max)) AS _hops_kept
            FROM (SELECT _hops_old.*, _hops_last FROM \(versions) _hops_old JOIN (
                SELECT \(names), max(\(commitColumn)) AS _hops_last FROM (\(selection.rows(in: versions))) GROUP BY \(names)
            ) _hops_new ON \(Self.sameSQL(group.identity))) GROUP BY \(names)
            """
        return try saveScratch(query)
    }

    /// The files of all commits and the snapshot, oldest first. It removes all other files that can hold values: old
    /// snapshots, statistics, and what killed processes left. The caller must have excluded the readers.
    private func historyFiles(of group: FeatureGroup) throws -> [(id: Int64, path: String)] {
        let rows = try store.catalog.read {
            try Row.fetchAll(
                $0, sql: "SELECT id, has_snapshot FROM commits WHERE group_id = ? ORDER BY id", arguments: [group.id])
        }
        var files: [(id: Int64, path: String)] = rows.map { ($0[0], store.commitPath(group.id, $0[0])) }
        for row in rows where row[1] as Bool { files.append((row[0], store.snapshotPath(group.id, row[0]))) }
        let directory = store.directory(of: group)
        let kept = Set(files.map(\.path) + [directory + "/online-only", futureRowsPath(of: group)])
        for path in Files.list(directory).map({ "\(directory)/\($0)" })
        where Files.isRegular(path) && !kept.contains(path) {
            Files.remove(path)
        }
        return files
    }

    /// Removes the copies outside the group's files.
    private func purge(_ group: FeatureGroup) throws {
        if group.onlineEnabled { try syncOnline(group, fromStart: true) }
        // The file can have bytes of an offline group too, from a version or a view that was deleted.
        let path = store.directory + "/online.sqlite"
        if let embedded = store.online as? SQLiteOnlineStore {
            try embedded.purge()
        } else if Files.exists(path) {
            // The store used this file before it moved to Valkey. Its windows have rows of the group too.
            let unused = try SQLiteOnlineStore(path)
            try unused.drop(group)
            try unused.dropCommittedRows()
            try unused.purge()
        }
        try store.sweep()
        // A killed command leaves its upload. A recent one can belong to a command that still runs.
        store.removeTransfers(olderThan: 3600)
        // The message of a failed job can quote a value.
        try store.catalog.write {
            try $0.execute(
                sql: """
                    UPDATE jobs SET json = json_set(json, '$.message', 'the message was erased')
                    WHERE instr(name, ?) = 1 AND json_extract(json, '$.state') = 'FAILED'
                    """, arguments: ["\(group.name)_\(group.version)_"])
        }
        try store.catalog.purge()
    }
}

extension FeatureStore {
    /// The identities of the erased rows, for the online store.
    func erasedKeysPath(_ group: Int64, _ commit: Int64) -> String { erasurePath(group, commit) + "/keys.parquet" }

    fileprivate func unfinishedErasures(of group: FeatureGroup? = nil) throws -> [(group: Int64, commit: Int64)] {
        let filter = group.map { " AND group_id = \($0.id)" } ?? ""
        let rows = try catalog.read {
            try Row.fetchAll(
                $0,
                sql: "SELECT group_id, id FROM commits WHERE replaces = \(Commit.Kind.erase.code)\(filter) ORDER BY id")
        }
        return rows.map { (group: $0[0], commit: $0[1]) }.filter { Files.exists(erasurePath($0.group, $0.commit)) }
    }
}
