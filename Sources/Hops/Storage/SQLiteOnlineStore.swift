// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import GRDBSQLite
internal import HopsModel

/// The embedded online store: one table for each group.
final class SQLiteOnlineStore: OnlineStore {
    private let file: SQLiteFile

    init(_ path: String) throws {
        file = try SQLiteFile(path)
        if try file.version() == 0 {
            try file.create(
                schema: "CREATE TABLE loaded (group_id INTEGER PRIMARY KEY, last_commit INTEGER NOT NULL)", version: 1)
        }
    }

    func lastCommit(of group: FeatureGroup) throws -> Int64 { try file.read { try lastCommit(of: group, in: $0) } ?? 0 }

    func load(_ group: FeatureGroup, commit: Int64?, replacing: Bool, rows: ((OnlineRow) throws -> Void) throws -> Void)
        throws
    {
        try file.write { db in
            let table = "group_\(group.id)"
            try db.execute(
                sql:
                    "CREATE TABLE IF NOT EXISTS \(table) (key TEXT PRIMARY KEY, time INTEGER, sequence INTEGER, json BLOB)"
            )
            if replacing { try db.execute(sql: "DELETE FROM \(table) WHERE sequence % 2 = 0") }
            let statement = try db.makeStatement(
                sql: """
                    INSERT INTO \(table) VALUES (?, ?, ?, ?) ON CONFLICT (key) DO UPDATE
                    SET time = excluded.time, sequence = excluded.sequence, json = excluded.json
                    WHERE (excluded.time, excluded.sequence) >= (time, sequence)
                    """)
            // GRDB's argument handling would take longer than the insert itself.
            let handle = statement.sqliteStatement
            try rows { row in
                if row.isRemoval {
                    return try db.cachedStatement(
                        sql: "DELETE FROM \(table) WHERE key = ? AND time = ? AND sequence < ?"
                    )
                    .execute(arguments: [row.key, row.eventTime, row.sequence])
                }
                let status = row.key.withCString { key in
                    row.json.withUnsafeBytes { json in
                        sqlite3_bind_text(handle, 1, key, -1, nil)
                        sqlite3_bind_int64(handle, 2, row.eventTime)
                        sqlite3_bind_int64(handle, 3, row.sequence)
                        sqlite3_bind_blob64(handle, 4, json.baseAddress, UInt64(json.count), nil)
                        sqlite3_step(handle)
                        return sqlite3_reset(handle)
                    }
                }
                guard status == SQLITE_OK else {
                    throw DatabaseError(resultCode: ResultCode(rawValue: status), message: db.lastErrorMessage)
                }
            }
            withExtendedLifetime(statement) {}
            let last = try commit ?? lastCommit(of: group, in: db) ?? 0
            try db.execute(sql: "INSERT OR REPLACE INTO loaded VALUES (?, ?)", arguments: [group.id, last])
        }
    }

    func readWithCommit(_ group: FeatureGroup, keys: [String]) throws -> (commit: Int64?, rows: [OnlineRow?]) {
        try file.read { db in
            guard let commit = try lastCommit(of: group, in: db) else { return (nil, keys.map { _ in nil }) }
            let statement = try db.cachedStatement(sql: "SELECT * FROM group_\(group.id) WHERE key = ?")
            return (commit, try keys.map { try Row.fetchOne(statement, arguments: [$0]).map(Self.onlineRow) })
        }
    }

    func scan(_ group: FeatureGroup, each receive: (OnlineRow) throws -> Void) throws {
        // A connection of its own keeps the shared one free for point reads.
        try SQLiteFile(file.path).read { db in
            guard try lastCommit(of: group, in: db) != nil else { return }
            try Row.fetchCursor(db, sql: "SELECT * FROM group_\(group.id)").forEach { try receive(Self.onlineRow($0)) }
        }
    }

    func drop(_ group: FeatureGroup) throws {
        try file.write {
            try $0.execute(
                sql: "DROP TABLE IF EXISTS group_\(group.id); DELETE FROM loaded WHERE group_id = \(group.id)")
        }
    }

    /// Removes all rows that a later read can load again.
    func dropCommittedRows() throws {
        try file.write { db in
            for id in try Int64.fetchAll(db, sql: "SELECT group_id FROM loaded") {
                try db.execute(sql: "DELETE FROM group_\(id) WHERE sequence % 2 = 0")
            }
            try db.execute(sql: "UPDATE loaded SET last_commit = 0")
        }
    }

    func purge() throws { try file.purge() }

    /// Nil if the group has no table yet.
    private func lastCommit(of group: FeatureGroup, in db: Database) throws -> Int64? {
        try Int64.fetchOne(
            db.cachedStatement(sql: "SELECT last_commit FROM loaded WHERE group_id = ?"), arguments: [group.id])
    }

    private static func onlineRow(_ row: Row) -> OnlineRow {
        OnlineRow(key: row[0], eventTime: row[1], sequence: row[2], json: Array((row[3] as String).utf8))
    }
}
