// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Deletes the specs and services that an app no longer needs. A removed task triggers this, and so does a new
// release, because an app may have no tasks and a rollout may never end.
extension Applier {
    /// Runs after a task of `service` was removed.
    func forgetUnused(_ app: ObjectKey, service: String) throws {
        try forgetRemovedServices(app)
        try forgetOldGenerations(of: app, service: service)
    }

    /// - Parameter service: nil for all.
    func forgetOldGenerations(of app: ObjectKey, service: String? = nil) throws {
        try forgetEndedGenerations(of: app)
        // The newest specs stay for a rollback; a release that needs an older one writes it again.
        try db.run(
            """
            DELETE FROM specs WHERE \(equalsUnlessNull("service")) AND namespace = ?2 AND app = ?3
                AND generation < (SELECT max(generation) - 10 FROM specs x WHERE x.namespace = specs.namespace
                    AND x.app = specs.app AND x.service = specs.service)
                AND NOT EXISTS (SELECT 1 FROM tasks t WHERE t.namespace = specs.namespace AND t.app = specs.app
                    AND t.service = specs.service AND t.generation = specs.generation)
                AND NOT EXISTS (SELECT 1 FROM services s WHERE s.namespace = specs.namespace AND s.app = specs.app
                    AND s.name = specs.service AND s.generation = specs.generation)
            """, [service, app.namespace, app.name])
    }

    /// A service that left the app is deleted with its last task, but not while a rollout may bring it back.
    func forgetRemovedServices(_ app: ObjectKey) throws {
        let names = try removedServicesWithoutTasks(of: app)
        let running = "SELECT 1 FROM rollouts WHERE namespace = ? AND app = ? AND state = 'running'"
        guard !names.isEmpty, try db.row(running, [app.namespace, app.name]) == nil else { return }
        try deleteServices(names, of: app)
    }

    /// Deletes the services that only superseded releases had.
    /// - Parameter before: the services before the current deploy.
    func forgetSupersededServices(of app: ObjectKey, before: [ServiceRow]) throws {
        var names = Set(before.filter(\.removed).map(\.name))
        guard !names.isEmpty else { return }
        if let good = try currentRollout(app)?.previousRelease {
            names.subtract(try releaseServices(app, good).map(\.name))
        }
        try deleteServices(try removedServicesWithoutTasks(of: app).filter { names.contains($0) }, of: app)
    }

    private func removedServicesWithoutTasks(of app: ObjectKey) throws -> [String] {
        try db.rows(
            """
            SELECT name FROM services WHERE namespace = ?1 AND app = ?2 AND removed = 1
                AND NOT EXISTS (SELECT 1 FROM tasks t WHERE t.namespace = services.namespace
                    AND t.app = services.app AND t.service IN (services.name, services.name || ?3))
            ORDER BY name
            """, [app.namespace, app.name, ReleaseCommand.taskName(of: "")]
        ).map { $0.text("name") }
    }

    private func deleteServices(_ names: [String], of app: ObjectKey) throws {
        // If the service returns, its generations count from 1 again.
        let tables = ["specs", "published_ports", "host_ports", "release_commands", "quiet_generations"]
        for name in names {
            let key: StatementArguments = [app.namespace, app.name, name]
            try db.run("DELETE FROM services WHERE namespace = ? AND app = ? AND name = ?", key)
            for table in tables {
                try db.run("DELETE FROM \(table) WHERE namespace = ? AND app = ? AND service = ?", key)
            }
            try db.run(
                "DELETE FROM specs WHERE namespace = ? AND app = ? AND service = ?",
                [app.namespace, app.name, ReleaseCommand.taskName(of: name)])
            try releaseAddress(owner: "service/\(app.namespace)/\(app.name)/\(name)")
            noteService(app, name, .deleted)
        }
    }
}
