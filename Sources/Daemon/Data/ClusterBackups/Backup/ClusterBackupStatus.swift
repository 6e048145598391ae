// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import Store

extension ClusterBackupRule {
    static let records: RecordType<NoKey, ClusterBackupRule> = RecordType(
        "cluster_backup", coding: .snakeCase)
    /// The volumes that an admin has left out.
    static let exclusions: RecordType<ObjectKey, NoValue> = RecordType(
        "cluster_backup_exclusion", coding: .snakeCase, owner: { .volume($0) })
    /// The host paths that an admin has left out, by `HostPath.id`.
    static let excludedPaths: RecordType<String, String> = RecordType(
        "cluster_backup_excluded_path", coding: .snakeCase)
    /// The host paths outside of Compose projects that an admin has added, by `HostPath.id`.
    static let includedPaths: RecordType<String, String> = RecordType(
        "cluster_backup_included_path", coding: .snakeCase, level: .level9)
}

/// What the leader has written to the target of the rule. Volumes and databases have their own status.
struct ClusterBackupStatus: Hashable, Codable, Sendable {
    struct Test: Hashable, Codable, Sendable {
        var at: Timestamp
        /// The ID of the backup that was read.
        var backup: String
        var failure: Reason?
    }

    /// Work of the leader whose failure no piece of data shows.
    enum Work: Hashable, Codable, Sendable, CustomStringConvertible {
        case rules(namespace: String)
        case expiry(namespace: String)
        case stateExpiry

        /// Completes "cannot".
        var description: String {
            switch self {
            case .rules(let namespace): "start the backups in namespace `\(namespace)`"
            case .expiry(let namespace): "delete the expired backups of the volumes in namespace `\(namespace)`"
            case .stateExpiry: "delete the expired backups of the state"
            }
        }
    }

    struct TaskFailure: Hashable, Codable, Sendable {
        var task: Work
        var reason: Reason
    }

    static let records: RecordType<NoKey, ClusterBackupStatus> = RecordType(
        "cluster_backup_status", coding: .snakeCase)

    /// The kept backups of the state, newest first.
    var backups: [ClusterBackupEntry] = []
    var stateBytes: Int64?
    /// The images in the newest backup.
    var images: [ClusterBackupImage] = []
    /// The images that the newest backup lacks.
    var missingImages: [ClusterBackupPiece] = []
    /// The directories of Compose projects in the newest backup. Nil for none.
    var directories: [DirectoryBackup]?
    /// One of the host paths that the newest backup lacks, although no admin has excluded them.
    var missingPath: ClusterBackupPiece?
    /// Nil in old records.
    var apps: BackedUpApps?
    /// When the next scheduled backup of the state is due.
    var nextAt: Timestamp?
    /// Why the last backup of the state failed.
    var failure: Reason?
    /// Set while another cluster owns the target.
    var takeover: Reason?
    /// When this cluster took the target over. The newest backups there may have other data than its volumes.
    var ownedSince: Timestamp?
    var taskFailures: [TaskFailure] = []
    var test: Test?
    var run: ClusterBackupRun?
    /// The start of the run whose volumes and databases are done. Its state and images follow.
    var dataDoneFor: Timestamp?

    func failure(of task: Work) -> Reason? { taskFailures.first { $0.task == task }?.reason }

    /// The state and the images.
    var pieces: [ClusterBackupPiece] {
        let at: Timestamp? = backups.first?.at
        let state: ClusterBackupPiece = ClusterBackupPiece(
            .state, "cluster", failure != nil ? .failed : at == nil ? .pending : .done, at: at, bytes: stateBytes,
            reason: failure)
        return [state] + images.map { ClusterBackupPiece(.image, $0.name, .done, at: at, bytes: $0.sizeBytes) }
            + missingImages
    }

    /// The start of the complete backup that a user waits for.
    var requestedAt: Timestamp? { run.flatMap { !$0.isTest && $0.finishedAt == nil ? $0.startedAt : nil } }
}
