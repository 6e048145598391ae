// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store
internal import VolumeData

/// Finds out where a deleted app can come back from.
struct DeletedAppSearch: Sendable {
    /// Each one is a download.
    private static let candidatesMax: Int = 20

    let backend: NodeBackend
    let app: ObjectKey
    /// Nil if the cluster does not list it, such as after an old backup.
    let known: DeletedApp?

    /// - Throws: `conflict` if the app exists, or if the target is another cluster's.
    init(_ app: ObjectKey, in target: ClusterTarget, _ backend: NodeBackend) async throws {
        (self.backend, self.app) = (backend, app)
        known = try await backend.state.read { view in
            if let row = try view.app(app) {
                throw Problem(
                    .conflict, "cannot restore app `\(app)`: it \(row.deleting ? "is still being deleted" : "exists")",
                    hint: row.deleting
                        ? "try again when `hivemind app ls\(app.namespaceFlag)` no longer lists it"
                        : "restore a copy with --into-namespace, or delete the app first")
            }
            // The original may still run there, with the same domains and the same backup targets.
            guard try view.version(StoredTarget.records, StoredTarget.key(of: target)) != nil else {
                throw Problem(
                    .conflict,
                    "cannot restore app `\(app)` as it was: `\(target)` is not a backup target of this cluster",
                    hint: "restore a copy with --into-namespace")
            }
            guard let setup = try BackupSetup(view), setup.rule.target.url == target.url else { return nil }
            return try setup.status.restorableApps(in: view).first { $0.key == app }
        }
    }

    /// The backups that may have the app, newest first.
    /// - Parameter first: the newest one that the request allows.
    func candidates(from first: ClusterBackupEntry, among backups: [ClusterBackupEntry]) -> [ClusterBackupEntry] {
        let allowed: [ClusterBackupEntry] = Array(backups.drop { $0 != first })
        let start: Int = allowed.firstIndex { $0.id == known?.backup } ?? 0
        return Array(allowed[start...].prefix(Self.candidatesMax))
    }

    /// Deleting an app leaves its directories, so only those that no node has any more are restored.
    func missing(_ directories: [DirectoryBackup]) async throws -> [DirectoryBackup] {
        guard !directories.isEmpty else { return [] }
        var missing: [DirectoryBackup] = directories
        for node in try await backend.nodeRows() where node.liveness != .down {
            let call = ClusterBackupCall.inspectHostPaths(missing.map(\.path))
            let facts = try await backend.calls.ask(call, ofAny: node, deadline: .seconds(10)).hostPaths ?? []
            missing.removeAll { backup in facts.contains { $0.path == backup.path && $0.hasFiles } }
        }
        return missing
    }
}
