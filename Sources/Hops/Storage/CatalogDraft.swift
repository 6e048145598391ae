// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import HopsFiles
internal import HopsModel

/// A scratch copy of a project's records, without rows. Handlers can create and update records in it, and `publish`
/// then makes all of those changes in one transaction.
public final class CatalogDraft {
    public let store: FeatureStore
    private let context: StoreContext
    private let original: FeatureStore
    private let records: [Row]
    private let lastID: Int64?

    private static let recordsSQL = "SELECT id, kind, name, version, owner, json FROM records ORDER BY id"
    private static let lastIDSQL = "SELECT seq FROM sqlite_sequence WHERE name = 'records'"
    private static let insertSQL =
        "INSERT INTO records (id, kind, name, version, owner, json) VALUES (?, ?, ?, ?, ?, ?)"

    public init(in context: StoreContext) throws {
        self.context = context
        original = context.store
        var extensions = original.extensions
        extensions.online = { _, _ in nil }
        extensions.privatePaths = original.privatePaths
        store = try FeatureStore(root: context.scratchPath(), project: original.project, extensions: extensions)
        // A record that is created between the two queries makes `publish` fail.
        (records, lastID) = try original.catalog.read {
            try (Row.fetchAll($0, sql: Self.recordsSQL), Int64.fetchOne($0, sql: Self.lastIDSQL))
        }
        try reset()
    }

    /// Discards all changes.
    /// - Parameter id: leaves out this record and all later ones. Do not publish the draft then.
    public func reset(before id: Int64 = .max) throws {
        try store.catalog.write { db in
            try db.execute(sql: "DELETE FROM records; DELETE FROM sqlite_sequence WHERE name = 'records'")
            try db.execute(sql: "INSERT INTO sqlite_sequence VALUES ('records', ?)", arguments: [lastID ?? 0])
            for row in records where (row[0] as Int64) < id {
                try db.cachedStatement(sql: Self.insertSQL).execute(arguments: StatementArguments(row.databaseValues))
            }
        }
    }

    /// Also updates the online rows of the changed groups. If that fails, the context gets a warning.
    /// - Returns: false if another operation changed a record meanwhile. Nothing is changed then.
    public func publish() throws -> Bool {
        let (drafted, lineage) = try store.catalog.read {
            try (
                Row.fetchAll($0, sql: Self.recordsSQL),
                Row.fetchAll($0, sql: "SELECT parent, child FROM lineage ORDER BY rowid")
            )
        }
        let unchanged = Set(records)
        let format = try store.catalog.version()
        var redefinitions: [Redefinition] = []
        for group in try store.list(FeatureGroup.self) {
            guard let old = try original.find(FeatureGroup.self, id: group.id), old != group else { continue }
            // Another writer may have created a group under the ID of a drafted one.
            if group.id <= lastID ?? 0 { redefinitions.append(try Redefinition(from: old, to: group, in: context)) }
        }
        let isPublished: Bool = try original.catalog.write { db in
            guard try Row.fetchAll(db, sql: Self.recordsSQL) == records,
                try Int64.fetchOne(db, sql: Self.lastIDSQL) == lastID
            else { return false }
            try original.markFormat(format, in: db)
            for row in drafted where !unchanged.contains(row) {
                try db.execute(
                    sql: Self.insertSQL + " ON CONFLICT (id) DO UPDATE SET json = excluded.json",
                    arguments: StatementArguments(row.databaseValues))
                let id: Int64 = row[0]
                guard id > lastID ?? 0 else { continue }
                for folder in RecordFolder.allCases.map(\.rawValue) {
                    // A transaction that did not commit may have left files under the same ID.
                    let (source, target) = (
                        "\(store.directory)/\(folder)/\(id)", "\(original.directory)/\(folder)/\(id)"
                    )
                    Files.remove(target)
                    if Files.exists(source) { try Files.move(source, to: target) }
                }
            }
            for edge in lineage {
                try db.execute(
                    sql: "INSERT OR IGNORE INTO lineage VALUES (?, ?)",
                    arguments: StatementArguments(edge.databaseValues))
            }
            for redefinition in redefinitions { try redefinition.commit(in: db, context) }
            return true
        }
        for redefinition in redefinitions where isPublished { context.finishCommit(to: redefinition.group) }
        return isPublished
    }
}
