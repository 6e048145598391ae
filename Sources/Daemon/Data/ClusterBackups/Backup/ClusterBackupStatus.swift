// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Store

extension ClusterBackupRule {
    static let records: RecordType<NoKey, ClusterBackupRule> = RecordType(
        "cluster_backup", coding: .snakeCase, level: .level7)
    /// The volumes that an admin has left out.
    static let exclusions: RecordType<ObjectKey, NoValue> = RecordType(
        "cluster_backup_exclusion", coding: .snakeCase, level: .level7, owner: { .volume($0) })
}

/// What the leader has written to the target of the rule. Volumes and databases have their own status.
struct ClusterBackupStatus: Hashable, Codable, Sendable {
    struct Test: Hashable, Codable, Sendable {
        var at: Timestamp
        /// The ID of the backup that was read.
        var backup: String
        var failure: Reason?
    }

    static let records: RecordType<NoKey, ClusterBackupStatus> = RecordType(
        "cluster_backup_status", coding: .snakeCase, level: .level7)

    /// The kept backups of the state, newest first.
    var backups: [ClusterBackupEntry] = []
    var stateBytes: Int64?
    /// The images in the newest backup.
    var images: [ClusterBackupImage] = []
    /// The images that the newest backup lacks.
    var missingImages: [ClusterBackupPiece] = []
    /// When the next scheduled backup of the state is due.
    var nextAt: Timestamp?
    /// Why the last backup of the state failed.
    var failure: Reason?
    /// Set while another cluster owns the target.
    var takeover: Reason?
    /// By namespace: why its volumes have no repository, or why their backups do not expire.
    var repositoryFailures: [RepositoryFailure] = []
    var test: Test?
    var run: ClusterBackupRun?

    struct RepositoryFailure: Hashable, Codable, Sendable {
        var namespace: String
        var isOfExpiry: Bool
        var reason: Reason
    }

    /// The start of the complete backup that a user waits for.
    var requestedAt: Timestamp? { run.flatMap { !$0.isTest && $0.finishedAt == nil ? $0.startedAt : nil } }
}
