// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// What apps were called before.
///
/// A former name leads to its app until the next release of that is in, or another app has the name. It is remembered for longer: volumes
/// that images ask for are named after the app as it was when they were made.
enum FormerNameTable {
    static let statements = """
        -- `resolves` is 1 while DNS resolves the name.
        CREATE TABLE IF NOT EXISTS former_names (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            name TEXT NOT NULL,
            since INTEGER NOT NULL,
            resolves INTEGER NOT NULL,
            PRIMARY KEY (namespace, app, name)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("former_names", "namespace, app, name")]
    /// Of one app, the newest.
    static let countMax = 10
}

extension StateView {
    /// Sorted.
    public func formerNames(of key: ObjectKey) throws -> [String] {
        return try db.rows(
            "SELECT name FROM former_names WHERE namespace = ? AND app = ? ORDER BY name", [key.namespace, key.name]
        ).map { $0.text("name") }
    }

    /// Those that still lead to their apps, sorted.
    /// - Parameter key: nil for all apps.
    public func aliases(of key: ObjectKey? = nil) throws -> [ObjectKey: [String]] {
        // Read for every app that changes: of one, only its own rows are looked at.
        let rows = try db.rows(
            """
            SELECT namespace, app, name FROM former_names
            WHERE resolves = 1 \(key == nil ? "" : "AND namespace = ? AND app = ?") ORDER BY name
            """, key.map { [$0.namespace, $0.name] } ?? [])
        return Dictionary(
            grouping: rows, by: { ObjectKey(namespace: $0.text("namespace"), name: $0.text("app")) }
        ).mapValues { $0.map { $0.text("name") } }
    }
}
