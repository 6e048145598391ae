// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for backups of the whole cluster.
package enum ClusterBackupAPI {
    package static let get = Endpoint<NoBody, ClusterBackupView>(
        .get, "/v1/cluster/backup", access: .read(.snapshot), group: .cluster, summary: "Show the cluster's backups")
    /// Keeps omitted fields. A run has ended when `run.finished_at` is set.
    package static let put = Endpoint<ClusterBackupRequest, ClusterBackupView>(
        .put, "/v1/cluster/backup", access: .write(.snapshot), group: .cluster,
        summary: "Back up the cluster, once or on a schedule")
    package static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/cluster/backup", access: .write(.snapshot), group: .cluster,
        summary: "Turn off the cluster's backups", statuses: [204])
    package static let test = Endpoint<NoBody, ClusterBackupView>(
        .post, "/v1/cluster/backup/test", access: .write(.snapshot), group: .cluster,
        summary: "Start a test of the cluster's newest backups", statuses: [202])
    package static let exclude = Endpoint<NoBody, NoBody>(
        .put, "/v1/cluster/backup/exclusions/{name}", access: .write(.snapshot), group: .cluster,
        summary: "Leave a volume or host path out of the cluster's backups", query: ["namespace"], statuses: [204])
    package static let include = Endpoint<NoBody, NoBody>(
        .delete, "/v1/cluster/backup/exclusions/{name}", access: .write(.snapshot), group: .cluster,
        summary: "Include a volume or host path in the cluster's backups again", query: ["namespace"], statuses: [204])
    /// Only for admins, because it also deletes in the cluster's target.
    package static let deleteVolumeData = Endpoint<NoBody, ItemList<VolumeBackupFile>>(
        .delete, "/v1/volumes/{name}/backups/files", access: .write(.snapshot), group: .data,
        summary: "Delete the backups of deleted or replaced data", query: ["namespace", "data_id"])
}

package struct ClusterBackupRule: Hashable, Codable, Sendable {
    /// Less than for a volume's own rule, whose list must also hold the backups that wait for their expiry.
    package static let keepMax: Int = 366

    package var target: ClusterTarget
    /// A cron expression; nil if backups are made only on request.
    package var schedule: String?
    /// Nil for UTC.
    package var zone: String?
    /// The number of scheduled backups that are kept of each piece of data.
    package var keep: Int
    /// See `BackupRetention`.
    package var keepOnly: Bool?
    /// Set by `--off`. The cluster then leaves the target alone.
    package var isOff: Bool?

    package init(target: ClusterTarget, schedule: String? = nil, zone: String? = nil, keep: Int = 7) {
        (self.target, self.schedule, self.zone, self.keep) = (target, schedule, zone, keep)
    }

    package var retention: BackupRetention { BackupRetention(keep: keep, keepOnly: keepOnly) }
}

/// A field that is nil keeps the current setting.
package struct ClusterBackupRequest: Hashable, Codable, Sendable {
    package var target: ClusterTarget?
    /// The secret with the target's keys. The cluster keeps its own copy of them.
    package var credentials: ObjectKey?
    package var schedule: String?
    package var zone: String?
    package var keep: Int?
    /// Also starts a complete backup. A request without a schedule always does.
    package var now: Bool?
    /// Creates the missing parents of a directory.
    package var creates: Bool?
    /// Claims a target that the recovery code opens, but that another cluster owns.
    package var takeOver: Bool?

    package init() {}

    /// - Parameter known: the targets that the cluster has used. They supply an endpoint and a region that are omitted.
    package func rule(replacing old: ClusterBackupRule?, known: [ClusterTarget]) throws(Problem) -> ClusterBackupRule {
        guard var chosen = try Problem.at("target", target?.validated()) ?? old?.target else {
            throw Problem(
                .badRequest, "the cluster has no backup target",
                hint: "add --to s3://BUCKET/PREFIX --credentials SECRET, --to DIRECTORY or --to restic:LOCATION"
            ).at("target.url")
        }
        if chosen.endpoint == nil, let saved = known.last(where: { $0.url == chosen.url }) {
            (chosen.endpoint, chosen.region) = (saved.endpoint, chosen.region ?? saved.region)
        }
        if let credentials {
            try Problem.at("credentials.namespace", Validation.name(credentials.namespace, kind: "namespace"))
            try Problem.at("credentials.name", Validation.secretName(credentials.name))
        }
        var rule: ClusterBackupRule = ClusterBackupRule(
            target: chosen, schedule: old?.schedule, zone: zone ?? old?.zone, keep: keep ?? old?.keep ?? 7)
        rule.keepOnly = BackupRetention.keepOnly(for: keep ?? old?.retention.chosen)
        if let schedule {
            do throws(Problem) { rule.schedule = try Validation.cronExpression(schedule) } catch {
                throw Problem(.badRequest, error.detail, advice: error.advice).at("schedule")
            }
        } else if let old, old.schedule != nil, old.target.url != chosen.url {
            throw Problem(
                .conflict, "the cluster is backed up to `\(old.target)` on a schedule, and can have only one target",
                hint: "omit --to for a backup to that target, or add --schedule to move the schedule to the new one"
            ).at("target.url")
        }
        guard (1...ClusterBackupRule.keepMax).contains(rule.keep) else {
            throw Problem(
                .badRequest, "keep: \(rule.keep) is not between 1 and \(ClusterBackupRule.keepMax)",
                hint: "use 7 to keep a week of daily backups"
            ).at("keep")
        }
        return rule
    }
}

/// One backup of the state.
package struct ClusterBackupEntry: Hashable, Codable, Sendable {
    /// Each kind is counted separately, so that none pushes out another.
    package enum Kind: String, Hashable, Codable, Sendable, CaseIterable { case scheduled, manual, change }

    package var id: String
    package var at: Timestamp
    package var kind: Kind

    package init(id: String, at: Timestamp, kind: Kind) { (self.id, self.at, self.kind) = (id, at, kind) }
}

/// A deleted app, and the last backup of the state that has it.
package struct DeletedApp: Hashable, Codable, Sendable {
    package var namespace: String
    package var name: String
    /// The ID and the time of that backup.
    package var backup: String
    package var at: Timestamp
    /// The time of the first backup without it; nil until that is made.
    package var deletedAt: Timestamp?

    package var key: ObjectKey { ObjectKey(namespace: namespace, name: name) }

    package init(_ key: ObjectKey, backup: ClusterBackupEntry, deletedAt: Timestamp?) {
        (namespace, name, self.backup, at, self.deletedAt) = (key.namespace, key.name, backup.id, backup.at, deletedAt)
    }
}

package struct ClusterBackupImage: Hashable, Codable, Sendable {
    /// As nodes store it: with the namespace that owns it, and with a digest if its tag has moved on.
    package var name: String
    package var digest: String
    package var sizeBytes: Int64
    /// As in `HeldImage`.
    package var isTrusted: Bool?

    package init(name: String, digest: String, sizeBytes: Int64) {
        (self.name, self.digest, self.sizeBytes) = (name, digest, sizeBytes)
    }
}

/// The backup of one piece of data.
package struct ClusterBackupPiece: Hashable, Codable, Sendable {
    package enum Kind: String, Hashable, Codable, Sendable, CaseIterable { case state, image, volume, database }
    package enum Status: String, Hashable, Codable, Sendable, CaseIterable { case pending, done, failed, skipped }

    package var kind: Kind
    package var name: String
    package var status: Status
    /// The time of its newest backup.
    package var at: Timestamp?
    package var bytes: Int64?
    /// Why it failed or was skipped.
    package var reason: Reason?
    /// True if `name` is a path on a node. Its kind is then `volume`, because older clients reject a new kind.
    package var hostPath: Bool?

    /// Its kind for people.
    package var noun: String { hostPath == true ? "host path" : kind.rawValue }

    package init(
        _ kind: Kind, _ name: String, _ status: Status, at: Timestamp? = nil, bytes: Int64? = nil, reason: Reason? = nil
    ) {
        (self.kind, self.name, self.status) = (kind, name, status)
        (self.at, self.bytes, self.reason) = (at, bytes, reason)
    }
}

/// A complete backup or a test that a user has requested.
package struct ClusterBackupRun: Hashable, Codable, Sendable {
    package var isTest: Bool
    package var startedAt: Timestamp
    package var finishedAt: Timestamp?
    package var pieces: [ClusterBackupPiece] = []

    package init(isTest: Bool, startedAt: Timestamp) { (self.isTest, self.startedAt) = (isTest, startedAt) }
}

package struct ClusterBackupView: Hashable, Codable, Sendable {
    package var rule: ClusterBackupRule
    package var nextAt: Timestamp?
    /// Why the cluster cannot use the target.
    package var failure: Reason?
    package var testedAt: Timestamp?
    package var testFailure: Reason?
    /// The kept backups of the state, newest first.
    package var backups: [ClusterBackupEntry] = []
    package var pieces: [ClusterBackupPiece] = []
    /// The last requested run.
    package var run: ClusterBackupRun?
    /// Only in the reply to a request that names a target, on a node that has never printed it.
    package var recoveryCode: String?
    /// The deleted apps that `cluster restore --app` can bring back, newest first.
    package var deletedApps: [DeletedApp]?

    package init(rule: ClusterBackupRule) { self.rule = rule }
}
