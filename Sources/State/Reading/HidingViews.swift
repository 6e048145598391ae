// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// Temporary views that take the place of the tables with hidden values. A query then sees only placeholders, also in
/// its conditions and functions.
enum HidingViews {
    private static let hidden: String = "'\(HiddenValues.placeholder)'"
    private static let isPlain: String =
        "EXISTS (SELECT 1 FROM main.configs c WHERE (c.namespace, c.name) = (t.namespace, t.name) AND sensitive IS NULL)"

    /// By table and column, the expression that replaces the column.
    private static let columns: [String: [String: String]] = [
        "specs": ["spec": "hide(spec)"], "jobs": ["spec": "hide(spec)"], "crons": ["spec": "hide(spec)"],
        "releases": ["services": "hide(services)"], "release_notes": ["given_up": "hide(given_up)"],
        // This rule is stored with other keys than those of the API, so `hide` would not recognise it.
        "autoscalers": ["rule": "json_replace(rule, '$.command', json_array(\(hidden)))"],
        "volume_backups": ["rule": "hide(rule)"], "further_volume_backups": ["rule": "hide(rule)"],
        // The actions repeat the commands of the hint.
        "alerts": ["hint": "hide_advice(hint)", "actions": "iif(hide_advice(hint) = hint, actions, NULL)"],
        "configs": ["data": "iif(sensitive, \(hidden), data)"],
        "config_versions": ["data": "iif(\(isPlain), data, \(hidden))"],
        "staged_files": ["data": hidden], "import_parts": ["data": hidden],
    ]

    /// - Throws: `forbidden` for a query that would get around the views.
    static func install(for sql: String, _ db: Database) throws {
        guard !namesMainSchema(sql) else {
            throw Problem(
                .forbidden, "only callers with the permission `secret` can use the prefix `main.` in a query",
                hint: "name the table without it")
        }
        add("hide", to: db) { json in
            var values: HiddenValues = HiddenValues()
            return values.hide(inJSON: json)
        }
        add("hide_advice", to: db) { HiddenValues.hide(inAdvice: $0) }
        let hasMarks: Bool = try StateMachine.level(db) >= .level9
        for (table, shown) in columns where hasMarks || !table.hasPrefix("config") {
            let names: [String] = try db.rows("SELECT name FROM pragma_table_info(?)", [table]).map { $0.text("name") }
            let list: [String] = names.map { name in shown[name].map { "\($0) AS \(name)" } ?? name }
            try db.execute(
                sql: "CREATE TEMP VIEW \(table) AS SELECT \(list.joined(separator: ", ")) FROM main.\(table) t")
        }
    }

    private static func add(_ name: String, to db: Database, _ body: @escaping @Sendable (String) -> String?) {
        db.add(
            function: DatabaseFunction(name, argumentCount: 1, pure: true) { arguments in
                String.fromDatabaseValue(arguments[0]).flatMap(body)
            })
    }

    /// SQLite allows quotes around the name, and white space or comments before the dot.
    private static func namesMainSchema(_ sql: String) -> Bool {
        let bytes: [UInt8] = Array(" \(sql.lowercased())".utf8)
        return bytes.indices.contains { start in
            guard bytes[start...].starts(with: "main".utf8), !(97...122).contains(bytes[start - 1]) else {
                return false
            }
            let rest: ArraySlice<UInt8> = bytes[(start + 4)...].drop {
                $0 <= 32 || $0 > 127 || "\"'`]".utf8.contains($0)
            }
            return [".", "--", "/*"].contains { rest.starts(with: $0.utf8) }
        }
    }
}
