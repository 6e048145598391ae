// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// Where backups of volumes are, and whether one was read whole.
extension Applier {
    /// Of a volume; those used last stay.
    static let backupPlacesMax = 20
    /// Of a place, known beside those that a rule keeps.
    static let backupFilesMax = 100

    func putBackupPlace(_ change: PutBackupPlace) throws -> Applied.Outcome {
        // The volume need not exist: a restore names its source first.
        if change.forgets == true {
            try db.run(
                "DELETE FROM backup_places WHERE namespace = ? AND volume = ? AND place = ? AND files = '[]'",
                [change.volume.namespace, change.volume.name, change.place])
            return .done(.changed)
        }
        try noteBackupPlace(change)
        if let id = change.file?.dataId { try acceptData(id, of: change.volume, in: change.place) }
        try limitTargetsOfDeletedVolumes(in: change.volume.namespace)
        return .done(.changed)
    }

    /// A backup that the user makes of the present data ends the wait of that target's schedule.
    private func acceptData(_ id: DataID, of key: ObjectKey, in place: String) throws {
        let view = StateView(db: db)
        guard try view.volumeData(of: key)?.id == id, let row = try view.volumeBackup(of: key, to: place),
            row.nextAt == nil
        else { return }
        try update(row, "next_at = ?", [(now + Self.resumeDelayMilliseconds).milliseconds])
        touched.volumes.insert(key)
    }

    func noteBackupPlace(_ change: PutBackupPlace) throws {
        let key = change.volume
        let known = try StateView(db: db).backupPlaces(namespace: key.namespace, volume: key.name)
        let old = known.first { $0.place == change.place }
        var files = old?.files ?? []
        if let file = change.file {
            files = ([file] + files.filter { $0.path != file.path }).sorted { ($0.at, $0.path) > ($1.at, $1.path) }
        }
        // The list also holds backups that a schedule will take back.
        let limit: Int = Self.backupFilesMax + min(files.count { $0.expires == true }, VolumeBackupRule.keepMax)
        try db.run(
            """
            INSERT INTO backup_places VALUES (?, ?, ?, ?, ?, ?)
            ON CONFLICT (namespace, volume, place) DO UPDATE SET bucket = excluded.bucket, files = excluded.files,
                used_at = excluded.used_at
            """,
            [
                key.namespace, key.name, change.place, try (change.bucket ?? old?.bucket).map { try exactText($0) },
                try exactText(Array(files.prefix(limit))), now.milliseconds,
            ])
        for row in known.filter({ $0.place != change.place }).dropFirst(Self.backupPlacesMax - 1) {
            try db.run(
                "DELETE FROM backup_places WHERE namespace = ? AND volume = ? AND place = ?",
                [key.namespace, key.name, row.place])
        }
    }

    /// What a rule made is nobody's to delete any more, and stays known.
    func releaseBackups(of row: VolumeBackupRow) throws {
        // A declared schedule comes back with the next `up` or deploy, and the cluster's with `cluster backup`.
        try release(row.files, of: row.volume, expires: row.rule.declared == true || row.rule.isOfCluster)
    }

    func putVolumeProof(_ change: PutVolumeProof) throws -> Applied.Outcome {
        let key = change.volume
        guard try hasVolume(key) else { return .refused(Self.noVolume(key)) }
        var proof = change.proof
        proof.reason = try proof.reason.map(storedForm)
        try db.run(
            """
            INSERT INTO volume_proofs VALUES (?, ?, ?)
            ON CONFLICT (namespace, volume) DO UPDATE SET proof = excluded.proof
            """, [key.namespace, key.name, try exactText(proof)])
        return .done(.changed)
    }

    /// The reason of a failed backup or test as its row keeps it: without a cause, and from level 9 on with its actions.
    func storedForm(of reason: Reason) throws -> Reason {
        try StateMachine.level(db) >= .level9
            ? Reason(reason.code, reason.message, advice: reason.advice) : reason.plain
    }

    private func hasVolume(_ key: ObjectKey) throws -> Bool {
        try StateView(db: db).volume(key).map { !$0.deleting } ?? false
    }

    static func noVolume(_ key: ObjectKey) -> Problem {
        Problem(
            .notFound, "no volume `\(key)`",
            hint: "run `hivemind volume ls\(key.namespaceFlag)` to list the volumes")
    }
}
