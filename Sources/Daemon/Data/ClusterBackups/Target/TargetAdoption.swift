// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store
internal import VolumeData

/// What a restore does with the target that it reads. Only a voter can call these.
struct TargetAdoption: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    /// A record that lets `BucketAccess.ofCluster` open the target for reading, on every node.
    /// - Parameter readers: see `StoredTarget.readers`.
    func sourceRecord(
        _ key: String, _ connection: TargetConnection, _ manifest: ClusterManifest, readers: [String: String]
    )
        async throws -> ChangeRecords.Item
    {
        let keys: TargetKeys = TargetKeys(credentials: connection.credentials, dataKey: manifest.dataKey)
        return try StoredTarget.records.put(
            key, StoredTarget(target: connection.target, secret: connection.secret, readers: readers),
            sealed: try keys.sealed(with: try await BackupSecrets(backend).backupKey()))
    }

    /// Makes this cluster the owner of the target, and lets its recovery code open the backups too. Safe to repeat.
    /// - Returns: the records that continue the backups with the old cluster's schedule.
    func adopt(_ repository: ClusterRepository, _ manifest: ClusterManifest) async throws -> [ChangeRecords.Item] {
        let (connection, key): (TargetConnection, ClusterKey) = (
            repository.connection, try await BackupSecrets(backend).backupKey()
        )
        let keys: TargetKeys = TargetKeys(credentials: connection.credentials, dataKey: manifest.dataKey)
        let (cluster, namespaces): (String, Set<String>) = try await backend.state.read { view in
            (try view.meta().clusterID, Set(try view.volumeHomes().keys.map(\.namespace)))
        }
        try await connection.write(.owner, TargetNote(cluster: cluster, at: Clock.now()))
        try await connection.write(.alive, TargetNote(cluster: cluster, at: Clock.now()))
        // The old cluster may have died with a lock, which would block backups for 30 minutes.
        let paths: [String] = namespaces.map(ClusterTarget.volumesPath)
        async let unlocked: Void = {
            // A namespace without backups has no repository.
            for path in paths {
                try? await connection.repository(path, password: keys.password(of: path)).removeAllLocks()
            }
        }()
        async let unlockedState: Void = repository.restic.removeAllLocks()
        do { _ = try await ClusterRepository(connection, key: key) } catch  where error.hasCode(.forbidden) {
            try await unlockedState
            try await repository.restic.addPassword(Secret(key.recoveryCode))
        }
        _ = try await (unlocked, unlockedState)
        var (rule, status): (ClusterBackupRule, ClusterBackupStatus) = (manifest.rule, ClusterBackupStatus())
        rule.target = connection.target
        (status.backups, status.images, status.ownedSince) = (repository.backups, manifest.images, Clock.now())
        status.directories = manifest.directories
        status.apps = manifest.apps.map { BackedUpApps(deleted: $0.deleted) }
        var stored: StoredTarget = StoredTarget(target: rule.target, secret: connection.secret ?? manifest.credentials)
        if connection.secret == nil, connection.credentials != nil, let secret = manifest.credentials {
            stored.outdatedVersion = try await backend.state.read { try $0.newestSecret(secret)?.version }
        }
        return [
            try StoredTarget.records.put(StoredTarget.key(of: rule.target), stored, sealed: try keys.sealed(with: key)),
            try ClusterBackupRule.records.put(NoKey(), rule), try ClusterBackupStatus.records.put(NoKey(), status),
        ]
    }
}
