// SPDX-License-Identifier: Apache-2.0
internal import GRDB

/// Tables whose rows a user can make large. From feature level 7 on, they have rowids.
///
/// SQLite reads a whole row of a WITHOUT ROWID table to compare its key. So one namespace's large rows would slow down
/// every lookup of all other namespaces.
enum LargeTables {
    private static let names: Set<String> = [
        "specs", "releases", "release_notes", "jobs", "crons", "configs", "config_versions", "secret_versions",
        "feature_records", "web_routes", "web_certificates", "weights", "autoscalers", "volume_backups",
        "further_volume_backups", "backup_places",
    ]
    private static let option: String = ", WITHOUT ROWID"

    /// Keeps all columns, rows and indexes.
    static func addRowIDs(_ db: Database) throws {
        for table in try db.rows("SELECT name, sql FROM sqlite_master WHERE type = 'table' ORDER BY name") {
            let (name, definition) = (table.text("name"), table.text("sql"))
            guard names.contains(name), definition.hasSuffix(option) else { continue }
            let indexes = try indexDefinitions(of: name, db)
            // Renaming a table would save one copy, but SQLite would parse the whole schema again several times.
            try db.inSavepoint {
                try db.execute(
                    sql: """
                        CREATE TABLE copied_rows AS SELECT * FROM \(name);
                        DROP TABLE \(name);
                        \(definition.dropLast(option.count));
                        INSERT INTO \(name) SELECT * FROM copied_rows;
                        DROP TABLE copied_rows;
                        \(indexes.joined(separator: ";"))
                        """)
                return .commit
            }
        }
    }

    /// An index of a WITHOUT ROWID table ends with the primary key. These definitions name those columns, so that each index
    /// keeps its order and covers the same queries.
    private static func indexDefinitions(of table: String, _ db: Database) throws -> [String] {
        try db.rows("SELECT name, sql FROM sqlite_master WHERE type = 'index' AND tbl_name = ? ORDER BY name", [table])
            .map { index in
                let keys = try db.rows(
                    "SELECT name FROM pragma_index_xinfo(?) WHERE key = 0 ORDER BY seqno", [index.text("name")])
                let sql = index.text("sql"), head = sql.prefix { $0 != ")" }
                return "\(head)\(keys.map { ", " + $0.text("name") }.joined())\(sql[head.endIndex...])"
            }
    }
}
