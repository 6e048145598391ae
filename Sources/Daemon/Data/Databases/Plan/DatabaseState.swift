// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model
package import Store

/// The replicated state of a database. It belongs to the data volumes, so it outlives the app. Replicas are named by number.
package struct DatabaseState: Hashable, Codable, Sendable {
    /// The input of the running job.
    package struct Order: Hashable, Codable, Sendable {
        /// For a backup: it takes effect once the primary has reached its bucket.
        package var rule: DatabaseBackupRule?
        package var repository: DatabaseRepository?
        package var source: String?
        package var microseconds: Int64?
        package var dataId: String?
        /// The replica's volume already holds a copy of the primary's volume.
        package var fromVolume: Bool?
        /// The replica that restores. The primary makes backups.
        package var replica: Int?
    }

    /// Lease holder and backup settings, by the name of the data volumes with the placeholder for the replica.
    package static let records: RecordType<ObjectKey, DatabaseState> = RecordType(
        "database", coding: .snakeCase)

    /// Tells its backups from those of an earlier database with the same name.
    package var id: String
    package var app: String
    package var service: String
    package var synchronous: Bool
    /// The keeper that times the lease.
    package var keeper: String = ""
    /// Counts the changes of `holder`, `lastPrimary` and `standby`, for compare-and-set.
    package var revision: Int = 1
    /// Names the data directory. Each restore starts a new epoch.
    package var epoch: Int = 0
    /// PostgreSQL's identifier of the data; nil until the first replica has created it.
    package var systemId: String?
    /// The replica with the lease. No other one may accept writes.
    package var holder: Int?
    /// From the report with which `holder` last renewed its lease. A new keeper may never hear from that replica.
    package var shortLease: Bool?
    /// With synchronous replication, this replica and `standby` are known to have every acknowledged commit.
    package var lastPrimary: Int = 1
    package var standby: Int?
    /// With asynchronous replication, the replicas that were keeping up with the last primary.
    package var followers: [Int] = []
    /// Whether the operator created the password secret, and may therefore delete it.
    package var ownsPassword: Bool = false
    /// Whether the secret with the URL for apps is the operator's. A user may have had a secret with that name before.
    package var ownsAppSecret: Bool?
    /// The digest of the image that the primary has run last. A replica with another image checks it against the data.
    package var servedImage: String?
    /// The major version of PostgreSQL that the data has.
    package var version: Int?
    /// The latest one.
    package var upgrade: Upgrade?
    package var upgradeGrant: StoredGrant?
    /// The data from before upgrades, oldest first.
    package var oldData: [OldData]?
    /// Replicas delete the data from before the upgrades up to this epoch.
    package var deletedOldData: Int?
    /// The images that cannot run the data since the last upgrade or undo, and the one that it deployed.
    package var unfitImages: [DatabaseImage]?
    package var fittingImage: DatabaseImage?
    /// The newest timeline that a primary has reported.
    package var timeline: Int = 0
    /// Whether commits wait when no standby is connected.
    package var needsStandby: Bool
    /// The replica whose lease expired last.
    package var deposed: Int?
    package var switchoverTo: Int?
    package var backup: DatabaseBackupRule?
    package var backups: [DatabaseBackupFile] = []
    /// See `DatabaseTarget.notes`.
    package var backupNotes: [String]?
    /// The time of the next full backup, if `backup` has a cron schedule.
    package var backupDueAt: Timestamp?
    package var clusterBackup: ClusterBackup?
    package var verification: DatabaseVerification?
    package var lost: Loss?
    package var job: DatabaseView.Job?
    package var order: Order?
    /// The creation times of the volumes that the operator must delete. A later volume with the same name stays.
    package var discarded: [Timestamp]?
    /// The grants of the callers that chose the bucket of `backup`, gave `order`, and requested `discarded`.
    package var backupGrant: StoredGrant?
    package var orderGrant: StoredGrant?
    package var removalGrant: StoredGrant?

    package init(id: String, app: String, service: String, synchronous: Bool) {
        (self.id, self.app, self.service) = (id, app, service)
        (self.synchronous, needsStandby) = (synchronous, synchronous)
    }

    /// The state as replicas receive it.
    package var withoutGrants: DatabaseState {
        var state: DatabaseState = self
        (state.backupGrant, state.orderGrant, state.removalGrant) = (nil, nil, nil)
        (state.upgradeGrant, state.unfitImages, state.oldData) = (nil, nil, nil)
        state.upgrade?.undoes?.unfitImages = nil
        return state
    }

    mutating func finishJob(error: String?) {
        job?.running = false
        job?.error = error
        (order, orderGrant) = (nil, nil)
    }
}

/// The requests of users. Each is checked against a recent view.
extension DatabaseState {
    package mutating func request(_ request: SwitchoverRequest, _ view: DatabaseView) throws(Problem) {
        var target: DatabaseView.Member?
        if let word = request.to { target = try view.member(word) }
        try requireData(view)
        try checkNoUpgrade(view.key)
        guard holder != nil else {
            guard request.force == true, let target else { throw Self.noPrimary(view) }
            guard target.timeline != nil else {
                throw Problem(
                    .conflict, "cannot promote `\(target.name)`: it is \(target.state)",
                    hint: "choose a running replica")
            }
            (lastPrimary, standby, switchoverTo) = (target.replica, nil, target.replica)
            return revision += 1
        }
        let ready: [DatabaseView.Member] = view.members.filter {
            $0.state == "streaming" && $0.replica <= view.replicas
        }
        guard let chosen = target ?? ready.first(where: { $0.role == .sync }) ?? ready.first else {
            throw Problem(
                .conflict, "database `\(view.name)` has no replica that can take over",
                advice: view.replicas > 1
                    ? "run `\(view.whyCommand)`"
                    : "add replicas: \(FixAction(.appScale, ["\(app)/\(service)", "3"], namespace: view.namespace))")
        }
        guard switchoverTo == nil || switchoverTo == chosen.replica else {
            throw Problem(.conflict, "another switchover is in progress", hint: "try again in a moment")
        }
        guard chosen.replica != holder else { return }
        guard ready.contains(chosen) else {
            throw Problem(
                .conflict, "`\(chosen.name)` cannot take over: it is \(chosen.state)", hint: "run `\(view.whyCommand)`"
            )
        }
        switchoverTo = chosen.replica
    }

    static func noPrimary(_ view: DatabaseView) -> Problem {
        Problem(.conflict, "database `\(view.name)` has no primary", hint: "run `\(view.whyCommand)`")
    }
}
