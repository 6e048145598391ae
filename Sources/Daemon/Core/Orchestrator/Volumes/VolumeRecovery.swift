// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Decisions about volumes that are lost: what to tell the user, which node takes over, and from which backup.
/// Pure.
public enum VolumeRecovery {
    static func restoreLatest(_ key: ObjectKey, stops: Bool = false) -> FixAction {
        FixAction(.volumeRestore, key, options: [("from", "latest")] + (stops ? [("stop", "")] : []))
    }

    /// Names the node, the age of the latest backup and the command that brings the volume back.
    public static func reason(_ lost: LostVolume, in state: StateView, now: Timestamp) throws -> Reason {
        let key = lost.volume.key
        var fact: String = Self.fact(of: lost)
        if let service = try state.operatorService(of: lost.volume) { return advice(for: service, lost, fact) }
        let standby: (at: Timestamp?, isAutomatic: Bool)? = try state.standbyCopy(of: key)
        if standby?.isAutomatic == true, lost.fault == nil {
            return Reason(
                .volumeElsewhere, "\(fact); a failover is pending",
                hint: "do nothing; if the app does not start within a minute, `hivemind volume info \(key.argument)` "
                    + "shows why")
        }
        var wait: Hint = lost.isNodeDown ? "start that node, or " : ""
        if lost.fault == .missing || lost.fault == .foreign {
            wait = "mount its disk or move its directory back on that node, or "
        }
        let failover: Hint = "\(wait)use its standby: \(FixAction(.volumeFailover, key))"
        if try state.hasStandby(key) { wait = "\(failover); or " }
        var backups = try state.ownBackups(of: key)
        if backups.isEmpty {
            backups = try state.knownBackups(of: key)
            if backups.first?.dataId != nil { fact += "; only earlier data under its name was backed up" }
        }
        // A restore would also overwrite the newer copy.
        if let copied: Timestamp = standby?.at, !backups.contains(where: { $0.at > copied }) {
            return Reason(.volumeElsewhere, "\(fact); its standby has the newest copy", advice: failover)
        }
        // The directories of a node that is up can be read.
        let lostNode: String? = lost.fault == nil ? lost.nodeName : nil
        // A directory of the lost node can be read only if it is a share, so other backups come first.
        guard let latest = backups.first(where: { $0.isRemote || $0.node != lostNode }) ?? backups.first else {
            let label: String = "Restore volume \(key.name)"
            let file = FixAction(.volumeRestore, key, "FILE", label: "\(label) from a file", needsInput: true)
            let empty = FixAction(.volumeRestore, key, options: [("empty", "")], label: "\(label) without its data")
            return Reason(
                .volumeElsewhere, "\(fact); it has no known backup",
                advice: "\(wait)restore your own copy: \(file); or start without the data: \(empty)")
        }
        let isOnLostNode = !latest.isRemote && latest.node == lostNode
        return Reason(
            .volumeElsewhere,
            "\(fact); its latest backup is \(age(now - latest.at)) old (\(latest.at))"
                + (isOnLostNode ? ", in `\(latest.place)` on that node" : "")
                + (latest == backups.first ? "" : "; a newer backup is in a directory on that node"),
            advice: "\(wait)restore it\(lost.fault == nil ? " on another node" : ""): \(restoreLatest(key))")
    }

    private static func fact(of lost: LostVolume) -> String {
        let (key, node): (ObjectKey, String) = (lost.volume.key, lost.nodeName)
        if let fault = lost.fault { return fact(fault, of: key, on: node) }
        return lost.volume.node?.isBeforeRestore == true
            ? "volume `\(key)` is lost: node `\(node)` was restored from a cluster backup without its data"
            : "volume `\(key)` is on node `\(node)`, which \(lost.isNodeRemoved ? "was removed" : "is down")"
    }

    public static func fact(_ fault: VolumeDataRow.Fault, of key: ObjectKey, on node: String) -> String {
        switch fault {
        case .missing: "volume `\(key)` is lost: its data is missing on node `\(node)`"
        case .foreign: "volume `\(key)` is lost: its directory on node `\(node)` holds other data"
        case .imported: "volume `\(key)` is lost: its data has not been restored since the cluster restore"
        }
    }

    /// `volume restore` rejects the volume of a database's replica.
    private static func advice(for service: ServiceRow, _ lost: LostVolume, _ fact: String) -> Reason {
        let namespace: String = lost.volume.key.namespace
        let scope: String = ObjectKey.flag(namespace: namespace)
        let database: String = service.app.name + (service.name == service.app.name ? "" : "/\(service.name)")
        var hint: Hint =
            service.replicas > 1
            ? "the database rebuilds the replica from its primary, on a node that has no other replica"
            : "the database has no other replica, so restore it from its backups"
        if lost.isNodeDown {
            hint =
                "start that node; if it is permanently lost, run `\(FixAction(.nodeRemove, [lost.nodeName]))`: \(hint)"
        }
        return Reason(
            .volumeElsewhere, "\(fact); it holds a replica of database `\(database)`",
            advice: "\(hint); see `hivemind database info \(database)\(scope)`")
    }

    public static func age(_ milliseconds: Int64) -> String {
        let seconds = max(0, milliseconds / 1_000)
        if seconds < 120 { return "\(seconds)s" }
        if seconds < 7_200 { return "\(seconds / 60)m" }
        return seconds < 172_800 ? "\(seconds / 3_600)h" : "\(seconds / 86_400)d"
    }

    /// One alert for each lost volume that an app uses, that has backups, or whose node is up. Model files are fetched again instead.
    static func alerts(_ state: StateView, now: Timestamp) throws -> [Alert] {
        let lost = try state.lostVolumes()
        guard !lost.isEmpty else { return [] }
        let (models, backedUp) = (Set(try state.weightsVolumes().map(\.key)), try state.volumesWithBackups())
        return try lost.compactMap { lost in
            let key = lost.volume.key
            let isWanted: Bool = lost.fault != nil || !lost.volume.users.isEmpty || backedUp.contains(key)
            guard !models.contains(key), isWanted else { return nil }
            let why = try reason(lost, in: state, now: now)
            return Alert(
                rule: "volume_lost", kind: "volume", namespace: key.namespace, name: key.name, message: why.message,
                advice: why.advice)
        }
    }

    // MARK: - The new node

    /// The node for a restored volume: the one with the volumes that are mounted beside it, else one that can run its apps. If no
    /// node can, the data is restored all the same, and `why` explains the app.
    /// - Parameter preferred: comes first among equal nodes.
    /// - Returns: nil if no node is ready and active.
    public static func target(
        for key: ObjectKey, preferred: NodeID?, in state: StateView, now: Timestamp
    ) throws -> NodeRow? {
        let services = try state.services(namespace: key.namespace).filter { !$0.removed }
        let group = Set(
            VolumeMovePlan.group(of: key.name, among: services).map { key.sibling($0) })
        let homes = Set(try group.compactMap { try state.volume($0)?.node })
        let users: [ServiceRow] = services.flatMap { service -> [ServiceRow] in
            guard service.spec.hasReplicaVolumes else { return [service] }
            return ReplicaVolumes.numbers(of: service.replicas).map { service.replica($0) }
        }.filter { $0.spec.volumes(of: [Int]()).contains(key.name) }
        let scheduler = Scheduler(try ClusterPicture(state), now: now)
        var counts: [NodeID: Int] = [:]
        for (volume, node) in try state.volumeHomes() where volume.namespace == key.namespace {
            counts[node, default: 0] += 1
        }
        func rank(_ node: NodeRow) -> (Int, Int, Int, Int, String) {
            let refusals = users.count { scheduler.refusal(of: $0, on: node.id, with: group) != nil }
            return (
                homes.contains(node.id) ? 0 : 1, refusals, node.id == preferred ? 0 : 1, counts[node.id] ?? 0, node.name
            )
        }
        return try state.nodes().filter { $0.liveness == .ready && $0.availability == .active }
            .map { (node: $0, rank: rank($0)) }.min { $0.rank < $1.rank }?.node
    }

    // MARK: - The backup

    /// The newest backup that the restoring node can read, and the newest one after it that it cannot.
    /// - Parameters:
    ///   - known: the backups in the state.
    ///   - seen: the backups that the restoring node found, by target. A target that did not answer is missing.
    ///   - node: the name of the restoring node.
    ///   - ready: the names of the nodes that answer.
    /// - Returns: a file that the node has found itself names that node, also if another one wrote it to a shared directory.
    public static func latest(
        known: [VolumeBackupFile], seen: [String: [VolumeBackupFile]], on node: String, ready: Set<String>
    ) -> (file: VolumeBackupFile?, skipped: VolumeBackupFile?) {
        let found = Set(seen.values.joined().map(\.path))
        let files = VolumeBackupPlan.present(known, seen: seen, on: node)
        let readable = files.first { file in
            found.contains(file.path) || !file.isRemote && file.node != node && ready.contains(file.node)
        }
        guard var file = readable else { return (nil, files.first) }
        let skipped = files.first { $0.at > file.at }
        if found.contains(file.path) { file.node = node }
        return (file, skipped)
    }

    /// The backups that `latest` chooses from. If the volume's data has backups, those of other data do not count.
    /// A backup without an ID may be of any data.
    /// - Parameter isWaiting: the volume is new and waits for a restore, so the backups of earlier data come first.
    public static func candidates(
        among files: [VolumeBackupFile], for data: DataID?, isWaiting: Bool = false
    ) -> [VolumeBackupFile] {
        guard let data, files.contains(where: { $0.dataId == data }) else { return files }
        if isWaiting, files.contains(where: { $0.dataId != data }) { return files.filter { $0.dataId != data } }
        return files.filter { $0.dataId ?? data == data }
    }

    /// The newest backup of each body of data other than that of `chosen`, newest first and at most five.
    public static func others(than chosen: VolumeBackupFile, among files: [VolumeBackupFile]) -> [VolumeBackupFile] {
        var seen: Set<DataID?> = [chosen.dataId]
        let sorted: [VolumeBackupFile] = files.sorted { ($0.at, $0.path) > ($1.at, $1.path) }
        return Array(sorted.filter { $0.path != chosen.path && seen.insert($0.dataId).inserted }.prefix(5))
    }

    /// The ID that a volume has after the restore of `file`. A backup of the same volume continues its data.
    /// - Returns: nil for new data: a copy under another name, or a backup without an ID.
    public static func continuedData(
        of file: VolumeBackupFile, into key: ObjectKey, in state: StateView
    ) throws -> DataID? {
        guard let id = file.dataId else { return nil }
        let named: ObjectKey? = VolumeBackupPlan.file(at: file.path)?.volume
        // The backups of a renamed volume have its former name.
        if try named?.namespace == key.namespace && state.volume(key)?.data?.id == id { return id }
        guard try named == key || state.knownBackups(of: key).contains(where: { $0.path == file.path }) else {
            return nil
        }
        let isTaken: Bool = try state.volumes(namespace: key.namespace).contains {
            $0.data?.id == id && OldCopyName.origin(of: $0.key.name) == nil
        }
        return isTaken ? nil : id
    }

    /// How to reach `place`, from the options of the request and the targets that the namespace has used.
    ///
    /// An endpoint that the request leaves out comes from the closest target in the same bucket, or else from a target with the
    /// same keys. So keys for the user's own server are never sent to Amazon.
    /// - Parameter known: the most recently used first.
    /// - Returns: nil if the request names no credentials and none are known.
    public static func access(
        to place: String, given: BucketAccess?, for key: ObjectKey, known: [BackupPlaceRow]
    ) -> BucketAccess? {
        let isBucket = place.hasPrefix(BucketPlace.scheme)
        func bucket(_ place: String) -> String? { (try? BucketPlace(place))?.bucket }
        func closeness(_ row: BackupPlaceRow) -> (Int, Int)? {
            guard let access = row.bucket else { return nil }
            if row.place == place { return (row.volume == key ? 4 : 3, 0) }
            if place.hasPrefix("\(row.place)/") { return (2, row.place.utf8.count) }
            guard isBucket, row.place.hasPrefix(BucketPlace.scheme) else { return nil }
            if bucket(row.place) == bucket(place) { return (1, 0) }
            return access.credentials == given?.credentials ? (0, 0) : nil
        }
        var closest: (access: BucketAccess?, closeness: (Int, Int))?
        for row in known {
            guard let value = closeness(row), closest.map({ value > $0.closeness }) ?? true else { continue }
            closest = (row.bucket, value)
        }
        guard var access = given else { return closest?.access }
        if access.endpoint == nil {
            access.endpoint = closest?.access?.endpoint
            access.region = access.region ?? closest?.access?.region
        }
        return access
    }
}
