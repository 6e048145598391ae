// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// The message that each replica sends about once a second. `replica/link.py` is the other side.
package struct ReplicaHeartbeat: Hashable, Codable, Sendable {
    package struct Report: Hashable, Codable, Sendable {
        package var epoch: Int
        /// `primary`, `streaming`, or a few words for what the replica is doing instead.
        package var state: String
        /// False if Patroni's loop hangs. The lease is not renewed then.
        package var responsive: Bool
        package var timeline: Int?
        /// In bytes of WAL.
        package var position: Int64?
        package var diskFull: Bool?
        package var fault: String?
        package var backupFault: String?
        /// Nil until the replica has looked at its volume.
        package var hasData: Bool?
        /// Only the primary reports these.
        package var targets: [TargetReport]?
        package var restoreProgress: String?
        package var verifyProgress: String?
        /// The major version of PostgreSQL in the image.
        package var version: Int?
        /// See `DatabaseView.Member.oldData`.
        package var oldData: [Int]?
        /// Problems that do not affect replication, such as outdated text indexes.
        package var notices: [Reason]?
        /// Patroni's member record, which only other replicas read.
        package var patroni: String?
        /// The version of its tools; nil with old tools.
        package var tools: String?
        package var findings: [Finding]?
        /// True if it stops as a primary within `DatabaseKeeper.shortLeaseMilliseconds`; nil with old tools.
        package var shortLease: Bool?
        /// It hears the primary directly, and has promised not to take over.
        package var backsPrimary: Bool?
    }

    package struct TargetReport: Hashable, Codable, Sendable {
        package var url: String
        package var restorableUntil: Timestamp?
        package var fault: String?
    }

    package struct Action: Hashable, Codable, Sendable {
        package enum Kind: String, Codable, Sendable {
            case initialize, acquire, release, sync
            /// Voids the holder's earlier actions whose outcome it does not know.
            case settle
            /// The bucket of a backup job works.
            case verified
            case finish, catalog
            /// End the two phases of an upgrade in which its job works.
            case checked, copied
            /// End a requested backup to the cluster's target, and a verification.
            case clusterBackupEnded = "cluster_backup_ended"
            case verificationEnded = "verification_ended"
        }

        package var kind: Kind
        package var revision: Int?
        package var standby: Int?
        package var systemId: String?
        package var job: Int?
        package var error: String?
        package var version: Int?
        /// False if the image of an upgrade can run the data as it is.
        package var needsCopy: Bool?
        package var backups: [DatabaseBackupFile]?
        /// The target of `backups`; nil for the database's own.
        package var url: String?
        package var notes: [String]?
        package var results: [DatabaseRecovery]?
    }

    /// The keeper's instructions about one replica.
    package struct Peer: Hashable, Codable, Sendable {
        package var replica: Int
        package var address: IPv4Address?
        /// Nil if it is silent, or a new keeper has not heard from it yet.
        package var report: Report?
        package var silent: Bool
        /// Its copy of a commit counts, because it is not on the primary's node.
        package var partner: Bool
        /// Patroni may choose it as the synchronous standby.
        package var maySync: Bool
    }

    package var report: Report
    package var action: Action?

    /// Filters the messages, which quote PostgreSQL and its tools.
    package func hidingSecrets(with filter: SecretFilter) -> ReplicaHeartbeat {
        func hide(_ text: String?) -> String? { text.map { filter.hide(in: $0) } }
        var shown = self
        shown.report.fault = hide(report.fault)
        shown.report.backupFault = hide(report.backupFault)
        shown.report.notices = report.notices?.map { filter.hide(in: $0) }
        for (index, target) in (report.targets ?? []).enumerated() {
            shown.report.targets?[index].fault = hide(target.fault)
        }
        for (index, finding) in (report.findings ?? []).enumerated() {
            shown.report.findings?[index].text = filter.hide(in: finding.text)
        }
        shown.action?.error = hide(action?.error)
        shown.action?.notes = action?.notes?.map { filter.hide(in: $0) }
        for (index, result) in (action?.results ?? []).enumerated() {
            shown.action?.results?[index].notes = result.notes?.map { filter.hide(in: $0) }
        }
        return shown
    }
}

/// The orchestrator's facts about one replica.
package struct Replica: Hashable, Sendable {
    package enum NodeState: Sendable { case active, cordoned, drained, down, removed }

    package var number: Int
    /// The name of the node with its volume; nil before it is placed.
    package var node: String?
    package var nodeState: NodeState = .active
    package var task: TaskID?
    package var address: IPv4Address?
    /// The digests of the images of its task and of the service.
    package var image: String?
    package var wantedImage: String?
    package var isStopping: Bool = false
    package var isOutdated: Bool = false
    package var isSurplus: Bool = false
    /// Its volume is being moved to another node.
    package var isMoving: Bool = false

    package init(number: Int) { self.number = number }

    /// It runs, or will run soon.
    package var isExpected: Bool { !isSurplus && (nodeState == .active || nodeState == .cordoned && task != nil) }
}
