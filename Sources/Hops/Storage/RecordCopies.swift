// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import HopsModel

/// Copies the records of a catalog to a read-only replica.
extension FeatureStore {
    /// Each record as a list: ID, kind, name, version, owner and JSON text.
    public func exportRecords(kinds: [String]) throws -> [Value] {
        try catalog.read { db in
            let sql = """
                SELECT id, kind, name, version, owner, json FROM records
                WHERE kind IN (\(databaseQuestionMarks(count: kinds.count))) ORDER BY id
                """
            return try Row.fetchAll(db, sql: sql, arguments: StatementArguments(kinds)).map {
                let owner = ($0[4] as Int64?).map { Value($0) } ?? .null
                return .list([
                    Value($0[0] as Int64), .text($0[1]), .text($0[2]), Value($0[3] as Int64), owner, .text($0[5]),
                ])
            }
        }
    }

    /// Replaces all records with the result of `exportRecords`.
    public func replaceRecords(_ records: [Value]) throws {
        try catalog.write { db in
            try db.execute(sql: "DELETE FROM records")
            for record in records {
                let fields = (record.list ?? []).map { $0.isNull ? nil : $0.plainText }
                try db.execute(
                    sql: "INSERT INTO records (id, kind, name, version, owner, json) VALUES (?, ?, ?, ?, ?, ?)",
                    arguments: StatementArguments(fields))
            }
        }
    }
}
