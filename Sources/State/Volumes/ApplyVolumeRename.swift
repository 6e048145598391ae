// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// Volumes that get another name while they are in use.
extension Applier {
    /// Those whose column `volume` is the name of one.
    private static let tablesOfVolumes = [
        "volume_users", "volume_moves", "volume_backups", "backup_places", "volume_proofs", "former_volumes",
        "further_volume_backups", "volume_data",
    ]

    func renameVolume(_ change: RenameVolume) throws -> Applied.Outcome {
        let (old, view) = (change.volume, StateView(db: db))
        let new = ObjectKey(namespace: old.namespace, name: change.name)
        if change.isDone == true {
            try db.run(
                "UPDATE former_volumes SET done = 1 WHERE namespace = ? AND name = ? AND volume = ? AND done = 0",
                [old.namespace, old.name, new.name])
            return .done(db.changesCount > 0 ? .changed : .unchanged)
        }
        guard let volume = try view.volume(old), !volume.deleting else {
            // Whoever asks again wants to see it finished.
            if try view.formerVolume(old)?.volume == new { return .done(.unchanged) }
            return .refused(Self.noVolume(old))
        }
        if old == new { return .done(.unchanged) }
        if let problem = try refusal(ofRenaming: old, to: new, view) { return .refused(problem) }

        let users = try volumeUsers(old)
        let tasks = try view.tasks(mounting: [old.name], in: old.namespace).map(\.id)
        try renameInSpecs(old, new.name)
        // A deleted volume may have left its backup targets under the new name.
        try dropBackupTargets(of: new)
        try forgetOldCopy(old)
        try moveRecords(ofVolume: old, to: new)
        try copyGrants([.backup], from: old, to: new)
        for table in Self.tablesOfVolumes {
            try db.run(
                "UPDATE \(table) SET volume = ? WHERE namespace = ? AND volume = ?",
                [new.name, old.namespace, old.name])
        }
        try db.run(
            "UPDATE volumes SET name = ?, version = ? WHERE namespace = ? AND name = ?",
            [new.name, version, old.namespace, old.name])
        try noteFormerVolume(old, now: new)
        for task in tasks {
            try db.run("UPDATE tasks SET version = ? WHERE id = ?", [version, task.raw])
            touched.tasks.insert(task)
            note(.task, old.namespace, task.raw, .updated)
        }
        note(.volume, old, .deleted)
        note(.volume, new, .created)
        try happened(
            .volume, new, "renamed", app: users.first,
            detail: "previous name: \(old.name)")
        touched.volumes.formUnion([old, new])
        touched.apps.formUnion(users.map { ObjectKey(namespace: old.namespace, name: $0) })
        return .done(.changed)
    }

    private func noteFormerVolume(_ old: ObjectKey, now new: ObjectKey) throws {
        // It is called so again.
        try db.run("DELETE FROM former_volumes WHERE namespace = ? AND name = ?", [new.namespace, new.name])
        try db.run(
            "INSERT OR REPLACE INTO former_volumes VALUES (?, ?, ?, ?, 0)",
            [old.namespace, old.name, new.name, now.milliseconds])
        try db.run(
            """
            DELETE FROM former_volumes WHERE namespace = ?1 AND volume = ?2 AND name NOT IN (
                SELECT name FROM former_volumes WHERE namespace = ?1 AND volume = ?2
                ORDER BY done, since DESC, name LIMIT ?3)
            """, [new.namespace, new.name, FormerVolumeTable.countMax])
    }

    /// Somebody wants a volume of that name.
    func forgetFormerVolume(_ key: ObjectKey) throws {
        try db.run("DELETE FROM former_volumes WHERE namespace = ? AND name = ?", [key.namespace, key.name])
    }

    func forgetFormerNames(ofVolume key: ObjectKey) throws {
        try db.run("DELETE FROM former_volumes WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
    }

    // MARK: - What cannot be

    private func refusal(ofRenaming old: ObjectKey, to new: ObjectKey, _ view: StateView) throws -> Problem? {
        if let problem = try refusal(ofMoving: old) { return problem }
        if let other = try view.volume(new) {
            return Problem(
                .conflict,
                "volume `\(new)` already exists"
                    + (other.deleting ? " and is being deleted" : ""),
                hint: other.deleting ? "try again in a moment" : "choose another name")
        }
        if let problem = try refusal(ofTakingName: new) { return problem }
        if let model = try db.row(
            "SELECT weights FROM weights_volumes WHERE namespace = ? AND volume = ?", [old.namespace, old.name])
        {
            return Problem(
                .conflict,
                "cannot rename volume `\(old)`: it holds the files of model "
                    + "`\(model.text("weights"))`",
                hint: "copy it instead: hivemind volume clone \(old.name) \(new.argument)")
        }
        if let job = try view.comingJobs(namespace: old.namespace, naming: old.name).first(where: {
            $0.spec.volumes(of: [Int]()).contains(old.name)
        }) {
            return Problem(.volumeInUse, "volume `\(old)` is used by \(job.text)", advice: job.advice)
        }
        for user in try volumeUsers(old) {
            let key: ObjectKey = ObjectKey(namespace: old.namespace, name: user)
            guard let job = try jobRow(key), !job.state.isEnded else { continue }
            return Problem(
                .volumeInUse, "volume `\(old)` is used by job `\(user)`",
                advice: "wait for the job to finish, or cancel it: \(FixAction(.jobCancel, key))")
        }
        return try refusal(ofNumbered: [old, new])
    }

    /// Names of volumes that replicas have for themselves come from their service.
    private func refusal(ofNumbered keys: [ObjectKey]) throws -> Problem? {
        for row in try db.rows(
            "SELECT app, service, spec FROM specs WHERE namespace = ? AND instr(spec, ?) > 0 ORDER BY app, service",
            [keys[0].namespace, ReplicaVolumes.placeholder])
        {
            for case .volume(let name) in try decodeSpec(row.text("spec")).mounts.map(\.source) {
                guard let key = keys.first(where: { ReplicaVolumes.replica(of: $0.name, named: name) != nil }) else {
                    continue
                }
                return Problem(
                    .conflict,
                    "`\(key.name)` is the name of a per-replica volume: service `\(row.text("service"))` "
                        + "of app `\(row.text("app"))` mounts `\(name)`",
                    hint: "copy it instead: hivemind volume clone")
            }
        }
        return nil
    }

    /// The directory of that name is still another volume's.
    func refusal(ofTakingName key: ObjectKey) throws -> Problem? {
        guard let former = try StateView(db: db).formerVolume(key), !former.isDone else { return nil }
        return Self.unfinished(former)
    }

    /// Nothing else is done with a volume whose directory still has the name of before.
    func refusal(ofUnfinishedName key: ObjectKey) throws -> Problem? {
        guard let former = try StateView(db: db).pendingName(of: key) else { return nil }
        return Self.unfinished(FormerVolumeRow(former: former, volume: key, isDone: false))
    }

    private static func unfinished(_ row: FormerVolumeRow) -> Problem {
        Problem(
            .conflict,
            "the node of volume `\(row.volume)` has not finished the previous rename",
            hint: "finish that rename first: hivemind volume rename \(row.former.name) "
                + "\(row.volume.argument)")
    }

    /// A former name would stand for a new, empty volume, which nobody means.
    func refusal(ofFormerVolume key: ObjectKey) throws -> Problem? {
        guard let former = try StateView(db: db).formerVolume(key) else { return nil }
        return Problem(
            .conflict,
            "volume `\(key)` was renamed to `\(former.volume.name)`",
            hint: "use --volume \(former.volume.name):PATH, or create an empty volume: hivemind volume "
                + "create \(key.argument)")
    }

    // MARK: - Specs

    /// Those of now, and of all releases that an app may go back to.
    private func renameInSpecs(_ old: ObjectKey, _ name: String) throws {
        let word = "\"\(old.name)\""
        func renamed(_ spec: ServiceSpec) -> ServiceSpec {
            var spec = spec
            for index in spec.mounts.indices where spec.mounts[index].source == .volume(old.name) {
                spec.mounts[index].source = .volume(name)
            }
            return spec
        }
        for row in try db.rows(
            """
            SELECT app, service, generation, spec FROM specs WHERE namespace = ? AND instr(spec, ?) > 0
            ORDER BY app, service, generation
            """, [old.namespace, word])
        {
            let spec = try decodeSpec(row.text("spec")), next = renamed(spec)
            guard next != spec else { continue }
            try db.run(
                "UPDATE specs SET spec = ? WHERE namespace = ? AND app = ? AND service = ? AND generation = ?",
                [
                    try encodeText(next), old.namespace, row.text("app"), row.text("service"),
                    row.integer("generation"),
                ])
        }
        for (table, column) in [("releases", "services"), ("release_notes", "given_up")] {
            for row in try db.rows(
                """
                SELECT app, release, \(column) AS services FROM \(table)
                WHERE namespace = ? AND \(column) IS NOT NULL AND instr(\(column), ?) > 0 ORDER BY app, release
                """, [old.namespace, word])
            {
                var services = try ReleaseService.all(row.text("services"))
                for index in services.indices { services[index].spec = renamed(services[index].spec) }
                try db.run(
                    "UPDATE \(table) SET \(column) = ? WHERE namespace = ? AND app = ? AND release = ?",
                    [try encodeText(services), old.namespace, row.text("app"), row.integer("release")])
            }
        }
    }
}
