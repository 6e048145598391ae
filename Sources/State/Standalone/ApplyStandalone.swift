// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// Creates and updates standalone containers. They have no rollouts, and the leader plans nothing for them.
extension Applier {
    /// Nil for an ordinary app.
    func standaloneTask(of key: ObjectKey) throws -> TaskRow? {
        let row: Row? = try db.row(
            """
            SELECT json_extract(spec, '$.standalone.task') AS task FROM specs
            WHERE namespace = ? AND app = ? ORDER BY service, generation LIMIT 1
            """, [key.namespace, key.name])
        return try row?.optionalText("task").flatMap { try StateView(db: db).task(TaskID($0)) }
    }

    static func standaloneRefusal(_ key: ObjectKey) -> Problem {
        Problem(
            .conflict,
            "app `\(key)` is a standalone container: only its name, networks, limits and restart policy can change",
            hint: "use another app name, or delete the container first: hivemind app rm "
                + key.argument)
    }

    /// - Returns: nil if neither the change nor the existing app is a standalone container.
    func putStandalone(_ change: PutApp, over existing: AppRow?) throws -> Applied.Outcome? {
        let key: ObjectKey = change.spec.key
        let task: TaskRow? = try existing == nil ? nil : standaloneTask(of: key)
        guard var spec = change.spec.services.first, let own = spec.standalone else {
            return task == nil ? nil : .refused(Self.standaloneRefusal(key))
        }
        if let other = try StateView(db: db).standalone(named: own.name, in: key.namespace), other != own.task {
            return .refused(
                Problem(
                    .conflict, "the container name `\(own.name)` is already in use by task \(other)",
                    hint: "remove or rename that container"))
        }
        spec.standalone?.run = task?.spec.standalone?.run
        spec.standalone?.stop = task?.spec.standalone?.stop
        if let task { return try updateStandalone(task, to: spec) }
        guard existing == nil, try jobRow(key) == nil, try taskHead(own.task) == nil else {
            return .refused(
                Problem(
                    .conflict, "a standalone container needs a new app and a new task ID", hint: "use another name"))
        }
        return try createStandalone(key, spec, own)
    }

    private func createStandalone(_ key: ObjectKey, _ spec: ServiceSpec, _ own: StandaloneSpec) throws
        -> Applied.Outcome
    {
        guard try StateView(db: db).node(own.node) != nil else { return .refused(Self.noNode(own.node)) }
        let release: Int = try putRow(of: key, nil)
        _ = try publishPorts(key, [spec], before: [])
        if let problem = try putService(key, spec, generation: 1, previous: nil) { return .refused(problem) }
        try recordRelease(key, release: release)
        try updateVolumeUsers(key)
        if let problem = try claimVolumes(of: spec, in: key.namespace, for: own.node) { return .refused(problem) }
        try insertStandaloneTask(of: key, spec, own, release: release)
        return .done(.created)
    }

    func insertStandaloneTask(of key: ObjectKey, _ spec: ServiceSpec, _ own: StandaloneSpec, release: Int) throws {
        try db.run(
            """
            INSERT INTO tasks (\(TaskRow.insertedColumns))
            VALUES (?, ?, ?, ?, 1, ?, ?, 'stop', 'stopped', 0, '0.0.0.0', NULL, NULL, 0, NULL,
                'stopped', 'created and not started yet', NULL, ?, ?, NULL, NULL, ?, ?, 0)
            """,
            [
                own.task.raw, key.namespace, key.name, spec.name, release, own.node.raw, spec.image, now.milliseconds,
                version << 10, version,
            ])
        try recordReplica(1, of: own.task)
        try markStopped(key)
        note(.task, key.namespace, own.task.raw, .created)
        touched.tasks.insert(own.task)
        touched.apps.insert(key)
    }

    private func updateStandalone(_ task: TaskRow, to spec: ServiceSpec) throws -> Applied.Outcome {
        var allowed: ServiceSpec = task.spec
        (allowed.standalone, allowed.confined) = (spec.standalone, spec.confined)
        (allowed.resources, allowed.restart) = (spec.resources, spec.restart)
        guard allowed == spec, spec.standalone?.task == task.id, spec.standalone?.node == task.node else {
            return .refused(Self.standaloneRefusal(task.app))
        }
        guard spec != task.spec else { return .done(.unchanged) }
        try rewriteSpec(of: task, spec)
        try recordRelease(task.app, release: task.release)
        return .done(.changed)
    }

    func rewriteSpec(of task: TaskRow, _ spec: ServiceSpec) throws {
        try db.run(
            "UPDATE specs SET spec = ? WHERE namespace = ? AND app = ?",
            [try encodeText(spec), task.app.namespace, task.app.name])
        try db.run("UPDATE tasks SET version = ? WHERE id = ?", [version, task.id.raw])
        try touchApp(task.app)
        note(.task, task.app.namespace, task.id.raw, .updated)
        touched.tasks.insert(task.id)
        touched.apps.insert(task.app)
    }

    /// A container that does not run is a stopped app, so that it raises no alert.
    func markStopped(_ key: ObjectKey) throws {
        try db.run(
            "INSERT INTO stopped_apps VALUES (?, ?, ?) ON CONFLICT DO NOTHING",
            [key.namespace, key.name, now.milliseconds])
    }

    /// Binds unused volumes to the node. Refuses volumes that are on another node or on their way to one.
    func claimVolumes(of spec: ServiceSpec, in namespace: String, for node: NodeID) throws -> Problem? {
        for name in spec.volumes(of: [Int]()) {
            let key: ObjectKey = ObjectKey(namespace: namespace, name: name)
            guard try canMount([name], in: namespace, on: node),
                try StateView(db: db).movedVolumes()[key]?.isHeld != true
            else {
                return Problem(
                    .conflict, "volume `\(key)` is on another node, or is being moved or restored",
                    hint: "create the container on the node that `hivemind volume info \(key.argument)` shows")
            }
            try db.run(
                "UPDATE volumes SET node = ?, version = ? WHERE namespace = ? AND name = ? AND node IS NULL",
                [node.raw, version, namespace, name])
            guard db.changesCount > 0 else { continue }
            note(.volume, key, .updated)
            touched.volumes.insert(key)
        }
        return nil
    }
}
