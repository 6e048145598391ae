// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Decides which volumes share a snapshot, and what the user is told about the result. Pure.
struct SnapshotPlan: Sendable {
    let key: ObjectKey
    /// One of the services that write to the volume, as `APP` or `APP/SERVICE`; nil if none is running.
    var writer: String?
    /// An operator runs the writer, and takes a long freeze for a failure.
    var isManaged: Bool = false
    /// Another volume of the same task, which is not copied at the same instant.
    var separate: ObjectKey?
    var baseline: Int = 0

    /// The lease of a database's primary lasts 9 s.
    var freezeLimit: Duration { isManaged ? .seconds(3) : .seconds(10) }

    /// The result if all files are from one instant.
    func consistent(frozenMilliseconds: Int64?) -> CopyConsistency {
        var result: CopyConsistency = CopyConsistency(isConsistent: true, frozenMilliseconds: frozenMilliseconds)
        if let writer, let separate, !isManaged {
            result.notes = [
                "`\(writer)` also writes to volume `\(separate.name)`; to back up both at one instant, give them the same "
                    + "schedule and target"
            ]
        }
        return result
    }

    /// The result if the user has chosen to read the files as they are.
    var unfrozen: CopyConsistency {
        guard let writer else { return CopyConsistency(isConsistent: true) }
        return CopyConsistency(
            isConsistent: false,
            notes: ["`\(writer)` may write to the volume during the copy, so its files may be inconsistent"])
    }

    static func failure(of key: ObjectKey, _ cause: Reason) -> Problem {
        let other: Hint =
            key.isHostDirectory
            ? "stop its app for the backup" : "use --stop, or accept an inconsistent copy with --no-freeze"
        return Problem(
            .conflict,
            "cannot copy \(key.isHostDirectory ? "`\(key.name)`" : "volume `\(key)`") consistently: \(cause.message)",
            advice: Hint.joined([cause.advice, other], separator: "; or "))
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
                return app.sibling(name)
            })
    }
}
