// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// An app is deleted in two steps: its tasks end, then all that is known of it goes.
extension Applier {
    func deleteApp(_ change: AppChange) throws -> Applied.Outcome {
        guard let app = try appRow(change.app) else { return .refused(unknownApp(change.app)) }
        if let problem = check(change.condition ?? .none, version: app.version, what: "app `\(change.app)`") {
            return .refused(problem)
        }
        if app.deleting { return .done(.unchanged) }
        try db.run(
            "UPDATE apps SET deleting = 1, version = ?, updated_at = ? WHERE namespace = ? AND name = ?",
            [version, now.milliseconds, change.app.namespace, change.app.name])
        note(.app, change.app, .updated)
        try forgetRoutes(of: change.app)
        try forgetAutoscalers(of: change.app)
        try forgetDeclaredCrons(of: change.app)
        try forgetSizes(of: change.app)
        try forgetGuide(of: change.app)
        if let rollout = try currentRollout(change.app), rollout.state == .running {
            try db.run(
                "UPDATE rollouts SET state = ?, ended_at = ? WHERE id = ?",
                [RolloutView.State.superseded.rawValue, now.milliseconds, rollout.id])
        }
        touched.apps.insert(change.app)
        try deleteStandalone(change)
        return .done(.changed)
    }

    /// The end of a deletion: only when every task has ended, so that nothing is forgotten on a node.
    func removeApp(_ change: AppChange) throws -> Applied.Outcome {
        guard let app = try appRow(change.app), app.deleting else { return .done(.unchanged) }
        let key = change.app
        try loseTasksOnDownNodes(of: key)
        // A standalone container takes its app with it.
        guard try appRow(key) != nil else { return .done(.changed) }
        let alive = try db.row(
            """
            SELECT count(*) AS n FROM tasks
            WHERE namespace = ? AND app = ? AND state NOT IN ('stopped', 'failed')
            """, [key.namespace, key.name])?.integer("n")
        guard alive == 0 else { return .done(.unchanged) }
        for row in try db.rows(
            "SELECT id FROM tasks WHERE namespace = ? AND app = ? ORDER BY id", [key.namespace, key.name])
        {
            try forgetLife(of: TaskID(row.text("id")))
            touched.tasks.insert(TaskID(row.text("id")))
            note(.task, key.namespace, row.text("id"), .deleted)
        }
        let files = Set(try serviceRows(key).flatMap(\.spec.fileKeys))
        for service in try serviceRows(key) {
            try releaseAddress(owner: "service/\(key.namespace)/\(key.name)/\(service.name)")
            noteService(key, service.name, .deleted)
        }
        for table in [
            "tasks", "services", "specs", "releases", "rollouts", "published_ports", "host_ports", "volume_users",
        ] {
            try db.run("DELETE FROM \(table) WHERE namespace = ? AND app = ?", [key.namespace, key.name])
        }
        _ = try forgetStop(of: key)
        try forgetReleaseCommands(of: key)
        try forgetQuietGenerations(of: key)
        try db.run("DELETE FROM apps WHERE namespace = ? AND name = ?", [key.namespace, key.name])
        try forgetReleaseNotes(key)
        try forgetUnusedFiles(of: key, last: files)
        try forgetFormerNames(of: key)
        try forgetJob(key)
        try releaseHostPaths(of: key)
        note(.app, key, .deleted)
        touched.apps.insert(key)
        return .done(.changed)
    }

    /// A deletion does not wait for a node that is down. When the node returns, it removes the containers that have no task.
    private func loseTasksOnDownNodes(of app: ObjectKey) throws {
        let rows = try db.rows(
            """
            SELECT id FROM tasks WHERE namespace = ? AND app = ? AND state NOT IN ('stopped', 'failed')
                AND node IN (SELECT id FROM nodes WHERE liveness = 'down') ORDER BY id
            """, [app.namespace, app.name])
        for row in rows { try lose(TaskID(row.text("id")), Reason(.nodeDown, "its node is not responding")) }
    }
}
