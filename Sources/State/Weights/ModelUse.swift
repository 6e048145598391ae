// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

// These queries decode no specs, so the leader can run them after every change.
extension StateView {
    /// The apps that serve a model, or did in a release that is still kept.
    public func modelApps() throws -> [ObjectKey] {
        try db.rows(
            "SELECT DISTINCT namespace, app FROM specs WHERE instr(spec, ?) > 0 ORDER BY namespace, app",
            [ServedModelLabel.key]
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("app")) }
    }

    /// Whether `modelApps` has this app.
    public func isModelApp(_ key: ObjectKey) throws -> Bool {
        try db.row(
            "SELECT 1 FROM specs WHERE namespace = ? AND app = ? AND instr(spec, ?) > 0 LIMIT 1",
            [key.namespace, key.name, ServedModelLabel.key]) != nil
    }

    public func hasWeights() throws -> Bool {
        try db.row("SELECT 1 FROM weights LIMIT 1") != nil
    }

    /// For each installed model, whether an app that mounts it has a running task.
    public func weightsInUse() throws -> [ObjectKey: Bool] {
        let rows: [Row] = try db.rows(
            """
            SELECT w.namespace, w.name, EXISTS (
                SELECT 1 FROM weights_volumes c
                JOIN volume_users u ON u.namespace = c.namespace AND u.volume = c.volume
                JOIN tasks t ON t.namespace = u.namespace AND t.app = u.app
                WHERE c.namespace = w.namespace AND c.weights = w.name AND t.state = 'running'
            ) AS used FROM weights w
            """)
        var result: [ObjectKey: Bool] = [:]
        for row in rows {
            result[ObjectKey(namespace: row.text("namespace"), name: row.text("name"))] = row.flag("used")
        }
        return result
    }
}
