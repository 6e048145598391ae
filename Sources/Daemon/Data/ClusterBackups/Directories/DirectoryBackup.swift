// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model
internal import VolumeData

/// The newest backup of a project's directory, and the result of the last attempt.
struct DirectoryBackup: Hashable, Codable, Sendable {
    struct File: Hashable, Codable, Sendable {
        var at: Timestamp
        var bytes: Int64
        var isConsistent: Bool
    }

    var path: String
    /// The node that `file` was read from.
    var node: String?
    var file: File?
    /// A restore creates those that are missing.
    var parents: [HostPathFacts.Parent] = []
    /// True if the path is a single file.
    var isFile: Bool?
    var failure: Reason?
    var failedAt: Timestamp?
    var retryAt: Timestamp?

    /// In the repository `cluster`.
    var fileName: String? { file.map { RepositoryContents.directoryName(path, at: $0.at) } }

    /// A backup of the state after a change reads only the directories that are new, or due for another attempt.
    static func isDue(_ backup: DirectoryBackup?, in kind: ClusterBackupEntry.Kind, now: Timestamp) -> Bool {
        guard kind == .change, let backup else { return true }
        return backup.retryAt.map { $0 <= now } ?? (backup.file == nil)
    }

    /// It keeps its last file. The pause before the next attempt doubles from a minute to an hour.
    func failed(_ reason: Reason, at now: Timestamp) -> DirectoryBackup {
        var backup = self
        let pause = min(max(2 * (now - (failedAt ?? now)), StateBackupPlan.retryMilliseconds), 3_600_000)
        (backup.failure, backup.failedAt, backup.retryAt) = (reason, now, now + pause)
        return backup
    }
}
