// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Decides when backups are restored as a test, and which results raise an alert. Pure.
public enum BackupTestPlan {
    /// By volume: the last scheduled test for each backup target. The volume's node writes it.
    public static let records: RecordType<ObjectKey, [VolumeProof]> = RecordType(
        "volume_backup_test", coding: .snakeCase, owner: { .volume($0) })

    /// A failed test is repeated after this time, or as soon as there is a newer backup.
    static let retryMilliseconds: Int64 = 3_600_000

    /// Whether a test of any kind of backup is due. Call it only if there is a backup.
    /// - Parameters:
    ///   - zone: a `ZoneRule` as text.
    ///   - last: the previous test, and whether it has seen the newest backup.
    public static func isDue(
        _ schedule: String, zone: String, last: (at: Timestamp, hasFailed: Bool, isOfNewest: Bool)?, now: Timestamp
    ) -> Bool {
        guard let last else { return true }
        if last.hasFailed, !last.isOfNewest || now - last.at >= retryMilliseconds { return true }
        let next: Timestamp? = (try? Schedule(schedule))?.next(after: last.at, in: ZoneRule(zone) ?? .utc)
        return next.map { $0 <= now } ?? false
    }

    /// The backups that a test of this schedule expects at its target, newest first.
    /// - Parameter node: the name of the volume's node, which cannot see the directories of other nodes.
    public static func files(of row: VolumeBackupRow, on node: String) -> [VolumeBackupFile] {
        row.rule.retention.kept(row.files, at: \.at).filter {
            $0.place == row.rule.directory && ($0.isRemote || $0.node == node)
        }
    }

    /// The schedules whose newest backup this node tests now.
    public static func due(_ state: StateView, on node: NodeID, now: Timestamp) throws -> [VolumeBackupRow] {
        try state.volumeBackups().filter { row in
            guard let schedule = row.rule.testSchedule, row.nextAt != nil, try state.volume(row.volume)?.node == node,
                let name = try state.node(node)?.name, let newest = files(of: row, on: name).first
            else { return false }
            let last: VolumeProof? = try lastTest(of: row, state)
            return isDue(
                schedule, zone: row.zoneRule, last: last.map { ($0.at, $0.reason != nil, $0.path == newest.path) },
                now: now)
        }
    }

    /// Nil if the schedule has no tests, or none has run.
    public static func lastTest(of row: VolumeBackupRow, _ state: StateView) throws -> VolumeProof? {
        guard row.rule.testSchedule != nil, let volume = try state.volume(row.volume) else { return nil }
        // An unreadable record counts as no test, so the next test replaces it.
        let all: [VolumeProof] = (try? state.get(records, row.volume))?.value ?? []
        // A renamed volume leaves its record under the old name.
        return all.first { VolumeBackupFile.place(of: $0.path) == row.rule.directory && $0.at >= volume.createdAt }
    }

    /// Stores a result, and drops those of schedules that no longer exist.
    public static func change(_ proof: VolumeProof, of row: VolumeBackupRow, _ state: StateView) throws -> Change {
        let others: [VolumeProof] = try state.volumeBackups(of: row.volume)
            .filter { $0.rule.directory != row.rule.directory }.compactMap { try lastTest(of: $0, state) }
        return .changeRecords(ChangeRecords([try records.put(row.volume, [proof] + others)]))
    }

    /// At most one for a volume.
    static func alerts(_ state: StateView) throws -> [Alert] {
        var seen: Set<ObjectKey> = []
        return try state.volumeBackups().compactMap { row in
            let key: ObjectKey = row.volume
            guard let test = try lastTest(of: row, state), let reason = test.reason else { return nil }
            // A user who has repaired the target does not have to wait for the next test.
            if let manual = try state.volumeProof(of: key), manual.at > test.at, manual.reason == nil,
                manual.path == test.path
            {
                return nil
            }
            guard seen.insert(key).inserted else { return nil }
            return Alert(
                rule: "backup_test_failed", kind: "volume", namespace: key.namespace, name: key.name,
                message: "the test restore of volume `\(key)` failed: \(reason.message)",
                advice: "\(FixAction(.volumeBackup, key, options: [("test", "")]))")
        }
    }
}
