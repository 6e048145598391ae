// SPDX-License-Identifier: Apache-2.0
internal import Databases
internal import FeatureAPI
internal import GitSources
internal import Model
internal import Store

/// What the cluster's backups know about one volume, and what they do with it. The decisions are pure.
struct ProtectedVolume: Sendable {
    /// A backup rule of the cluster on this volume.
    struct Rule: Hashable, Sendable {
        var rule: VolumeBackupRule
        var nextAt: Timestamp?
        var lastAt: Timestamp?
        var failure: Reason?
    }

    /// A new volume waits this long for its first backup, so that its app has written its first files.
    static let firstDelayMilliseconds: Int64 = Period.milliseconds(30_000)

    var key: ObjectKey
    /// Nil for a deleted volume that still has a rule.
    var createdAt: Timestamp?
    var hasNode: Bool = true
    var isLost: Bool = false
    /// Why it gets no backups.
    var leftOut: String?
    /// The database whose data it holds.
    var database: ObjectKey?
    var rules: [Rule] = []
    /// The newest backup of its present data in the target.
    var newest: VolumeBackupFile?

    /// The writes that make its rules what they should be.
    /// - Parameters:
    ///   - wanted: nil if the cluster makes no backups now.
    ///   - next: the next time of the schedule.
    ///   - requestedAt, ownedSince: see `ClusterBackupStatus`.
    func changes(
        wanted: VolumeBackupRule?, zone: String, next: Timestamp, requestedAt: Timestamp?, ownedSince: Timestamp? = nil,
        now: Timestamp
    )
        -> [PutVolumeBackup]
    {
        var wanted: VolumeBackupRule? = createdAt != nil && leftOut == nil && (hasNode || isLost) ? wanted : nil
        if database != nil { wanted?.freeze = true }
        let removals: [PutVolumeBackup] = rules.filter { $0.rule.directory != wanted?.directory }.map {
            PutVolumeBackup(volume: key, rule: nil, place: $0.rule.directory)
        }
        guard let wanted, let createdAt, !isLost else { return removals }
        let old: Rule? = rules.first { $0.rule.directory == wanted.directory }
        let due: Timestamp
        if let requestedAt, old?.lastAt.map({ $0 < requestedAt }) ?? true {
            guard old?.nextAt != requestedAt || old?.rule != wanted else { return removals }
            due = requestedAt
        } else if let old, let ownedSince, let last = old.lastAt, last < ownedSince {
            let isDue: Bool = old.nextAt.map { ownedSince <= $0 && $0 <= max(now, ownedSince) } ?? false
            guard old.rule != wanted || !isDue else { return removals }
            due = max(now, ownedSince)
        } else if let old, let oldNext = old.nextAt, let last = old.lastAt, newest == nil, old.failure == nil {
            // An import or a restore has replaced the data, so the earlier backups no longer protect it.
            due = min(oldNext, max(now, last + Self.firstDelayMilliseconds))
            guard old.rule != wanted || due < oldNext else { return removals }
        } else if let old, let oldNext = old.nextAt {
            guard old.rule != wanted else { return removals }
            due = old.lastAt == nil ? min(oldNext, next) : next
        } else {
            due = min(next, max(now, createdAt + Self.firstDelayMilliseconds))
        }
        return removals + [
            PutVolumeBackup(volume: key, rule: wanted, zoneRule: zone, nextAt: due, place: wanted.directory)
        ]
    }

    /// Nil for a deleted volume, and for a replica whose database has a line of its own.
    /// - Parameters:
    ///   - since: only a backup from this time on counts.
    ///   - obstacle: why the volume cannot get a rule.
    func piece(in place: String, since: Timestamp?, obstacle: Reason?) -> ClusterBackupPiece? {
        guard createdAt != nil, database == nil || leftOut == nil else { return nil }
        func piece(_ status: ClusterBackupPiece.Status, _ reason: Reason? = nil) -> ClusterBackupPiece {
            ClusterBackupPiece(
                database == nil ? .volume : .database, "\(database ?? key)", status, at: newest?.at,
                bytes: newest?.bytes, reason: reason)
        }
        if let leftOut { return piece(.skipped, Reason(.stopped, leftOut)) }
        if isLost {
            let hint: String = "run `hivemind doctor` to see how to get it back"
            return piece(.failed, Reason(.volumeFailed, "its data is lost, or its node is down", hint: hint))
        }
        guard hasNode else { return piece(.skipped, Reason(.waiting, "it has no data yet")) }
        let rule: Rule? = rules.first { $0.rule.directory == place }
        if let since, rule?.lastAt.map({ $0 < since }) ?? true || rule?.nextAt == since {
            return piece(obstacle == nil ? .pending : .failed, obstacle)
        }
        if let failure = rule == nil ? obstacle : rule?.failure { return piece(.failed, failure) }
        guard let newest, newest.at >= since ?? newest.at else {
            return since == nil ? piece(.pending) : piece(.failed, Reason(.volumeFailed, "no backup was recorded"))
        }
        return piece(.done)
    }
}

extension StateView {
    /// All volumes, and the deleted ones that still have a rule of the cluster.
    func protectedVolumes(_ target: ClusterTarget, _ databases: [DatabaseSummary]) throws -> [ProtectedVolume] {
        let leftOut: [ObjectKey: String] = try volumesLeftOut()
        var found: [ObjectKey: ProtectedVolume] = [:]
        for row in try volumes() where !row.deleting {
            var volume: ProtectedVolume = ProtectedVolume(
                key: row.key, createdAt: row.createdAt, hasNode: row.node != nil, isLost: try loss(of: row) != nil,
                leftOut: leftOut[row.key])
            volume.newest = try ownBackups(of: row.key).first { $0.place == target.volumesPlace(row.key.namespace) }
            if let service = try operatorService(of: row),
                let database = databases.first(where: { $0.app == service.app && $0.service == service.spec.name })
            {
                let isCopied: Bool = !target.takes(database) && database.hasData && database.primaryVolume == row.key
                (volume.database, volume.leftOut) = (database.key, isCopied ? nil : "it is a replica of a database")
            }
            found[row.key] = volume
        }
        for row in try volumeBackups() where row.rule.isOfCluster {
            found[row.volume, default: ProtectedVolume(key: row.volume)].rules.append(
                ProtectedVolume.Rule(rule: row.rule, nextAt: row.nextAt, lastAt: row.lastAt, failure: row.reason))
        }
        return found.values.sorted { $0.key < $1.key }
    }

    /// All databases but those of previews.
    func protectedDatabases() throws -> [DatabaseSummary] {
        let previews: Set<String> = try previewNamespaces()
        return try DatabaseSummary.all(self).filter { !previews.contains($0.key.namespace) }
    }

    /// The volumes that the cluster's backups leave out, each with the reason. It does not list replicas of databases.
    func volumesLeftOut() throws -> [ObjectKey: String] {
        var reasons: [ObjectKey: String] = [:]
        for (app, service) in try declaringServices() {
            let names: [String] = (service.automation?.noClusterBackup ?? []).compactMap(service.volume(at:))
            guard !names.isEmpty else { continue }
            for row in try volumes(namespace: app.namespace)
            where row.users.contains(app.name)
                && names.contains(where: { ReplicaVolumes.stands($0, for: row.key.name) })
            {
                reasons[row.key] = "app `\(app.name)` excludes it"
            }
        }
        for key in try keys(ClusterBackupRule.exclusions) { reasons[key] = "an admin has excluded it" }
        for namespace in try previewNamespaces() {
            for row in try volumes(namespace: namespace) { reasons[row.key] = "it belongs to a preview" }
        }
        for row in try weightsVolumes() { reasons[row.key] = "it holds a model, which can be downloaded again" }
        for row in try oldCopies() { reasons[row.volume] = "it is an old copy" }
        return reasons
    }
}
