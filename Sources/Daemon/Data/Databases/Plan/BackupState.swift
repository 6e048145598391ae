// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// The backups of a database: its targets, the requests for a backup or a verification, and their results.
extension DatabaseState {
    /// The database's part of the cluster's backups. It is independent of `job`, so neither target delays the other.
    package struct ClusterBackup: Hashable, Codable, Sendable {
        package var rule: DatabaseBackupRule
        package var backups: [DatabaseBackupFile] = []
        package var notes: [String]?
        /// The time of the next full backup, if `rule` has a cron schedule.
        package var dueAt: Timestamp?
        /// The numbers of the last requested backup and of the last one that has ended.
        package var requested: Int = 0
        package var ended: Int = 0
        /// Why the backup `ended` failed.
        package var error: String?
    }

    package var hasBackups: Bool { backup != nil || clusterBackup != nil }

    package var targets: [DatabaseTarget] {
        let own: DatabaseTarget? = backup.map {
            DatabaseTarget(url: $0.repository.url, cluster: false, backups: backups, notes: backupNotes ?? [])
        }
        let cluster: DatabaseTarget? = clusterBackup.map {
            DatabaseTarget(url: $0.rule.repository.url, cluster: true, backups: $0.backups, notes: $0.notes ?? [])
        }
        return [own, cluster].compactMap { $0 }
    }

    /// Whether a user with more permissions has set the backup rule. A declared rule belongs to its app instead.
    /// - Parameter user: nil for all permissions.
    package func protectsBackups(from user: StoredGrant?) -> Bool {
        guard let user, let backup, backup.declared != true else { return false }
        return backupGrant?.exceeds(user) == true
    }

    package func permit(_ user: StoredGrant?, toChangeBackupsOf name: String) throws(Problem) {
        guard protectsBackups(from: user), let user, let owner = backupGrant else { return }
        throw Problem(
            .forbidden,
            "`\(user.name)` has fewer permissions than `\(owner.name)`, who set the backups of database `\(name)`",
            hint: "ask an operator whose token has no limits")
    }

    package mutating func request(_ request: DatabaseBackupRequest, _ view: DatabaseView, by user: StoredGrant? = nil)
        throws(Problem)
    {
        let rule: DatabaseBackupRule = try request.rule(replacing: backup)
        if rule != backup {
            try requireUndeclared(view)
            try permit(user, toChangeBackupsOf: view.name)
        }
        try requirePrimary(view)
        try start(.backup, Order(rule: rule), view)
    }

    package mutating func endBackups(_ view: DatabaseView, by user: StoredGrant? = nil) throws(Problem) {
        try requireUndeclared(view)
        try permit(user, toChangeBackupsOf: view.name)
        removeBackupRule()
    }

    /// Applies the rule that the service declares, or its absence.
    /// - Parameter grant: that of the user who deployed the declaration.
    package mutating func declare(_ declared: DatabaseBackupRule?, grant: StoredGrant?) {
        guard let declared else {
            if backup?.declared == true { removeBackupRule() }
            return
        }
        guard !meets(declared) else { return }
        if backup?.repository.url != declared.repository.url { removeBackupRule() }
        if job?.kind == .backup, order != nil { finishJob(error: "a deploy has changed the backups") }
        (backup, backupGrant) = (declared, grant)
    }

    /// A declaration that only repeats a user's rule, as one of `app export` does, leaves the rule to the user.
    package func meets(_ declared: DatabaseBackupRule) -> Bool {
        guard var backup else { return false }
        // A declaration has no certificates, so the rule keeps those that a user has given.
        backup.repository.authority = nil
        var declared: DatabaseBackupRule = declared
        declared.repository.authority = nil
        var wanted: VolumeBackupRule? = declared.declaration
        if let given = wanted?.bucket, given.endpoint == nil {
            wanted?.bucket?.endpoint = backup.repository.bucket.endpoint
            wanted?.bucket?.region = given.region ?? backup.repository.bucket.region
        }
        return wanted != nil && wanted == backup.declaration
    }

    /// - Parameter rule: nil ends these backups. The files stay in the target.
    package mutating func setClusterBackup(_ rule: DatabaseBackupRule?) {
        guard let rule else { return clusterBackup = nil }
        if clusterBackup?.rule.repository.url != rule.repository.url { clusterBackup = ClusterBackup(rule: rule) }
        clusterBackup?.rule = rule
    }

    /// - Returns: the number that `ClusterBackup.ended` reaches when a backup that starts after this call has ended.
    package mutating func requestClusterBackup(_ view: DatabaseView) throws(Problem) -> Int {
        guard let last = clusterBackup?.requested else {
            throw Problem(.conflict, "database `\(view.name)` is not part of the cluster's backups")
        }
        try requirePrimary(view)
        guard view.members.contains(where: { $0.role == .primary && $0.hasData != nil }) else {
            throw Self.oldTools(view)
        }
        clusterBackup?.requested = last + 1
        return last + 1
    }

    /// Replaces a verification that is running, which may have read the bucket too early for this caller.
    package mutating func requestVerification(_ view: DatabaseView, now: Timestamp) throws(Problem) {
        try requireData(view)
        guard hasBackups else {
            let backUp = FixAction(.databaseBackup, view.key, options: FixAction.bucketPlaceholders, needsInput: true)
            throw Problem(.conflict, "database `\(view.name)` has no backups", advice: "\(backUp)")
        }
        // The replica whose load matters least.
        let ready: [DatabaseView.Member] = [DatabaseView.Member.Role.replica, .sync, .primary].flatMap { role in
            view.members.filter { $0.role == role && ["running", "streaming"].contains($0.state) }
        }
        guard let member = ready.first(where: { $0.hasData != nil }) else {
            throw ready.isEmpty ? Self.noReplica(view) : Self.oldTools(view)
        }
        let last: DatabaseVerification? = verification
        let id: Int = max((last?.id ?? 0) + 1, Int(now.milliseconds / 1_000))
        verification = DatabaseVerification(id: id, replica: member.replica, startedAt: now)
        verification?.previousError = last?.failure
    }

    /// Sets the times of the next full backups. A run that was missed is made up for once.
    /// - Parameter zone: the rule of a time zone's name.
    package mutating func scheduleBackups(zone: (String?) throws -> ZoneRule) throws {
        func next(_ rule: DatabaseBackupRule?, _ backups: [DatabaseBackupFile]) throws -> Timestamp? {
            guard let rule, let schedule = rule.schedule.flatMap({ try? Schedule($0) }),
                let last = backups.last(where: { $0.type == "full" })
            else { return nil }
            // A replica reports `finishedAt`, so the next run may be after the year 9999, which cannot be decoded.
            return schedule.next(after: last.finishedAt, in: try zone(rule.zone)).flatMap { Timestamp($0.description) }
        }
        backupDueAt = try next(backup, backups)
        if let cluster = clusterBackup { clusterBackup?.dueAt = try next(cluster.rule, cluster.backups) }
    }

    /// The schedule of the verifications, and the end of the newest backup.
    /// Nil if they are off, or there is no backup yet.
    package var testSchedule: (cron: String, zone: String?, newest: Timestamp)? {
        let rules: [DatabaseBackupRule] = [backup, clusterBackup?.rule].compactMap { $0 }
        guard let rule = rules.first(where: { $0.testSchedule != DatabaseBackupRule.noTests }),
            let newest = targets.compactMap(\.backups.last?.finishedAt).max()
        else { return nil }
        return (rule.testSchedule ?? VolumeBackupRule.defaultTestSchedule, rule.zone, newest)
    }

    /// Ends a verification whose replica is gone, or which has run for a day.
    package mutating func endStuckVerification(_ view: DatabaseView, now: Timestamp) {
        if !hasBackups { verification = nil }
        guard let test = verification, test.running else { return }
        let isGone: Bool = view.members.first { $0.replica == test.replica }?.isRunning != true
        guard now - test.startedAt > (isGone ? 60_000 : 86_400_000) else { return }
        verification?.running = false
        verification?.error = isGone ? "its replica stopped responding" : "it did not finish within a day"
    }

    mutating func applyBackupResult(_ action: ReplicaHeartbeat.Action, from replica: Int) -> Bool {
        let error: String? = action.error.map { String($0.prefix(1_000)) }
        if action.kind == .verificationEnded {
            guard var test = verification, test.running, test.id == action.job, test.replica == replica else {
                return false
            }
            (test.running, test.error, test.results) = (false, error, Array((action.results ?? []).prefix(2)))
            verification = test
            return true
        }
        guard holder == replica else { return false }
        let files: [DatabaseBackupFile] = action.backups.map { Array($0.prefix(1) + $0.dropFirst().suffix(29)) } ?? []
        let notes: [String]? = action.notes?.isEmpty == false ? action.notes : nil
        if var cluster = clusterBackup, action.url == cluster.rule.repository.url {
            if action.kind == .catalog { (cluster.backups, cluster.notes) = (files, notes) }
            if action.kind == .clusterBackupEnded, let number = action.job, number <= cluster.requested {
                (cluster.ended, cluster.error) = (number, error)
            }
            clusterBackup = cluster
            return true
        }
        guard action.kind == .catalog, let url = backup?.repository.url, action.url ?? url == url else { return false }
        (backups, backupNotes) = (files, notes)
        return true
    }

    /// - Parameter id: the lowest ID that the job may have.
    mutating func start(_ kind: DatabaseView.Job.Kind, _ next: Order, _ view: DatabaseView, id: Int = 1) throws(Problem)
    {
        try checkNoUpgrade(view.key)
        try requireNoJob(view)
        (job, order) = (DatabaseView.Job(id: max(id, nextID), kind: kind), next)
    }

    func requireNoJob(_ view: DatabaseView) throws(Problem) {
        guard let job, job.running else { return }
        throw Problem(
            .conflict, "a \(job.kind.rawValue) of database `\(view.name)` is in progress",
            hint: "wait until `\(view.infoCommand)` no longer shows it")
    }

    static func noReplica(_ view: DatabaseView) -> Problem {
        Problem(.conflict, "database `\(view.name)` has no running replica", hint: "run `\(view.whyCommand)`")
    }

    private mutating func removeBackupRule() {
        (backup, backups, backupGrant, backupNotes, backupDueAt) = (nil, [], nil, nil, nil)
        if job?.kind == .backup, order != nil { finishJob(error: "backups were turned off") }
    }

    private func requirePrimary(_ view: DatabaseView) throws(Problem) {
        try requireData(view)
        guard view.primary != nil else { throw Self.noPrimary(view) }
    }

    private func requireUndeclared(_ view: DatabaseView) throws(Problem) {
        guard backup?.declared == true else { return }
        throw Problem(
            .conflict, "the backups of database `\(view.name)` are declared by app `\(app)`",
            hint: "change `x-hivemind` in the app's Compose file and run `hivemind up`, or push it to its git source")
    }
}

extension DatabaseView.Member {
    var isRunning: Bool { !["stopped", "unreachable", "unknown"].contains(state) }
}
