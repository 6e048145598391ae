// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// When regular backups of volumes are due, which of them stay, and when people should look. Pure.
public enum VolumeBackupPlan {
    /// One that has not begun so long after its time is overdue.
    static let patienceMilliseconds: Int64 = 900_000
    /// So is one that takes longer than this.
    static let durationMilliseconds: Int64 = 86_400_000

    /// The backups that a node makes now.
    /// - Parameter homes: where volumes are; one that is nowhere has no files.
    public static func due(
        _ rows: [VolumeBackupRow], on node: NodeID, homes: [ObjectKey: NodeID], now: Timestamp
    ) -> [VolumeBackupRow] {
        rows.filter { row in homes[row.volume] == node && row.nextAt.map { $0 <= now } ?? false }
    }

    /// One that is asked for among regular ones is something to go back to like them: it has their commands unless it names
    /// some.
    public static func order(_ order: VolumeBackupOrder, among rule: VolumeBackupRule?) -> VolumeBackupOrder {
        guard let rule, rule.directory == order.directory else { return order }
        var order = order
        order.freeze = order.freeze ?? rule.freeze
        if order.before == nil, order.after == nil { (order.before, order.after) = (rule.before, rule.after) }
        return order
    }

    /// - Parameters:
    ///   - files: newest first.
    ///   - new: the one that was made, perhaps in the place of one that a crash left unsaid.
    /// - Returns: those that stay, and those whose time is over. Only backups of the same data as `new` count for `keep`.
    public static func sort(
        _ files: [VolumeBackupFile], new: VolumeBackupFile, keep: BackupRetention
    ) -> (stay: [VolumeBackupFile], go: [VolumeBackupFile]) {
        let all = ([new] + files.filter { $0.path != new.path }).sorted { ($0.at, $0.path) > ($1.at, $1.path) }
        let own: [VolumeBackupFile] = all.filter { $0.dataId == new.dataId }
        let kept: [VolumeBackupFile] = keep.kept(own, at: \.at)
        let go: [VolumeBackupFile] = own.filter { !kept.contains($0) }
        return (all.filter { !go.contains($0) }, go)
    }

    /// No two volumes and times have the same. With milliseconds where there are any, as of those that people ask for.
    /// The name carries the data's ID, so that a listing shows it on any cluster.
    public static func fileName(_ volume: ObjectKey, at time: Timestamp, data: DataID? = nil) -> String {
        let text = time.description.dropLast(time.milliseconds % 1_000 == 0 ? 5 : 1)
        let id: String = data.map { "\($0)." } ?? ""
        return "\(nameStart(volume))\(text.filter { $0.isNumber || $0 == "T" })Z.\(id)tar"
    }

    /// What the names of all backups of a volume begin with; neither of its parts has a dot.
    public static func nameStart(_ volume: ObjectKey) -> String { "\(volume.namespace).\(volume.name)." }

    /// The backup that a path names; nil for other files.
    public static func file(at path: String, bytes: Int64 = 0) -> (volume: ObjectKey, file: VolumeBackupFile)? {
        let name: String = String(path.split(separator: "/").last ?? "")
        guard let key = volume(ofFile: name), let at = time(ofFile: name, key) else { return nil }
        var file: VolumeBackupFile = VolumeBackupFile(at: at, path: path, node: "", bytes: bytes)
        let parts: [Substring] = name.split(separator: ".")
        if parts.count == 5 { file.dataId = DataID(String(parts[3])) }
        return (key, file)
    }

    /// The volume that a backup file is named after; nil for other files.
    public static func volume(ofFile name: String) -> ObjectKey? {
        let parts = name.split(separator: ".")
        guard parts.count >= 4 else { return nil }
        let key = ObjectKey(namespace: String(parts[0]), name: String(parts[1]))
        return time(ofFile: name, key) == nil ? nil : key
    }

    /// Nil for a file that is no backup of the volume.
    public static func time(ofFile name: String, _ volume: ObjectKey) -> Timestamp? {
        let start = nameStart(volume)
        let rest: [Substring] = name.dropFirst(start.count).split(separator: ".", omittingEmptySubsequences: false)
        guard name.hasPrefix(start), rest.last == "tar", rest[0].hasSuffix("Z"),
            rest.count == 2 || rest.count == 3 && DataID(String(rest[1])).isValid
        else { return nil }
        let parts = rest[0].dropLast().split(separator: "T").map { Array($0.utf8) }
        guard parts.count == 2, parts[0].count == 8, [6, 9].contains(parts[1].count) else { return nil }
        func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
        let (day, clock) = (parts[0], parts[1])
        return Timestamp(
            "\(text(day[..<4]))-\(text(day[4..<6]))-\(text(day[6...]))T\(text(clock[..<2])):\(text(clock[2..<4])):"
                + "\(text(clock[4..<6])).\(text(clock[6...]))Z")
    }

    /// What there is of a volume's backups.
    /// - Parameters:
    ///   - known: those that were made, as the state has it.
    ///   - seen: what was found, by place. One that nobody could look at is not in it.
    ///   - node: that looked; what lies in directories of others is believed to be there.
    /// - Returns: newest first.
    public static func present(
        _ known: [VolumeBackupFile], seen: [String: [VolumeBackupFile]], on node: String
    ) -> [VolumeBackupFile] {
        var files: [String: VolumeBackupFile] = [:]
        for file in known where seen[file.place] == nil || !file.isRemote && file.node != node {
            files[file.path] = file
        }
        for file in seen.values.joined() {
            var found = file
            if !file.isRemote { found.node = node }
            files[file.path] = known.first { $0.path == file.path && [0, $0.bytes].contains(file.bytes) } ?? found
        }
        return files.values.sorted { ($0.at, $0.path) > ($1.at, $1.path) }
    }

    /// Why the declared schedule of a new volume does not run.
    public static func waiting(_ key: ObjectKey, in place: String) -> Reason {
        let restore: FixAction = VolumeRecovery.restoreLatest(key, stops: true)
        let backup = FixAction(.volumeBackup, key, options: [("to", place)])
        return Reason(
            .waiting,
            "the backups of volume `\(key)` wait for a restore: the volume is new, and `\(place)` holds backups of "
                + "earlier data under its name",
            advice: "restore that data: \(restore); or start the schedule with a backup of the new data: \(backup)"
        )
    }

    /// At most one of each rule for a volume. The schedules of deleted volumes raise none.
    static func alerts(_ state: StateView, now: Timestamp) throws -> [Alert] {
        var ids: Set<String> = []
        let scheduled: [Alert] = try state.volumeBackups().compactMap { row in
            // `volume_lost` explains why a volume without its data gets no backups.
            guard let volume = try state.volume(row.volume), volume.data?.fault == nil else { return nil }
            if row.nextAt == nil, try state.loss(of: volume) != nil, try state.hasStandby(row.volume) { return nil }
            // The cluster resumes its own schedule, and rejects the commands that this alert would advise.
            if row.nextAt == nil, row.rule.isOfCluster { return nil }
            if row.nextAt == nil, row.rule.declared == true, volume.data != nil {
                let why: Reason = waiting(row.volume, in: row.rule.directory)
                let alert: Alert = Alert(
                    rule: "backup_stopped", kind: "volume", namespace: row.volume.namespace, name: row.volume.name,
                    message: why.message, advice: why.advice)
                return ids.insert(alert.id).inserted ? alert : nil
            }
            return alert(row, now: now).flatMap { ids.insert($0.id).inserted ? $0 : nil }
        }
        return scheduled + (try SnapshotFailure.alerts(state, now: now)).filter { !ids.contains($0.id) }
    }

    static func alert(_ row: VolumeBackupRow, now: Timestamp) -> Alert? {
        let key = row.volume
        func alert(_ rule: String, _ message: String) -> Alert {
            Alert(
                rule: rule, kind: "volume", namespace: key.namespace, name: key.name, message: message,
                hint: "hivemind volume backup ls \(key.argument)")
        }
        guard row.nextAt != nil else {
            let restore: FixAction = VolumeRecovery.restoreLatest(key, stops: true)
            let options: FixAction.Options = [("schedule", row.rule.schedule), ("to", row.rule.directory)]
            let backup = FixAction(.volumeBackup, key, options: options)
            var stopped = alert(
                "backup_stopped",
                "the backups of volume `\(key)` to `\(row.rule.directory)` stopped when the volume was deleted or lost")
            stopped.advice = """
                to resume them, replace its files: \(restore); or back up the new data: \(backup); or remove the \
                schedule with --off
                """
            return stopped
        }
        if let due = row.nextAt, now - due > patienceMilliseconds {
            guard let began = row.runningSince else {
                return alert("backup_overdue", "the backup of volume `\(key)` was due at \(due) and has not started")
            }
            if now - began > durationMilliseconds {
                return alert("backup_overdue", "the backup of volume `\(key)` has been running for more than a day")
            }
        }
        guard let reason: Reason = row.reason else { return nil }
        var failed: Alert = alert("backup_failed", "the last backup of volume `\(key)` failed: \(reason.message)")
        failed.advice = reason.advice ?? failed.advice
        return failed
    }
}
