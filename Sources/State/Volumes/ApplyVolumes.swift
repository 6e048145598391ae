// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    func putVolume(_ change: PutVolume) throws -> Applied.Outcome {
        if let row = try db.row(
            "SELECT deleting FROM volumes WHERE namespace = ? AND name = ?",
            [change.volume.namespace, change.volume.name])
        {
            if row.flag("deleting") {
                return .refused(
                    Problem(.conflict, "volume `\(change.volume)` is being deleted", hint: "try again in a moment"))
            }
            return .done(.unchanged)
        }
        if let problem = try refusal(ofTakingName: change.volume) { return .refused(problem) }
        try forgetFormerVolume(change.volume)
        try db.run(
            "INSERT INTO volumes VALUES (?, ?, 'local', ?, 0, ?, ?)",
            [change.volume.namespace, change.volume.name, change.node?.raw, version, now.milliseconds])
        try createData(of: change.volume)
        touched.volumes.insert(change.volume)
        note(.volume, change.volume, .created)
        return .done(.created)
    }

    /// Marks the volume; its node deletes the data and then asks for `removeVolume`. A node that was removed never will.
    func deleteVolume(_ change: VolumeChange) throws -> Applied.Outcome {
        let key = change.volume
        guard
            let row = try db.row(
                """
                SELECT deleting, coalesce(node IN (SELECT id FROM removed_nodes), 0) AS lost FROM volumes
                WHERE namespace = ? AND name = ?
                """, [key.namespace, key.name])
        else { return .refused(Self.noVolume(key)) }
        if let problem = try refusal(ofTaking: key) { return .refused(problem) }
        if !row.flag("lost"), let problem = try refusal(ofMoving: key) ?? refusal(ofForeignData: key) {
            return .refused(problem)
        }
        try db.run("DELETE FROM volume_users WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
        if row.flag("deleting"), !row.flag("lost") { return .done(.unchanged) }
        try db.run(
            "UPDATE volumes SET deleting = 1, version = ? WHERE namespace = ? AND name = ?",
            [version, key.namespace, key.name])
        if row.flag("lost") { return try removeVolume(change) }
        note(.volume, key, .updated)
        touched.volumes.insert(key)
        return .done(.changed)
    }

    /// While an app uses it, or a job is to.
    private func refusal(ofTaking key: ObjectKey) throws -> Problem? {
        let users = try volumeUsers(key).filter { name in
            try jobRow(key.sibling(name))?.state.isEnded != true
        }
        guard !users.isEmpty else {
            return try StateView(db: db).comingJobs(namespace: key.namespace, naming: key.name).first { job in
                job.spec.mounts.contains { mount in
                    guard case .volume(let name) = mount.source else { return false }
                    return ReplicaVolumes.stands(name, for: key.name)
                }
            }.map { Problem(.volumeInUse, "volume `\(key)` is used by \($0.text)", advice: $0.advice) }
        }
        return Problem(
            .volumeInUse, "volume `\(key)` is used by \(users.map { "app `\($0)`" }.joined(separator: ", "))",
            hint: "delete or change \(users.count == 1 ? "that app" : "those apps") first")
    }

    /// Why `deleteVolume` would not do it.
    func refusal(ofDeleting key: ObjectKey) throws -> Problem? {
        try refusal(ofTaking: key) ?? refusal(ofMoving: key) ?? refusal(ofForeignData: key)
    }

    private func refusal(ofForeignData key: ObjectKey) throws -> Problem? {
        guard try StateView(db: db).volumeData(of: key)?.fault == .foreign else { return nil }
        let restore: FixAction = FixAction(
            .volumeRestore, key, options: [("empty", "")], label: "Restore volume \(key.name) without its data")
        return Problem(
            .conflict, "the directory of volume `\(key)` holds other data, which would be deleted with it",
            advice: "first keep that data as an old copy: \(restore)")
    }

    func removeVolume(_ change: VolumeChange) throws -> Applied.Outcome {
        try db.run(
            "DELETE FROM volumes WHERE namespace = ? AND name = ? AND deleting = 1",
            [change.volume.namespace, change.volume.name])
        if db.changesCount > 0 {
            note(.volume, change.volume, .deleted)
            try forgetMove(of: change.volume)
            try forgetBackups(of: change.volume)
            try forgetData(of: change.volume)
            try forgetOldCopy(change.volume)
            try deleteRecords(ofVolume: change.volume)
            try forgetWeights(in: change.volume)
            try forgetFormerNames(ofVolume: change.volume)
        }
        touched.volumes.insert(change.volume)
        return .done(.changed)
    }

    /// Nobody is left to delete the data of those that were to be deleted.
    func removeVolumes(of node: NodeID) throws {
        let keys = try db.rows(
            "SELECT namespace, name FROM volumes WHERE node = ? AND deleting = 1 ORDER BY namespace, name", [node.raw]
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("name")) }
        for key in keys { _ = try removeVolume(VolumeChange(volume: key)) }
        // A global service no longer needs its volumes of this node, so the user can delete them.
        let uses = try db.rows(
            """
            SELECT u.namespace, u.volume, u.app FROM volume_users u
            JOIN volumes v ON v.namespace = u.namespace AND v.name = u.volume
            WHERE v.node = ? ORDER BY u.namespace, u.volume, u.app
            """, [node.raw])
        for use in uses {
            let (namespace, volume, app) = (use.text("namespace"), use.text("volume"), use.text("app"))
            let services: [ServiceRow] = try serviceRows(ObjectKey(namespace: namespace, name: app))
            guard services.contains(where: { $0.spec.isGlobal && !$0.spec.replicaNumbers(among: [volume]).isEmpty })
            else { continue }
            try db.run(
                "DELETE FROM volume_users WHERE namespace = ? AND volume = ? AND app = ?", [namespace, volume, app])
        }
    }

    /// Apps whose spec or living tasks mount it.
    func volumeUsers(_ key: ObjectKey) throws -> [String] {
        try db.rows(
            "SELECT app FROM volume_users WHERE namespace = ? AND volume = ? ORDER BY app", [key.namespace, key.name]
        ).map { $0.text("app") }
    }

    /// Volumes of the app's specs, also of generations whose tasks may still run and of the release a rollout may go
    /// back to; made when they do not exist.
    func updateVolumeUsers(_ app: ObjectKey) throws {
        try db.run("DELETE FROM volume_users WHERE namespace = ? AND app = ?", [app.namespace, app.name])
        var users: [(spec: ServiceSpec, replicas: [Int])] = []
        for service in try serviceRows(app) where !service.removed {
            users.append(
                (service.spec, try volumeNumbers(of: service.spec, replicas: service.replicas, in: app.namespace)))
        }
        let living = try db.rows(
            """
            SELECT g.service, g.generation, g.spec FROM specs g WHERE g.namespace = ? AND g.app = ? AND EXISTS (
                SELECT 1 FROM tasks t WHERE t.namespace = g.namespace AND t.app = g.app AND t.service = g.service
                    AND t.generation = g.generation AND t.state NOT IN ('stopped', 'failed'))
            ORDER BY g.service, g.generation
            """, [app.namespace, app.name])
        for row in living {
            let spec = try decodeSpec(row.text("spec"))
            var replicas: [Int] = []
            if spec.hasReplicaVolumes {
                replicas = try livingReplicas(app, row.text("service"), row.integer("generation"))
            }
            users.append((spec, replicas))
        }
        if let rollout = try currentRollout(app), rollout.state == .running, let previous = rollout.previousRelease {
            for service in try releaseServices(app, previous) {
                users.append(
                    (service.spec, try volumeNumbers(of: service.spec, replicas: service.replicas, in: app.namespace)))
            }
        }
        for (spec, replicas) in users {
            for mount in spec.mounts {
                guard case .volume(let name) = mount.source else { continue }
                guard !ReplicaVolumes.isOwn(name) else {
                    // Made with the first task of each.
                    for replica in replicas { try use(ReplicaVolumes.name(name, of: replica), by: app) }
                    continue
                }
                _ = try putVolume(PutVolume(volume: ObjectKey(namespace: app.namespace, name: name), node: nil))
                try use(name, by: app)
            }
        }
    }

    func use(_ volume: String, by app: ObjectKey) throws {
        try db.run(
            "INSERT INTO volume_users VALUES (?, ?, ?) ON CONFLICT DO NOTHING", [app.namespace, volume, app.name])
    }

    private func livingReplicas(_ app: ObjectKey, _ service: String, _ generation: Int) throws -> [Int] {
        try db.rows(
            """
            SELECT r.replica FROM tasks t JOIN task_replicas r ON r.task = t.id
            WHERE t.namespace = ? AND t.app = ? AND t.service = ? AND t.generation = ?
                AND t.state NOT IN ('stopped', 'failed') ORDER BY r.replica
            """, [app.namespace, app.name, service, generation]
        ).map { $0.integer("replica") }
    }

    /// Nothing can begin to use what is about to go.
    func refusal(ofUsing volumes: [String], in namespace: String) throws -> Problem? {
        for name in volumes {
            let row = try db.row("SELECT deleting FROM volumes WHERE namespace = ? AND name = ?", [namespace, name])
            guard let row else {
                if let problem = try refusal(ofFormerVolume: ObjectKey(namespace: namespace, name: name)) {
                    return problem
                }
                continue
            }
            guard row.flag("deleting") else { continue }
            return Problem(
                .conflict, "volume `\(ObjectKey(namespace: namespace, name: name))` is being deleted",
                hint: "try again in a moment")
        }
        return nil
    }
}
