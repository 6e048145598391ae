// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// A node on which a service has written to host paths. Feature level 9.
public struct HostPathHome: Hashable, Sendable {
    /// The schedule, for the runs of one.
    public var app: ObjectKey
    public var service: String
    public var node: NodeID
    public var paths: [String]
    /// The row outlives its app, so that the next deploy finds the data.
    public var isOfDeletedApp: Bool

    public init(app: ObjectKey, service: String, node: NodeID, paths: [String], isOfDeletedApp: Bool = false) {
        (self.app, self.service, self.node, self.paths) = (app, service, node, paths)
        self.isOfDeletedApp = isOfDeletedApp
    }

    static let statements: String = """
        -- The nodes on which services have written to host paths. `left_index` is NULL while a task runs there.
        CREATE TABLE IF NOT EXISTS host_path_homes (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            node TEXT NOT NULL,
            paths TEXT NOT NULL,
            left_index INTEGER,
            deleted INTEGER NOT NULL,
            PRIMARY KEY (namespace, app, service, node)
        ) STRICT;
        """
    static let tables: [(name: String, key: String)] = [("host_path_homes", "namespace, app, service, node")]
}

extension StateView {
    /// The nodes that are in use come first, and then those that were left last.
    /// - Parameter app: nil for all.
    public func hostPathHomes(of app: ObjectKey? = nil) throws -> [HostPathHome] {
        guard try StateMachine.level(db) >= .level9 else { return [] }
        let filter: String = app == nil ? "" : "WHERE namespace = ? AND app = ?"
        return try db.rows(
            "SELECT * FROM host_path_homes \(filter) ORDER BY left_index DESC NULLS FIRST, service, node",
            app.map { [$0.namespace, $0.name] } ?? []
        ).map { (row: Row) -> HostPathHome in
            HostPathHome(
                app: ObjectKey(namespace: row.text("namespace"), name: row.text("app")), service: row.text("service"),
                node: NodeID(row.text("node")),
                paths: try JSON.decodeExact([String].self, from: Data(row.text("paths").utf8)),
                isOfDeletedApp: row.integer("deleted") != 0)
        }
    }
}

extension Applier {
    private static let homesOfDeletedAppsMax: Int = 1_000

    /// Records the node of a task whose container has started, or has ended.
    func recordHostPaths(of task: TaskRow, hasStarted: Bool) throws {
        let paths: [String] = task.spec.hostDataPaths
        guard !paths.isEmpty, !task.spec.isGlobal, task.spec.standalone == nil else { return }
        let job: JobRow? = try jobRow(task.app)
        guard let owner: String = job == nil ? task.app.name : job?.cron else { return }
        let key: StatementArguments = [task.app.namespace, owner, task.service, task.node.raw]
        let ofService: String = "namespace = ?1 AND app = ?2 AND service = ?3"
        if hasStarted {
            // A service that the user has moved must not return to the old files.
            try db.run(
                """
                DELETE FROM host_path_homes WHERE \(ofService) AND left_index IS NOT NULL
                    AND NOT EXISTS (SELECT 1 FROM host_path_homes WHERE \(ofService) AND node = ?4)
                """, key)
            try db.run(
                "INSERT OR REPLACE INTO host_path_homes VALUES (?, ?, ?, ?, ?, NULL, 0)", key + [try exactText(paths)])
        }
        if task.status.state.isTerminal {
            try db.run("UPDATE host_path_homes SET left_index = ?5 WHERE \(ofService) AND node = ?4", key + [version])
        }
        touched.apps.insert(task.app.sibling(owner))
    }

    /// Marks the rows of a deleted app or schedule, and drops the oldest of those.
    func releaseHostPaths(of key: ObjectKey) throws {
        guard try StateMachine.level(db) >= .level9 else { return }
        try db.run("UPDATE host_path_homes SET deleted = 1 WHERE namespace = ? AND app = ?", [key.namespace, key.name])
        guard db.changesCount > 0 else { return }
        touched.apps.insert(key)
        let dropped: [Row] = try db.rows(
            """
            DELETE FROM host_path_homes WHERE rowid IN (SELECT rowid FROM host_path_homes WHERE namespace = ? AND deleted
                ORDER BY left_index DESC, app, service, node LIMIT -1 OFFSET ?) RETURNING app
            """, [key.namespace, Self.homesOfDeletedAppsMax])
        touched.apps.formUnion(dropped.map { key.sibling($0.text("app")) })
    }
}
