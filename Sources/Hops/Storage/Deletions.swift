// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import HopsFiles
public import HopsModel

/// Chooses rows by their values in some columns.
public struct RowSelection {
    /// A Parquet file with the columns.
    public let path: String
    public let columns: [String]

    public init(path: String, columns: [String]) { (self.path, self.columns) = (path, columns) }

    /// A query for the selected rows of `table`.
    public func rows(in table: String) -> String {
        "SELECT * FROM \(table) _hops_old SEMI JOIN \(Engine.parquet([path])) _hops_new ON "
            + StoreContext.sameSQL(columns)
    }
}

extension StoreContext {
    /// Deletes rows from both stores with one commit. Earlier commits keep them.
    /// - Returns: nil if no row is selected.
    public func deleteRows(_ selection: RowSelection, from group: FeatureGroup) throws -> Commit? {
        let lock = try lockOnlineOnlyRows(of: group)
        defer { withExtendedLifetime(lock) {} }
        for _ in 0..<100 {
            let head = try store.head(of: group)
            let tables = try [relation(of: group, asOf: head), onlineOnlyRows(of: group)].compactMap { $0 }
            let batch = try identities(selection, in: tables.map { "(\($0))" }, of: group)
            guard batch.rows > 0 else { return nil }
            if let commit = try commit(batch, to: group, kind: .delete, expectedHead: head) { return commit }
        }
        throw HopsError(.conflict, "other writers keep changing `\(group.name)`", hint: "try again later")
    }

    /// Saves the distinct identities of the selected rows of some tables.
    private func identities(_ selection: RowSelection, in tables: [String], of group: FeatureGroup) throws -> Batch {
        let names = (group.identity + selection.columns.filter { !group.identity.contains($0) }).sqlNames
        let all = tables.map { "SELECT \(names) FROM \($0)" }.joined(separator: " UNION ALL ")
        return try saveScratch("SELECT DISTINCT \(group.identity.sqlNames) FROM (\(selection.rows(in: "(\(all))")))")
    }

    /// The rows that commits in a range removed.
    /// - Returns: a query for their identities with `commitColumn`, and whether it is all that the online store needs
    ///   beside the new rows. A finished erasure no longer knows its keys.
    func removals(from group: FeatureGroup, after first: Int64, upTo last: Int64) throws -> (String?, isExact: Bool) {
        let commits = try store.catalog.read {
            try Row.fetchAll(
                $0, sql: "SELECT id, replaces FROM commits WHERE group_id = ? AND id > ? AND id <= ? AND replaces > ?",
                arguments: [group.id, first, last, Commit.Kind.replace.code])
        }
        var (deletions, queries, isExact) = ([String](), [String](), true)
        for row in commits {
            let id: Int64 = row[0]
            let (kind, keys) = (Commit.Kind(code: row[1]), store.erasedKeysPath(group.id, id))
            if kind == .delete {
                deletions.append(store.commitPath(group.id, id))
            } else if kind == .erase, Files.exists(keys) {
                queries.append("SELECT *, \(id)::BIGINT AS \(commitColumn) FROM \(Engine.parquet([keys]))")
            } else {
                isExact = false
            }
        }
        if !deletions.isEmpty {
            queries.append(
                "SELECT * EXCLUDE (_hops_file), parse_filename(_hops_file, true)::BIGINT AS \(commitColumn) FROM "
                    + Engine.parquet(deletions, options: "filename = '_hops_file', union_by_name = true"))
        }
        return (queries.isEmpty ? nil : queries.joined(separator: " UNION ALL "), isExact)
    }
}
