// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import Model
internal import Orchestrator
internal import Store
internal import VolumeData

/// Describes each kind of data by its copies. Pure.
struct RiskFacts: Sendable {
    var now: Timestamp
    /// The names of the nodes that are ready or suspect.
    var nodes: [String] = []
    var rule: ClusterBackupRule?
    var status: ClusterBackupStatus?
    /// Whether the caller may run `cluster backup`.
    var isAdmin: Bool = true
    /// The longest time between two runs, by cron expression.
    var pauses: [String: Int64] = [:]

    /// A database archives its commits, and the cluster its changes, within this time.
    private static let continuousSeconds: Int64 = 60

    private var clusterPause: Int64? { rule?.schedule.flatMap { pauses[$0] } }

    private static let hourly: FixAction.Options = FixAction.bucketPlaceholders + [("schedule", "@hourly")]
    /// A restore or a failover by hand would fight the one that is running.
    private static let patience: Hint = "do nothing: the cluster is bringing it back"
    private static let clusterRestore: Hint = "hivemind cluster restore --from TARGET --recovery-code-file FILE"

    /// A directory cannot become safer by another backup to it.
    private var clusterCommand: Hint {
        guard let rule, rule.schedule != nil, directory == nil else {
            return "\(FixAction(.clusterBackup, options: Self.hourly, needsInput: true))"
        }
        return "\(FixAction(.clusterBackup, options: [("now", "")]))"
    }

    /// The cluster's target, if it is a path on the nodes.
    private var directory: String? {
        rule.map(\.target.url).flatMap { Self.isDirectory($0) ? $0 : nil }
    }

    private static func isDirectory(_ place: String) -> Bool {
        place.hasPrefix("/") || place.hasPrefix("\(ResticPlace.scheme)/")
    }

    /// A backup is never as new as the data.
    private func age(_ time: Timestamp) -> Int64 { max(1, (now - time) / 1_000) }

    private func copies(_ files: [VolumeBackupFile], recovery: Hint) -> [HeldData.Copy] {
        files.map { file in
            HeldData.Copy(
                place: file.isRemote ? .remote : .directory(file.place, node: file.node), seconds: age(file.at),
                label: "backup in `\(file.place)`", recovery: recovery)
        }
    }

    private func clusterCopy(seconds: Int64, recovery: Hint?) -> [HeldData.Copy] {
        guard let rule else { return [] }
        return [
            HeldData.Copy(
                place: directory.map { .directory($0, node: nodes.first ?? "") } ?? .remote, seconds: seconds,
                label: "backup in `\(rule.target.url)`", recovery: recovery)
        ]
    }

    /// - Parameters:
    ///   - backups: those of its present data, newest first.
    ///   - isRecovering: an automatic failover or a restore of the cluster is bringing it back.
    func volume(
        _ row: VolumeRow, on node: String, lost: LostVolume?, backups: [VolumeBackupFile],
        schedules: [VolumeBackupRow], standby: StandbyStatus?, exclusion: String?, isRecovering: Bool
    ) -> HeldData {
        let key: ObjectKey = row.key
        var data: HeldData = HeldData(kind: .volume, key: key, volumes: [key.name], exclusion: exclusion)
        (data.needsBackup, data.apps) = (!row.users.isEmpty, row.users)
        // A schedule that fails, or whose directory may die with the node, counts only if there is no better one.
        let active = schedules.filter { $0.nextAt != nil }
        let reliable = active.filter { $0.reason == nil && !Self.isDirectory($0.rule.directory) }
        let pauses: [Int64?] = (reliable.isEmpty ? active : reliable).map {
            $0.rule.isOfCluster ? clusterPause : self.pauses[$0.rule.schedule]
        }
        data.backupSeconds = pauses.compactMap(\.self).min()
        if lost?.fault == nil {
            data.copies = [.init(place: .node(node), seconds: 0, label: "the volume on `\(node)`")]
        }
        if let other = standby?.node, let seconds = standby?.ageSeconds {
            data.copies.append(
                HeldData.Copy(
                    place: .node(other), seconds: max(1, seconds), label: "standby on `\(other)`",
                    recovery: "\(FixAction(.volumeFailover, key))"))
        }
        let restore: FixAction = FixAction(.volumeRestore, key, options: [("from", "latest")])
        data.copies += copies(backups, recovery: "\(restore)")
        let backUp: FixAction = FixAction(.volumeBackup, key, options: Self.hourly, needsInput: true)
        data.backupCommand =
            isAdmin && exclusion == nil
            ? clusterCommand : "\(backUp)"
        if standby == nil, nodes.count > 1 {
            data.copyCommand = "\(FixAction(.volumeStandby, key, options: [("every", "1m")]))"
        }
        if let lost {
            let best: HeldData.Copy? = data.copies.filter { $0.recovery != nil }
                .min { $0.seconds ?? 0 < $1.seconds ?? 0 }
            let last: FixAction = exclusion == nil ? .fileRestore(ofVolume: key) : .emptyRestore(ofVolume: key)
            data.rescue = isRecovering ? Self.patience : best?.recovery ?? "\(last)"
            let cause: String = lost.isNodeDown ? "its node `\(node)` is down" : "its data is lost already"
            data.warning = Reason(.volumeFailed, cause)
        } else if let reason = schedules.compactMap(\.reason).first {
            data.warning = Reason(reason.code, "its last backup failed: \(reason.message)", advice: reason.advice)
        } else if backups.first?.isConsistent == false {
            data.warning = Reason(.volumeFailed, "its latest backup was copied while its files changed")
        } else if !backups.isEmpty, active.isEmpty, exclusion == nil {
            data.warning = Reason(.volumeFailed, "it has no backup schedule", advice: data.backupCommand)
        }
        return data
    }

    /// - Parameters:
    ///   - files: the backups of its replicas' volumes, newest first.
    ///   - isRecovering: a restore of the cluster is bringing it back.
    func database(_ view: DatabaseView, files: [VolumeBackupFile], isRecovering: Bool = false) -> HeldData {
        let key: ObjectKey = view.key
        let restore: Hint = "\(FixAction(.databaseRestore, key))"
        var data: HeldData = HeldData(kind: .database, key: key, volumes: view.members.map(\.volume), needsBackup: true)
        let primaryFirst: [DatabaseView.Member] =
            view.members.filter { $0.role == .primary } + view.members.filter { $0.role != .primary }
        for member in primaryFirst where view.lost != true && member.hasData != false {
            guard let node = member.node else { continue }
            let isComplete: Bool = member.role != .replica || view.members.count == 1
            data.copies.append(
                HeldData.Copy(
                    place: .node(node), seconds: isComplete ? 0 : nil,
                    label: "replica `\(member.name)` on `\(node)`"))
        }
        for target in view.targets ?? [] {
            guard let until = target.restorableUntil else { continue }
            data.copies.append(
                HeldData.Copy(
                    place: .remote, seconds: age(until), label: "backup in `\(target.url)`", recovery: restore))
        }
        data.copies += copies(files, recovery: Self.clusterRestore)
        let archives: Bool = (view.targets ?? []).contains { !$0.cluster || rule?.schedule != nil }
        (data.apps, data.backupSeconds) = ([view.app], archives ? Self.continuousSeconds : clusterPause)
        let backUp = FixAction(.databaseBackup, key, options: FixAction.bucketPlaceholders, needsInput: true)
        data.backupCommand = isAdmin ? clusterCommand : "\(backUp)"
        if view.replicas < 2, nodes.count > 1 {
            data.copyCommand = "\(FixAction(.appScale, view.serviceKey, String(min(3, nodes.count))))"
        }
        let isRestoring: Bool = isRecovering || view.job?.running == true && view.job?.kind == .restore
        if view.lost == true { data.rescue = isRestoring ? Self.patience : restore }
        if let fault = view.targets?.compactMap(\.fault).first {
            data.warning = Reason(.volumeFailed, "its backups fail: \(fault)", hint: view.infoCommand)
        } else if let error = view.verification?.error {
            data.warning = Reason(.volumeFailed, "its last test restore failed: \(error)", hint: view.infoCommand)
        }
        return data
    }

    func image(_ image: ClusterBackupImage, on holders: [String], namespace: String) -> HeldData {
        let name: String = ScopedName(image.name).name
        var data: HeldData = HeldData(kind: .image, key: ObjectKey(namespace: namespace, name: name))
        data.copies = holders.map { HeldData.Copy(place: .node($0), seconds: 0, label: "copy on `\($0)`") }
        if status?.images.contains(where: { $0.digest == image.digest }) == true {
            data.copies += clusterCopy(seconds: 0, recovery: Self.clusterRestore)
        }
        data.backupCommand = isAdmin ? clusterCommand : "keep the image's archive or its source, or ask an admin"
        return data
    }

    func hostPath(_ path: HostPath) -> HeldData {
        var data: HeldData = HeldData(kind: .directory, key: path.key)
        data.apps = path.apps.filter { $0.namespace == path.key.namespace }.map(\.name)
        if let node = path.node {
            data.copies = [HeldData.Copy(place: .node(node), seconds: 0, label: "the directory on `\(node)`")]
        }
        if let reason = path.leftOut {
            data.exclusion = "`\(path.apps[0].name)` writes to it, and backups leave it out, because \(reason.message)"
            data.backupCommand = reason.advice ?? "\(FixAction(.clusterBackupInclude, [path.path]))"
            return data
        }
        (data.needsBackup, data.backupSeconds) = (path.facts?.kind != .missing, clusterPause)
        data.backupCommand = isAdmin ? clusterCommand : "ask an admin to run `hivemind cluster backup`"
        let backup: DirectoryBackup? = status?.directories?.first { path.path.isWithin(directory: $0.path) }
        if let file = backup?.file { data.copies += clusterCopy(seconds: age(file.at), recovery: Self.clusterRestore) }
        if let reason = backup?.failure {
            data.warning = Reason(reason.code, "its last backup failed: \(reason.message)", advice: reason.advice)
        } else if backup?.file?.isConsistent == false {
            data.warning = Reason(.volumeFailed, "its latest backup was copied while its files changed")
        } else if backup != nil, rule?.schedule == nil {
            data.warning = Reason(.volumeFailed, "it has no backup schedule", advice: data.backupCommand)
        }
        return data
    }

    /// Nil if a majority of the voters, or no node at all, outlives the dying nodes.
    func lostQuorum(of voters: [String], dying: [String]) -> Reason? {
        let survivors: [String] = nodes.filter { !dying.contains($0) }
        let left: Int = voters.count(where: survivors.contains)
        guard !dying.isEmpty, !survivors.isEmpty, left * 2 <= voters.count else { return nil }
        return Reason(
            .nodeDown,
            "only \(left) of \(voters.count) voters would remain: changes and the writes of databases stop until you run "
                + "`hivemind cluster recover` on a remaining node")
    }

    /// Nil if the cluster keeps its quorum after the loss of any one node, has lost it already, or has only one node.
    func quorumWarning(voters: [String]) -> RiskReport.Warning? {
        let alive: [String] = voters.filter(nodes.contains).sorted()
        guard alive.count * 2 > voters.count, let first = alive.first, lostQuorum(of: voters, dying: [first]) != nil
        else { return nil }
        let down: [String] = voters.filter { !nodes.contains($0) }.sorted()
        // Finding `too_few_voters`: the cluster has several nodes, but loses its quorum with one.
        return RiskReport.Warning(
            down.isEmpty ? "too_few_voters" : "quorum_at_risk",
            "if \(alive.map { "`\($0)`" }.joined(separator: " or ")) dies, the cluster loses its quorum: changes and the "
                + "writes of databases stop until you run `hivemind cluster recover`",
            advice: down.isEmpty
                ? "a cluster needs three voters to outlive one; add a node with `\(FixAction.anotherNode)`"
                : "start \(down.map { "`\($0)`" }.joined(separator: " and ")) again, or replace it with a new node")
    }

    /// The longest time between two runs of a schedule, in seconds. It ignores changes of daylight saving time.
    static func longestPause(of schedule: Schedule, in zone: ZoneRule, from now: Timestamp) -> Int64? {
        guard let start = schedule.next(after: now, in: zone) else { return nil }
        var (time, longest): (Timestamp, Int64) = (start, 0)
        // A week of runs shows the pauses of nights and weekends, and 13 runs those of months.
        for count in 0..<2_500 {
            guard count < 13 || time - start < 8 * 86_400_000, let next = schedule.next(after: time, in: zone) else {
                break
            }
            (longest, time) = (max(longest, next - time), next)
        }
        return longest / 1_000
    }

    func clusterState() -> HeldData {
        var data: HeldData = HeldData(kind: .cluster, key: ObjectKey(namespace: "", name: "state"))
        data.copies = nodes.map { HeldData.Copy(place: .node($0), seconds: 0, label: "copy on `\($0)`") }
        if let newest = status?.backups.first {
            data.copies += clusterCopy(seconds: age(newest.at), recovery: Self.clusterRestore)
        }
        (data.backupCommand, data.backupSeconds) = (clusterCommand, clusterPause.map { _ in Self.continuousSeconds })
        data.warning = status?.takeover ?? status?.failure ?? status?.test?.failure
        return data
    }
}
