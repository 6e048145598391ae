// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import HTTPAPI
package import Model
internal import Orchestrator
internal import Replication
internal import Store

/// Backups of volumes: regular ones, which `VolumeBackupMaker` makes, and those that people ask for. The node that has the volume
/// does the work.
package struct VolumeBackups: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// A bucket is tried more than once, and a repository is opened by a key that takes time.
    static let checkLimit = Duration.seconds(50)

    /// Also of a volume that was deleted.
    /// - Parameters:
    ///   - looks: into directories and buckets; else only the state is asked.
    ///   - place: the target of the schedule that the view's `rule` describes; nil for the first schedule.
    package func volumeBackups(_ key: ObjectKey, looks: Bool, to place: String? = nil) async throws -> VolumeBackupsView
    {
        let (rows, volume, places, nodes) = try await backend.state.read { view in
            (
                try view.volumeBackups(of: key), try view.volume(key),
                try view.backupPlaces(namespace: key.namespace, volume: key.name), try view.nodes()
            )
        }
        guard !rows.isEmpty || !places.isEmpty else {
            guard volume != nil else { throw ClusterVolumes.noVolume(key) }
            let example: FixAction.Options = [("schedule", "0 3 * * *"), ("to", "/mnt/backup")]
            throw Problem(
                .notFound, "no backups are configured for volume `\(key)`",
                advice: "\(FixAction(.volumeBackup, key, options: example, needsInput: true))")
        }
        // Those of a rule stand by themselves where only the state is asked.
        let known = VolumeBackupPlan.present(
            rows.flatMap(\.files) + (looks || rows.isEmpty ? places.flatMap(\.files) : []), seen: [:], on: "")
        let row = rows.first { $0.rule.directory == place } ?? rows.first
        var view = VolumeBackupsView(
            volume: key.name, namespace: key.namespace, rule: row?.rule, nextAt: row?.nextAt,
            runningSince: row?.runningSince, lastAt: row?.lastAt, reason: row?.reason, files: known)
        view.schedules = try await backend.state.read { state in
            try rows.map { row in
                var schedule = BackupScheduleView(
                    rule: row.rule, nextAt: row.nextAt, runningSince: row.runningSince, lastAt: row.lastAt,
                    reason: row.reason)
                schedule.test = try BackupTestPlan.lastTest(of: row, state)
                return schedule
            }
        }
        guard looks else { return view }
        view.faults = []
        guard let node = targetNode(of: volume, among: nodes) else { return view }
        do {
            let seen = try await seenBackups(.look(key), on: node)
            let (there, unreadable) = await confirmed(
                known, of: key, besides: seen, on: node, among: nodes.filter { $0.liveness == .ready })
            view.files = VolumeBackupPlan.present(there + unreadable, seen: Self.byPlace(seen), on: node.name)
            view.faults = seen.compactMap(\.fault)
        } catch {
            view.faults = [
                Reason(.volumeFailed, "cannot list the backups on node `\(node.name)`: \(failureText(error))")
            ]
        }
        return view
    }

    /// The node that opens a volume's targets. Without a node of its own it is a voter, which can decrypt the credentials.
    private func targetNode(of volume: VolumeRow?, among nodes: [NodeRow]) -> NodeRow? {
        let voters = nodes.filter { $0.role == .voter && $0.liveness == .ready }
        return nodes.first { $0.id == volume?.node && $0.liveness != .down }
            ?? voters.first { $0.id == backend.identity.id } ?? voters.first
    }

    /// Deletes all backups of data that no volume has any more, from all known targets of a volume's name.
    /// - Returns: the deleted backups.
    package func deleteBackups(of data: DataID, named key: ObjectKey) async throws -> [VolumeBackupFile] {
        try await backend.core.readBarrier()
        func list() async throws -> [VolumeBackupFile] {
            let view: VolumeBackupsView = try await volumeBackups(key, looks: true)
            if let fault = view.faults?.first {
                throw Problem(
                    .conflict, "cannot list the backups of volume `\(key)`: \(fault.message)",
                    hint: "repair that target, or remove it with --off --forget --to TARGET")
            }
            return view.files.filter { $0.dataId == data }
        }
        let files: [VolumeBackupFile] = try await list()
        let (volumes, nodes): ([VolumeRow], [NodeRow]) = try await backend.state.read {
            (try $0.volumes(), try $0.nodes())
        }
        if let owner = volumes.first(where: { $0.data?.id == data && !$0.deleting }) {
            throw Problem(
                .conflict, "cannot delete the backups of data \(data): it is the data of volume `\(owner.key)`",
                hint: "lower --keep of its schedule")
        }
        guard !files.isEmpty, let usual = targetNode(of: volumes.first { $0.key == key }, among: nodes) else {
            throw Problem(
                .notFound, "volume `\(key)` has no backups of data \(data)",
                hint: "run `hivemind volume backup ls \(key.argument)` to see the IDs")
        }
        for (name, files) in Dictionary(grouping: files, by: { $0.isRemote ? usual.name : $0.node }) {
            // A directory of a node that is gone may be a share that other nodes have, too.
            let node: NodeRow = nodes.first { $0.name == name && $0.liveness == .ready } ?? usual
            _ = try await backend.calls.ask(
                VolumeCall.backups(.delete(key, files)), ofAny: node, deadline: .seconds(3_600))
        }
        let left: [VolumeBackupFile] = try await list()
        guard let first = left.first else { return files }
        throw Problem(
            .conflict,
            "cannot delete \(left.count) of \(plural(files.count, "backup")): `\(first.path)` is on node `\(first.node)`",
            hint: "start that node, and run the command again")
    }

    func seenBackups(_ call: VolumeBackupCall, on node: NodeRow) async throws -> [SeenBackups] {
        try await backend.calls.ask(VolumeCall.backups(call), ofAny: node, deadline: Self.checkLimit).backups ?? []
    }

    /// Asks other nodes for the backups that the state places in their directories. A file may have been deleted, and a new node
    /// may have the name of the one that wrote it.
    /// - Returns: `files` without those that their node does not list, and those of them in a directory that it cannot read.
    func confirmed(
        _ files: [VolumeBackupFile], of key: ObjectKey, besides seen: [SeenBackups], on node: NodeRow,
        among ready: [NodeRow]
    ) async -> (known: [VolumeBackupFile], unreadable: [VolumeBackupFile]) {
        let found = Set(seen.flatMap(\.files).map(\.path))
        var (missing, unreadable) = (Set<String>(), Set<String>())
        for owner in ready where owner.id != node.id {
            let theirs = files.filter { !$0.isRemote && $0.node == owner.name && !found.contains($0.path) }
            guard !theirs.isEmpty else { continue }
            // A node that does not answer lists no directory.
            let listed = Self.byPlace((try? await seenBackups(.look(key), on: owner)) ?? [])
            for file in theirs where listed[file.place]?.contains(where: { $0.path == file.path }) != true {
                missing.insert(file.path)
                if listed[file.place] == nil { unreadable.insert(file.path) }
            }
        }
        return (files.filter { !missing.contains($0.path) }, files.filter { unreadable.contains($0.path) })
    }

    func listed(_ call: VolumeBackupCall, on node: NodeRow) async throws -> [SeenBackups] {
        do { return try await seenBackups(call, on: node) } catch let error as PeerError {
            throw Problem(
                .runtimeUnavailable, "node `\(node.name)` is not responding: \(error.message)",
                hint: "run `hivemind node ls` to check the nodes")
        }
    }

    /// Leaves out the places that could not be listed.
    static func byPlace(_ seen: [SeenBackups]) -> [String: [VolumeBackupFile]] {
        Dictionary(keepingFirst: seen.filter { $0.fault == nil }.map { ($0.place, $0.files) })
    }

    /// - Parameter isFirstNow: one is made at once, beside those of the rule.
    package func putVolumeBackups(
        _ key: ObjectKey, _ rule: VolumeBackupRule, isFirstNow: Bool
    ) async throws -> Written<VolumeBackupsView> {
        let (schedule, zone, next) = try Schedule.checked(rule.schedule, zone: rule.zone ?? "UTC")
        var rule = rule
        rule.schedule = schedule.description
        try await backend.catchUp()
        try await rejectClusterTarget(rule.directory, of: key)
        try await backend.permit(changingBackupsOf: key, to: rule.directory)
        let node = try await backupHome(of: key)
        let use = try await bucketUse(of: rule.directory, rule.bucket, for: key, schedule: rule)
        rule.bucket = use.access
        do {
            _ = try await backend.calls.ask(
                VolumeCall.backups(.check(key, rule.order)), ofAny: node, deadline: Self.checkLimit)
        } catch {
            await note(use.undo, of: key)
            if let problem = error as? Problem {
                throw Problem(problem.code, "node `\(node.name)`: \(problem.detail)", advice: problem.advice).at(
                    "directory")
            }
            throw Problem(
                .conflict, "node `\(node.name)`, which has volume `\(key)`, is not responding: \(failureText(error))",
                hint: "hivemind why node \(node.name)"
            ).because(.nodeUnreachable)
        }
        // It is there now; one that goes later is missed, and not made anew.
        rule.creates = nil
        let before: [VolumeBackupRule] = try await backend.state.read { try $0.volumeBackups(of: key).map(\.rule) }
        let isWaiting: Bool = try await waitsForRestore(key, rule, on: node)
        let (index, effect) = try await backend.write(
            .putVolumeBackup(
                PutVolumeBackup(
                    volume: key, rule: rule, zoneRule: zone.description,
                    nextAt: isWaiting ? nil : isFirstNow ? Clock.now() : next,
                    place: rule.directory)))
        var view = try await volumeBackups(key, looks: false, to: rule.directory)
        view.replaced = before.first { $0.directory == rule.directory }
        return Written(value: view, created: effect == .created, index: index)
    }

    /// Whether a declared schedule would start on a new volume whose earlier data is in the target, as after `down --volumes`
    /// or on a new cluster. Nobody has decided yet that the empty volume takes the place of that data.
    private func waitsForRestore(_ key: ObjectKey, _ rule: VolumeBackupRule, on node: NodeRow) async throws -> Bool {
        let fresh: DataID? = try await backend.state.read { view in
            guard rule.declared == true, let data = try view.volume(key)?.data, data.isFresh,
                try view.volumeBackup(of: key, to: rule.directory)?.nextAt == nil, try view.ownBackups(of: key).isEmpty
            else { return nil }
            return data.id
        }
        guard let fresh else { return false }
        let files: [VolumeBackupFile] = try await listed(.search(key, place: rule.directory, rule.bucket), on: node)
            .flatMap(\.files).filter { VolumeBackupPlan.file(at: $0.path)?.volume == key }
        return !files.isEmpty && !files.contains { $0.dataId == fresh }
    }

    /// The files stay.
    /// - Parameters:
    ///   - place: the target whose schedule ends; nil for all.
    ///   - forgets: the cluster also forgets the target, with its endpoint and its list of backups.
    package func endVolumeBackups(_ key: ObjectKey, to place: String?, forgets: Bool) async throws -> UInt64 {
        let ended = try await backend.state.read { try $0.volumeBackups(of: key) }.map(\.rule).filter {
            place == nil || $0.directory == place
        }
        let hasOwnTarget: Bool = try await backend.state.read {
            try $0.backupPlaces(namespace: key.namespace, volume: key.name).contains { $0.bucket?.isOfCluster != true }
        }
        if let rule = ended.first, rule.isOfCluster, place != nil || !forgets || !hasOwnTarget {
            try await rejectClusterTarget(rule.directory, of: key)
        }
        // Also without a schedule, the cluster's backup needs the list of the volume's files in its target.
        if let place, forgets, try RequestContext.required()?.caller.isRestricted == true {
            try await rejectClusterTarget(place, of: key)
        }
        try await backend.permit(changingBackupsOf: key, to: place)
        let change = PutVolumeBackup(volume: key, rule: nil, place: place, forgets: forgets ? true : nil)
        return try await backend.write(.putVolumeBackup(change)).index
    }

    private func rejectClusterTarget(_ place: String, of key: ObjectKey) async throws {
        let targets = try await backend.state.read { try $0.list(StoredTarget.records).map(\.value.target) }
        guard targets.contains(where: { $0.part(at: place) != nil }) else { return }
        throw Problem(
            .conflict, "`hivemind cluster backup` manages the backups of volume `\(key)` to `\(place)`",
            hint: "use another target; an admin can leave the volume out: hivemind cluster backup exclude \(key.name)"
                + key.namespaceFlag)
    }

    /// Whether a path is one of the volume's own backups in the target of the cluster's backups.
    package func isClusterBackup(_ path: String, of key: ObjectKey) async throws -> Bool {
        try await backend.state.read { view in
            try view.knownBackups(of: key).contains { $0.path == path }
                && view.backupPlaces(namespace: key.namespace, volume: key.name).contains {
                    $0.place == VolumeBackupFile.place(of: path) && $0.bucket?.isOfCluster == true
                }
        }
    }

    /// What is there is found again without it.
    func note(_ change: Change?, of key: ObjectKey) async {
        guard let change else { return }
        // A session can end after its request, and then has no caller.
        do { _ = try await Authority.duty("volume backups").perform { try await backend.write(change) } } catch {
            backend.log.warning(
                "cannot record the result of a backup",
                metadata: ["volume": "\(key)", "reason": "\(failureText(error))"])
        }
    }

    // MARK: - Places

    func backupHome(of key: ObjectKey) async throws -> NodeRow {
        let (volume, nodes) = try await backend.state.read { (try $0.volume(key), try $0.nodes()) }
        guard let volume, !volume.deleting else { throw ClusterVolumes.noVolume(key) }
        try await backend.state.read { try ClusterVolumes.refuseLost(key, in: $0) }
        guard let node = nodes.first(where: { $0.id == volume.node }) else { throw ClusterVolumes.notPlaced(key) }
        return node
    }

    /// What opens a bucket or repository: what is said, or what was said of that place before, for any volume of the namespace. The
    /// state has it then: so the node with the volume is given the keys.
    /// - Parameter schedule: the rule that will use the place; nil for a single backup or restore.
    func bucketUse(
        of place: String, _ given: BucketAccess?, for key: ObjectKey, schedule: VolumeBackupRule? = nil
    ) async throws -> BucketUse {
        guard VolumeBackupOrder.isSealed(place) else { return BucketUse() }
        let isBucket = place.hasPrefix(BucketPlace.scheme)
        let content = isBucket ? "the bucket's access keys" : "the repository password"
        func set(_ name: String, isPlaceholder: Bool = false) -> FixAction {
            let secret: ObjectKey = key.sibling(name)
            return isBucket ? .setBucketKeys(in: secret) : FixAction(.secretSet, secret, needsInput: isPlaceholder)
        }
        let caller = try await backend.currentGrant()
        let (own, choice) = try await backend.state.read { [grants = backend.grants] view in
            var user = caller
            // The leader applies a declaration for the user who deployed it.
            if user == nil, let schedule {
                user = try view.get(StoredGrant.records, try CoreWork(key, .backup(schedule)).grantKey(in: view))?.value
            }
            return (
                try view.backupPlaces(namespace: key.namespace, volume: key.name).first { $0.place == place },
                try TargetChoice(place, given: given, for: key, by: user, isSchedule: schedule != nil, grants, in: view)
            )
        }
        // Other credentials must not replace the mark of the cluster's target.
        if own?.bucket?.isOfCluster == true { return BucketUse(access: own?.bucket) }
        guard let access = choice.access else {
            let create: FixAction = set("NAME", isPlaceholder: true)
            throw Problem(
                .badRequest, "no credentials are configured for `\(place)`",
                advice: "add --credentials NAME, where NAME is a secret with \(content): \(create)"
            ).at("bucket.credentials")
        }
        let secret = key.sibling(access.credentials)
        let versions = try await backend.state.read { try $0.secrets(namespace: secret.namespace, name: secret.name) }
        guard access.isOfCluster || !versions.isEmpty else {
            throw Problem(
                .notFound, "no secret `\(secret)`",
                advice: "create it with \(content): \(set(secret.name))"
            ).at("bucket.credentials").about(Problem.Subject(kind: "secret", secret))
        }
        if let record = choice.record { try await backend.writePrerequisite(.records([record])) }
        if own?.bucket == access { return BucketUse(access: access) }
        try await backend.write(.putBackupPlace(PutBackupPlace(volume: key, place: place, bucket: access)))
        let old = PutBackupPlace(volume: key, place: place, bucket: own?.bucket, forgets: own == nil ? true : nil)
        return BucketUse(access: access, undo: .putBackupPlace(old))
    }
}

struct BucketUse: Sendable {
    /// Nil for a directory, which needs none.
    var access: BucketAccess?
    /// Leads the state back to what it knew of the place, should it not be of use.
    var undo: Change?
}
