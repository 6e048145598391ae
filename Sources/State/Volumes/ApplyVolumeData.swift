// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import GRDB
internal import Model

/// The identity of each volume's data, and which backups belong to it. See ADR 46.
extension Applier {
    func recordVolumeData(_ change: RecordVolumeData) throws -> Applied.Outcome {
        let (key, view) = (change.volume, StateView(db: db))
        guard let volume = try view.volume(key), volume.version == change.version, !volume.deleting,
            let old = volume.data, old.fault != .imported
        else { return .done(.unchanged) }
        var data: VolumeDataRow = old
        switch change.finding {
        case .found(let id) where id.isValid:
            data = VolumeDataRow(id: id, disk: .labelled, isFresh: old.isFresh && id == old.id)
        case .lost(let fault) where old.disk != .new: data.fault = fault
        case .found, .lost: break
        }
        guard data != old else { return .done(.unchanged) }
        try putData(data, of: key)
        guard data.id != old.id || data.fault != old.fault else { return .done(.changed) }
        try touch(volume)
        if data.fault != nil {
            // Running tasks stay: they may hold the last open copy of the files.
            if old.fault == nil { try happened(.volume, key, "lost", app: volume.users.first) }
            return .done(.changed)
        }
        try resumeBackups(of: key, isMoved: old.fault != nil)
        guard old.fault != nil else { return .done(.changed) }
        try happened(.volume, key, "found", app: volume.users.first)
        // A task from before the loss may still have the deleted directory mounted.
        let tasks: [TaskID] = try view.tasks(mounting: [key.name], in: key.namespace)
            .filter { $0.spec.standalone == nil && $0.status.state == .running }.map(\.id)
        return try stopTasks(
            StopTasks(tasks: tasks, reason: Reason(.replaced, "restarts because its volume `\(key.name)` is back")))
    }

    /// Creates a volume whose data only backups have. It is lost and on no node until it is restored.
    /// - Parameter id: nil gives it a new ID.
    func importVolume(_ key: ObjectKey, data id: DataID?) throws -> Problem? {
        if case .refused(let problem) = try putVolume(PutVolume(volume: key, node: nil)) { return problem }
        guard let volume = try StateView(db: db).volume(key), volume.node == nil else {
            return Problem(.conflict, "volume `\(key)` already exists", hint: "restore into another namespace")
        }
        try putData(VolumeDataRow(id: try id ?? newDataID(for: key), disk: .labelled, fault: .imported), of: key)
        try touch(volume)
        return nil
    }

    func touch(_ volume: VolumeRow) throws {
        let key: ObjectKey = volume.key
        try db.run(
            "UPDATE volumes SET version = ? WHERE namespace = ? AND name = ?", [version, key.namespace, key.name])
        note(.volume, key, .updated)
        touched.volumes.insert(key)
        touched.apps.formUnion(volume.users.map { key.sibling($0) })
    }

    // MARK: - IDs

    /// The time and the random ID of a node tell clusters apart. The cluster's ID cannot: a recovery changes it outside the log.
    func newDataID(for key: ObjectKey) throws -> DataID {
        let node: String = try db.row("SELECT id FROM nodes ORDER BY id LIMIT 1")?.text("id") ?? ""
        let seed: String = "\(node) \(index) \(now.milliseconds) \(key.namespace) \(key.name)"
        return DataID(Hexadecimal.text(Array(SHA256.hash(data: Array(seed.utf8)).prefix(6))))
    }

    func putData(_ data: VolumeDataRow, of key: ObjectKey) throws {
        try db.run(
            "INSERT OR REPLACE INTO volume_data VALUES (?, ?, ?, ?, ?, ?)",
            [key.namespace, key.name, data.id.raw, data.disk.rawValue, data.fault?.rawValue, data.isFresh])
        try sortBackups(of: key)
    }

    func editData(of key: ObjectKey, _ edit: (inout VolumeDataRow) throws -> Void) throws {
        guard var data = try StateView(db: db).volumeData(of: key) else { return }
        try edit(&data)
        try putData(data, of: key)
    }

    func createData(of key: ObjectKey) throws {
        // The leader sets a declared schedule again, after it has looked for backups of the deleted volume.
        for row in try StateView(db: db).volumeBackups(of: key) where row.rule.declared == true {
            _ = try putVolumeBackup(PutVolumeBackup(volume: key, rule: nil, place: row.rule.directory))
        }
        try putData(VolumeDataRow(id: try newDataID(for: key), disk: .new, isFresh: true), of: key)
    }

    func forgetData(of key: ObjectKey) throws {
        try db.run("DELETE FROM volume_data WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
    }

    // MARK: - Backups

    /// Leaves each schedule with the backups of the volume's present data, which are the ones that it may delete.
    func sortBackups(of key: ObjectKey) throws {
        let view = StateView(db: db)
        guard let id = try view.volumeData(of: key)?.id else { return }
        for row in try view.volumeBackups(of: key) {
            let others: [VolumeBackupFile] = row.files.filter { $0.dataId ?? id != id }
            try release(others, of: key, expires: true)
            var files: [VolumeBackupFile] = row.files.filter { $0.dataId ?? id == id }
            let places: [BackupPlaceRow] = try view.backupPlaces(namespace: key.namespace, volume: key.name)
            if let place = places.first(where: { $0.place == row.rule.directory }) {
                let own: [VolumeBackupFile] = place.files.filter { $0.expires == true && $0.dataId == id }
                if !own.isEmpty { try setFiles(place.files.filter { !own.contains($0) }, of: place) }
                for var file in own where !files.contains(where: { $0.path == file.path }) {
                    file.expires = nil
                    files.append(file)
                }
            }
            if files != row.files { try setFiles(files.sorted { ($0.at, $0.path) > ($1.at, $1.path) }, of: row) }
        }
    }

    /// Takes the backups after `time` from their schedules for good: they have writes that the volume has lost.
    func keepBackups(of key: ObjectKey, after time: Timestamp) throws {
        for row in try StateView(db: db).volumeBackups(of: key) {
            try release(row.files.filter { $0.at > time }, of: key, expires: false)
            try setFiles(row.files.filter { $0.at <= time }, of: row)
        }
    }

    /// Moves backups of a schedule to the list of their target.
    func release(_ files: [VolumeBackupFile], of key: ObjectKey, expires: Bool) throws {
        for var file in files {
            if expires, file.dataId != nil { file.expires = true }
            try noteBackupPlace(PutBackupPlace(volume: key, place: file.place, file: file))
        }
    }

    func setFiles(_ files: [VolumeBackupFile], of row: VolumeBackupRow) throws {
        try update(row, "files = ?", [try exactText(files)])
    }

    func setFiles(_ files: [VolumeBackupFile], of row: BackupPlaceRow) throws {
        try db.run(
            "UPDATE backup_places SET files = ? WHERE namespace = ? AND volume = ? AND place = ?",
            [try exactText(files), row.volume.namespace, row.volume.name, row.place])
    }
}
