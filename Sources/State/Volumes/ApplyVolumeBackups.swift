// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// Regular backups of volumes.
extension Applier {
    static let backupSchedulesMax = 8
    /// A namespace remembers the backup targets of this many deleted volumes.
    static let deletedVolumesWithTargetsMax = 200
    /// The first backup after a restore waits this long, so that the app is up for its `--before` command.
    static let resumeDelayMilliseconds: Int64 = 60_000

    func putVolumeBackup(_ change: PutVolumeBackup) throws -> Applied.Outcome {
        let level = try StateMachine.level(db), needed = Change.putVolumeBackup(change).level
        guard level >= needed else { return .refused(LevelGap(needed, since: level, []).problem) }
        let (key, view) = (change.volume, StateView(db: db))
        guard let rule = change.rule else { return try endBackups(change) }
        guard let volume = try view.volume(key), !volume.deleting else { return .refused(Self.noVolume(key)) }
        let all = try view.volumeBackups(of: key)
        let own = all.filter { !$0.rule.isOfCluster }
        let known = all.first { $0.rule.directory == rule.directory } ?? (change.place == nil ? own.first : nil)
        guard known != nil || rule.isOfCluster || own.count < Self.backupSchedulesMax else {
            let remove: FixAction = FixAction(
                .volumeBackup, key, options: [("off", ""), ("to", "TARGET")],
                label: "Remove a backup schedule of \(key.name)", needsInput: true)
            return .refused(
                Problem(
                    .conflict, "volume `\(key)` has \(own.count) backup schedules, which is the limit",
                    advice: "remove one: \(remove)"))
        }
        // One that is due, or is being made, is made all the same; but one that is asked for now takes its place.
        let isNow = change.nextAt.map { $0 <= now } ?? false
        let next = isNow ? change.nextAt : known?.nextAt.flatMap { $0 <= now ? $0 : nil } ?? change.nextAt
        let values: [(any DatabaseValueConvertible)?] = [try exactText(rule), change.zoneRule, next?.milliseconds]
        if let known {
            // What was made stays known, so that it does not pile up.
            try update(known, "rule = ?, zone_rule = ?, next_at = ?, reason = NULL", values)
        } else if all.allSatisfy(\.isFurther) {
            try db.run(
                "INSERT INTO volume_backups VALUES (?, ?, ?, ?, ?, NULL, NULL, NULL, '[]')",
                [key.namespace, key.name] + StatementArguments(values))
        } else {
            try db.run(
                "INSERT INTO further_volume_backups VALUES (?, ?, ?, ?, ?, NULL, NULL, NULL, '[]', ?)",
                [key.namespace, key.name] + StatementArguments(values + [rule.directory]))
        }
        // So that what is there can be deleted when its time is over, wherever the next ones go.
        try noteBackupPlace(PutBackupPlace(volume: key, place: rule.directory, bucket: rule.bucket))
        try sortBackups(of: key)
        return .done(known == nil ? .created : .changed)
    }

    private func endBackups(_ change: PutVolumeBackup) throws -> Applied.Outcome {
        let (key, view) = (change.volume, StateView(db: db))
        let all = try view.volumeBackups(of: key)
        // A command for all targets leaves out the cluster's.
        let ended = all.filter { change.place == nil ? !$0.rule.isOfCluster : $0.rule.directory == change.place }
        let forgotten = try view.backupPlaces(namespace: key.namespace, volume: key.name).filter {
            change.forgets == true && (change.place == nil ? $0.bucket?.isOfCluster != true : $0.place == change.place)
        }
        guard !ended.isEmpty || !forgotten.isEmpty else {
            guard let place = change.place, !all.isEmpty else { return .refused(Self.noBackups(key)) }
            let targets: [String] = all.map { "`\($0.rule.directory)`" }
            return .refused(
                Problem(
                    .notFound, "volume `\(key)` has no backup schedule for `\(place)`",
                    hint: "use one of its backup targets: \(targets.joined(separator: ", "))"))
        }
        for row in ended {
            try releaseBackups(of: row)
            let (table, condition, arguments) = Self.address(of: row)
            try db.run("DELETE FROM \(table) WHERE \(condition)", arguments)
        }
        guard change.forgets == true else { return .done(.changed) }
        for row in try view.backupPlaces(namespace: key.namespace, volume: key.name)
        where change.place == nil ? row.bucket?.isOfCluster != true : row.place == change.place {
            try db.run(
                "DELETE FROM backup_places WHERE namespace = ? AND volume = ? AND place = ?",
                [key.namespace, key.name, row.place])
        }
        return .done(.changed)
    }

    private static func address(of row: VolumeBackupRow) -> (table: String, condition: String, StatementArguments) {
        let key = row.volume
        guard row.isFurther else {
            return ("volume_backups", "namespace = ? AND volume = ?", [key.namespace, key.name])
        }
        return (
            "further_volume_backups", "namespace = ? AND volume = ? AND place = ?",
            [key.namespace, key.name, row.rule.directory]
        )
    }

    func update(_ row: VolumeBackupRow, _ columns: String, _ values: [(any DatabaseValueConvertible)?]) throws {
        let (table, condition, arguments) = Self.address(of: row)
        try db.run("UPDATE \(table) SET \(columns) WHERE \(condition)", StatementArguments(values) + arguments)
    }

    static func noBackups(_ key: ObjectKey) -> Problem {
        let schedule: FixAction = FixAction(
            .volumeBackup, key, options: [("schedule", "0 3 * * *"), ("to", "/mnt/backup")], needsInput: true)
        return Problem(.notFound, "volume `\(key)` has no backup schedule", advice: "\(schedule)")
    }

    func recordVolumeBackup(_ change: RecordVolumeBackup) throws -> Applied.Outcome {
        let key = change.volume
        guard let row = try StateView(db: db).volumeBackup(of: key, to: change.place) else { return .done(.unchanged) }
        // The node may have read the list before its backups got their IDs.
        let made: [VolumeBackupFile] = (change.end?.files ?? []).prefix(VolumeBackupRule.keepMax).map { file in
            var file = file
            file.dataId = file.dataId ?? row.files.first { $0.path == file.path }?.dataId
            return file
        }
        // It may also have read it before a failover took some of them from the schedule for good.
        let kept: [String] = try StateView(db: db).backupPlaces(namespace: key.namespace, volume: key.name)
            .flatMap(\.files).filter { $0.dataId != nil && $0.expires != true }.map(\.path)
        let files = try exactText(made.filter { !kept.contains($0.path) })
        guard row.nextAt == change.due else {
            // Another one was asked for while it was made: its time stays, and the file counts.
            guard let end = change.end, end.at > row.lastAt ?? Timestamp(milliseconds: 0) else {
                return .done(.unchanged)
            }
            try update(row, "running_since = NULL, last_at = ?, files = ?", [end.at.milliseconds, files])
            return .done(.changed)
        }
        if let schedule = change.end?.schedule, schedule != row.schedule {
            return .refused(
                Problem(
                    .conflict,
                    "the backup schedule of volume `\(key)` has changed in the meantime"))
        }
        guard let end = change.end else {
            try update(row, "running_since = ?", [now.milliseconds])
            return .done(.changed)
        }
        let failure: String? = try end.reason.map { try exactText(storedForm(of: $0)) }
        try update(
            row, "next_at = ?, running_since = NULL, last_at = ?, reason = ?, files = ?",
            [end.next?.milliseconds, end.at.milliseconds, failure, files])
        if let reason = end.reason {
            try happened(.volume, key, "backup failed", app: try volumeUsers(key).first, detail: reason.message)
        }
        return .done(.changed)
    }

    // MARK: - Targets outlive their volume

    /// The targets stay and the schedules are suspended. They must not run for a new, empty volume of the same
    /// name: its backups would push out the real ones.
    func forgetBackups(of key: ObjectKey) throws {
        try db.run("DELETE FROM volume_proofs WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
        try suspendBackups(of: key)
        try limitTargetsOfDeletedVolumes(in: key.namespace)
    }

    func suspendBackups(of key: ObjectKey) throws {
        for row in try StateView(db: db).volumeBackups(of: key) {
            try update(row, "next_at = NULL, running_since = NULL, reason = NULL", [])
            try noteBackupPlace(PutBackupPlace(volume: key, place: row.rule.directory, bucket: row.rule.bucket))
        }
    }

    /// - Parameter isMoved: the volume has a new node, so the backups that the old one owed are postponed, too.
    func resumeBackups(of key: ObjectKey, isMoved: Bool) throws {
        for row in try StateView(db: db).volumeBackups(of: key) where row.nextAt.map({ isMoved && $0 <= now }) ?? true {
            try update(row, "next_at = ?, running_since = NULL", [(now + Self.resumeDelayMilliseconds).milliseconds])
        }
    }

    func limitTargetsOfDeletedVolumes(in namespace: String) throws {
        let names = try db.rows(
            """
            SELECT volume FROM backup_places WHERE namespace = ?1
                AND volume NOT IN (SELECT name FROM volumes WHERE namespace = ?1)
            GROUP BY volume ORDER BY max(used_at) DESC, volume LIMIT -1 OFFSET ?2
            """, [namespace, Self.deletedVolumesWithTargetsMax]
        ).map { $0.text("volume") }
        for name in names { try dropBackupTargets(of: ObjectKey(namespace: namespace, name: name)) }
    }

    func dropBackupTargets(of key: ObjectKey) throws {
        for table in ["volume_backups", "further_volume_backups", "backup_places"] {
            try db.run("DELETE FROM \(table) WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
        }
    }

    func exactText(_ value: some Encodable) throws -> String {
        String(decoding: try JSON.encodeExact(value), as: UTF8.self)
    }
}
