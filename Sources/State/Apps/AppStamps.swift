// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

extension StateView {
    /// For each app, a text that changes with its services, its tasks and their health. It decodes no spec, so a cache can use it to
    /// find the few apps that it must read again.
    public func appStamps() throws -> [ObjectKey: String] {
        let parts: [String] = [
            "SELECT namespace, name AS app, version AS stamp FROM apps", "SELECT namespace, app, version FROM services",
            "SELECT namespace, app, version || state FROM tasks",
            "SELECT namespace, app, service || generation FROM quiet_generations",
            "SELECT t.namespace, t.app, h.state FROM task_health h JOIN tasks t ON t.id = h.task",
        ]
        let all: String = parts.joined(separator: " UNION ALL ")
        return try db.rows("SELECT namespace, app, group_concat(stamp) FROM (\(all)) GROUP BY namespace, app")
            .reduce(into: [:]) { $0[ObjectKey(namespace: $1[0], name: $1[1])] = $1[2] as String }
    }
}
