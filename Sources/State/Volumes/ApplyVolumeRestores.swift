// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// Restores that give a volume a new node, and the old copies that they leave behind.
///
/// The new node has all files before the state names it, so a restore that fails changes nothing.
extension Applier {
    func restoreVolume(_ change: RestoreVolume) throws -> Applied.Outcome {
        let key = change.volume
        switch change.step {
        case .begin:
            if let problem = try refusal(ofRestoring: change) { return .refused(problem) }
            try db.run(
                "INSERT OR REPLACE INTO volume_restores VALUES (?, ?, ?, ?)",
                [key.namespace, key.name, change.node.raw, now.milliseconds])
        case .commit:
            guard try StateView(db: db).volumeRestores(on: change.node).contains(where: { $0.volume == key }) else {
                return .refused(
                    Problem(.conflict, "the restore of volume `\(key)` was cancelled", hint: "run the restore again"))
            }
            if try !isFound(change) {
                if let problem = try refusal(ofRestoring: change) { return .refused(problem) }
                if let problem = try commit(change) { return .refused(problem) }
            }
            // Without an ID the node has no files yet, as for a database's new replica.
            try editData(of: key) {
                $0 = VolumeDataRow(
                    id: try change.dataId ?? newDataID(for: key), disk: change.dataId == nil ? .new : .labelled)
            }
            try endRestore(change)
        case .abandon: try endRestore(change)
        case .resumeBackups:
            guard try StateView(db: db).volume(key)?.deleting == false else { return .refused(Self.noVolume(key)) }
            try editData(of: key) { $0.isFresh = false }
            try resumeBackups(of: key, isMoved: false)
        }
        return .done(.changed)
    }

    /// Whether the volume's node has reported the restored files before its commit.
    private func isFound(_ change: RestoreVolume) throws -> Bool {
        guard let id = change.dataId, let volume = try StateView(db: db).volume(change.volume) else { return false }
        return volume.home == change.node && volume.data?.id == id && !volume.deleting
    }

    /// Changes nothing unless all volumes can go.
    func takeOverVolumes(_ takeover: VolumeTakeover) throws -> Problem? {
        let steps: [RestoreVolume] = takeover.volumes.map {
            RestoreVolume(volume: $0, node: takeover.to, step: .commit)
        }
        // The volumes that are mounted with a lost one go with it, although their node is up.
        let hasFault: Bool = try takeover.volumes.contains { try StateView(db: db).volumeData(of: $0)?.fault != nil }
        for step in steps {
            guard let volume = try StateView(db: db).volume(step.volume), volume.node == takeover.from, !volume.deleting
            else { return Problem(.conflict, "volume `\(step.volume)` was moved or deleted during the failover") }
            if let problem = try refusal(ofRestoring: step, mayBeWhole: hasFault) { return problem }
        }
        for step in steps {
            let newer: VolumeBackupFile? = try takeover.copiedAt.flatMap { time in
                try StateView(db: db).ownBackups(of: step.volume).first { $0.at > time }
            }
            _ = try commit(step, origin: " from its standby" + (newer.map { "; backup `\($0.path)` is newer" } ?? ""))
            try editData(of: step.volume) { ($0.disk, $0.fault) = (.unlabelled, nil) }
            if let time = takeover.copiedAt { try keepBackups(of: step.volume, after: time) }
        }
        return nil
    }

    private func endRestore(_ change: RestoreVolume) throws {
        try db.run(
            "DELETE FROM volume_restores WHERE namespace = ? AND volume = ? AND node = ?",
            [change.volume.namespace, change.volume.name, change.node.raw])
    }

    private func refusal(ofRestoring change: RestoreVolume, mayBeWhole: Bool = false) throws -> Problem? {
        let (key, view) = (change.volume, StateView(db: db))
        guard let target = try view.node(change.node) else { return Self.noNode(change.node) }
        guard target.liveness != .down else {
            return Problem(.conflict, "node `\(target.name)` is down", hint: "specify another node with --node")
        }
        guard let volume = try view.volume(key) else { return try refusal(ofTakingName: key) }
        guard try mayBeWhole || view.needsHome(key) else {
            guard !volume.deleting, let home = try volume.node.flatMap(view.node) else {
                return Problem(.conflict, "volume `\(key)` is being deleted", hint: "try again in a moment")
            }
            return Problem(
                .conflict, "volume `\(key)` is on node `\(home.name)`, which is up; its files were not changed",
                hint: "to replace them, run the restore again with --stop")
        }
        if let problem = try refusal(ofPendingCopy: key) { return problem }
        guard let move = try view.volumeMove(of: key), !move.phase.isOver else { return nil }
        if volume.data?.fault != nil, let problem = try refusal(ofMoving: key) { return problem }
        // Removing the node ends the move. If the volume was arriving there, its complete copy on the first node takes over.
        let name: String? = try view.loss(of: volume)?.nodeName
        let remove: FixAction = FixAction(.nodeRemove, [name ?? "NODE"], needsInput: name == nil)
        return Problem(
            .conflict, "volume `\(key)` was being moved when node `\(name ?? "NODE")` went down",
            advice: "try again in a moment; if the node is permanently lost, remove it to end the move: \(remove)")
    }

    private func commit(_ change: RestoreVolume, origin: String = "") throws -> Problem? {
        let (key, view) = (change.volume, StateView(db: db))
        if let volume = try view.volume(key) {
            if let home = volume.node {
                // The restoring node has set its own files aside already.
                let hasFiles: Bool = volume.data?.fault ?? .foreign == .foreign
                if try view.node(home) != nil, home != change.node, hasFiles {
                    try keepOldCopy(of: volume)
                }
                let place: String = home == change.node ? "" : " on another node"
                let reason = Reason(.nodeLost, "its volume `\(key.name)` was restored\(place)")
                for task in try view.tasks(mounting: [key.name], in: key.namespace) { try lose(task.id, reason) }
            }
            try db.run(
                "UPDATE volumes SET node = ?, deleting = 0, version = ? WHERE namespace = ? AND name = ?",
                [change.node.raw, version, key.namespace, key.name])
            // The new node's directory has the present name.
            try db.run(
                "UPDATE former_volumes SET done = 1 WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
            try forgetMove(of: key)
            try forgetOldCopy(key)
            note(.volume, key, .updated)
            touched.volumes.insert(key)
        } else if case .refused(let problem) = try putVolume(PutVolume(volume: key, node: change.node)) {
            return problem
        }
        try resumeBackups(of: key, isMoved: true)
        let users = try volumeUsers(key), name = try view.node(change.node)?.name ?? change.node.raw
        touched.apps.formUnion(users.map { key.sibling($0) })
        try happened(.volume, key, "restored", app: users.first, detail: "on node `\(name)`\(origin)")
        return nil
    }

    // MARK: - Old copies

    private func keepOldCopy(of volume: VolumeRow) throws {
        let (key, view) = (volume.key, StateView(db: db))
        let name = try OldCopyName.make(for: key.name, at: now) { name in
            let other = key.sibling(name)
            return try view.volume(other) != nil || view.formerVolume(other) != nil
        }
        let copy = key.sibling(name)
        _ = try putVolume(PutVolume(volume: copy, node: volume.node))
        try db.run(
            "INSERT OR REPLACE INTO old_volume_copies VALUES (?, ?, ?, 1)",
            [key.namespace, name, try (view.pendingName(of: key) ?? key).name])
    }

    func recordOldCopy(_ change: RecordOldCopy) throws -> Applied.Outcome {
        let (key, view) = (change.volume, StateView(db: db))
        guard try view.node(change.node) != nil else { return .refused(Self.noNode(change.node)) }
        if let volume = try view.volume(key) {
            guard volume.node == change.node else { return .done(.unchanged) }
            try db.run(
                "UPDATE old_volume_copies SET pending = 0 WHERE namespace = ? AND volume = ?",
                [key.namespace, key.name])
            return .done(.changed)
        }
        guard let origin = OldCopyName.origin(of: key.name) else { return .refused(Self.noVolume(key)) }
        let outcome = try putVolume(PutVolume(volume: key, node: change.node))
        guard case .done = outcome else { return outcome }
        try db.run("INSERT OR REPLACE INTO old_volume_copies VALUES (?, ?, ?, 0)", [key.namespace, key.name, origin])
        return outcome
    }

    /// Until the node has renamed the directory, a delete, move or rename would miss the data.
    func refusal(ofPendingCopy key: ObjectKey) throws -> Problem? {
        let view = StateView(db: db)
        guard try view.oldCopies().contains(where: { $0.volume == key && $0.isPending }) else { return nil }
        let name: String? = try view.volume(key)?.node.flatMap(view.node)?.name
        let remove: FixAction = FixAction(.nodeRemove, [name ?? "NODE"], needsInput: name == nil)
        return Problem(
            .conflict, "volume `\(key)` is an old copy on node `\(name ?? "NODE")`, which has not reconnected yet",
            advice: "start that node; if it is permanently lost: \(remove)")
    }

    func forgetOldCopy(_ key: ObjectKey) throws {
        try db.run("DELETE FROM old_volume_copies WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
    }

    /// The machine of a removed node keeps its old copies, and reports them again if it joins a cluster.
    func endRestores(of node: NodeID) throws {
        let view = StateView(db: db)
        try db.run("DELETE FROM volume_restores WHERE node = ?", [node.raw])
        for copy in try view.oldCopies() {
            guard let volume = try view.volume(copy.volume), volume.node == node, volume.users.isEmpty else { continue }
            try db.run(
                "UPDATE volumes SET deleting = 1 WHERE namespace = ? AND name = ?",
                [volume.key.namespace, volume.key.name])
        }
    }
}
