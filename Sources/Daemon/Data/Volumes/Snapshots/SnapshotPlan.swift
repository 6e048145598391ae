// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store
internal import VolumeDelta

/// Decides how a volume that is in use is copied, and what the user is told about the result. Pure.
struct SnapshotPlan: Sendable {
    /// A snapshot needs as much free space as the volume uses, so larger volumes get one only for a reason.
    static let smallBytes: Int64 = 1 << 30

    let key: ObjectKey
    /// One of the services that write to the volume, as `APP` or `APP/SERVICE`.
    let writer: String
    var freeze: Bool?
    /// The user runs a command before the backup, and so has a way of their own.
    var hasHook: Bool = false
    var database: DatabaseFiles?
    /// Nil if the volume is too large to measure.
    var bytes: Int64?
    /// An operator runs the writer, and takes a long freeze for a failure.
    var isManaged: Bool = false
    /// A volume of the same task with files of the same database server, which is not copied at the same instant.
    var separate: ObjectKey?

    var wantsSnapshot: Bool { freeze ?? (database != nil || bytes ?? .max <= Self.smallBytes) }

    /// The lease of a database's primary lasts 9 s.
    var freezeLimit: Duration { isManaged || database == nil && freeze == nil ? .seconds(3) : .seconds(10) }

    /// The result if all files are from one instant.
    func consistent(frozenMilliseconds: Int64?) -> CopyConsistency {
        var notes: [String] = []
        if let separate {
            notes.append(
                "`\(writer)` also keeps database files in volume `\(separate.name)`, and separate copies do not fit "
                    + "together; give both volumes the same schedule and target, or stop the app for both backups")
        }
        if database == .redisSnapshot, !hasHook {
            notes.append(
                "the backup has only what Redis or Valkey has saved; to include all writes, turn on `appendonly` or use "
                    + "--before 'redis-cli save'")
        }
        return CopyConsistency(isConsistent: separate == nil, frozenMilliseconds: frozenMilliseconds, notes: notes)
    }

    /// The result if the files are read while the app runs.
    /// - Parameter cause: why there is no snapshot; nil if none was wanted.
    /// - Returns: also a fault, if the user depends on a consistent copy.
    func inconsistent(_ cause: Reason?) -> (CopyConsistency, fault: Reason?) {
        let start: String = "`\(writer)` may write to the volume during the backup, so its files may be inconsistent"
        guard let cause else {
            let note: String = freeze == nil ? "\(start); add --freeze or --stop for a consistent copy" : start
            return (CopyConsistency(isConsistent: false, notes: hasHook ? [] : [note]), nil)
        }
        guard freeze ?? (database != nil && !hasHook) else {
            return (CopyConsistency(isConsistent: false, notes: ["\(start): \(cause.message)"]), nil)
        }
        if key.isHostDirectory { return (CopyConsistency(isConsistent: false), cause) }
        let other: String = "use --stop, write a dump with --before, or accept an inconsistent copy with --no-freeze"
        let fault: Reason = Reason(
            .volumeFailed, "cannot copy volume `\(key)` consistently: \(cause.message)",
            hint: cause.hint.map { "\($0); or \(other)" } ?? other)
        return (CopyConsistency(isConsistent: false), fault)
    }

    /// Splits the backups that are due into groups that share one snapshot, because one task writes to their volumes.
    /// - Parameters:
    ///   - others: schedules that may run but are not due. One joins a group if its schedule and target are the same,
    ///     so that the latest backups always fit together.
    ///   - tasks: for each running task, the volumes that it writes to.
    static func groups(
        of due: [VolumeBackupRow], others: [VolumeBackupRow], tasks: [Set<ObjectKey>]
    ) -> [[VolumeBackupRow]] {
        var rest: [VolumeBackupRow] = due
        var groups: [[VolumeBackupRow]] = []
        while !rest.isEmpty {
            let first: VolumeBackupRow = rest.removeFirst()
            var group: [VolumeBackupRow] = [first]
            func joins(_ row: VolumeBackupRow) -> Bool {
                group.count < groupMax && first.rule.freeze != false && row.rule.freeze != false
                    && !group.contains { $0.volume == row.volume }
                    && tasks.contains { $0.contains(first.volume) && $0.contains(row.volume) }
            }
            let isAlike: (VolumeBackupRow) -> Bool = { $0.rule.directory == first.rule.directory }
            for row in rest.filter(isAlike) + rest.filter({ !isAlike($0) }) where joins(row) { group.append(row) }
            rest.removeAll { group.contains($0) }
            for var row in others where isAlike(row) && row.schedule == first.schedule && joins(row) {
                // The state keeps only a backup that is newer than the last one.
                guard let due = first.nextAt, row.lastAt.map({ $0 < due }) ?? true else { continue }
                row.nextAt = due
                group.append(row)
            }
            groups.append(group)
        }
        return groups
    }

    /// The volumes of a group are uploaded at the same time.
    private static let groupMax: Int = 8
}

extension TaskRow {
    /// The volumes that any of its containers can write to.
    var writableVolumes: Set<ObjectKey> {
        Set(
            ownSpec.mounts.compactMap { (mount: MountSpec) -> ObjectKey? in
                guard !mount.readOnly, case .volume(let name) = mount.source else { return nil }
                return ObjectKey(namespace: app.namespace, name: name)
            })
    }
}
