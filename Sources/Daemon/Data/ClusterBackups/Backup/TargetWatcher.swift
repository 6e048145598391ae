// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Control
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
internal import Model
internal import Replication
internal import Store
internal import VolumeData

/// Shows at the target that this cluster is alive, notices a new owner, and follows changes of the credentials' secret.
struct TargetWatcher: Controller {
    struct Memory: Sendable {
        /// When credentials from the secret were last tried without success.
        var rejected: (credentials: SecretBytes, at: ContinuousClock.Instant)?
    }

    static let name: String = "cluster_backup_target"

    let backend: NodeBackend

    var limits: WorkLimits { WorkLimits(deadline: .seconds(300), backoff: .seconds(2) ... .seconds(10)) }

    func allKeys(in state: StateView) throws -> [WholeCluster] { try BackupSetup.keys(state) }

    func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        touched.keys(ClusterBackupRule.records).map { _ in WholeCluster() }
    }

    func makeMemory() -> Memory { Memory() }

    func reconcile(_ key: WholeCluster, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard let setup = try await backend.state.read(BackupSetup.init), setup.rule.isOff != true else { return .done }
        let target: OpenTarget = try await OpenTarget(setup, backend)
        if try await followSecret(setup, target, &memory) { return .after(.zero) }
        let connection: TargetConnection = target.connection
        do {
            // Without a note, the next backup reports that the target is empty.
            guard let owner = try await connection.read(.owner) else { return .after(connection.noteInterval) }
            if try await succeed(owner, setup, target) { return .after(.zero) }
            let takeover: Reason? =
                owner.cluster == setup.clusterID ? nil : VolumeCopy.fault(connection.takenOver(by: owner))
            if takeover != setup.status.takeover {
                try await setup.updateStatus(backend) { $0.takeover = takeover }
            }
            if takeover == nil {
                try await connection.write(.alive, TargetNote(cluster: setup.clusterID, at: Clock.now()))
            }
        } catch  where setup.rule.schedule == nil {
            // The disk of a single backup may have been unplugged.
            backend.log.debug("cannot reach the backup target", metadata: ["reason": "\(failureText(error))"])
        }
        return .after(connection.noteInterval)
    }

    /// `cluster recover` gives the cluster a new ID. It keeps its target, unless the cluster with the old ID still runs, or
    /// has made backups that this state does not know, as after `admin restore` of an old file.
    /// - Returns: whether this cluster has become the owner.
    private func succeed(_ owner: TargetNote, _ setup: BackupSetup, _ target: OpenTarget) async throws -> Bool {
        guard owner.cluster == setup.formerClusterID, setup.status.takeover == nil,
            try await target.connection.livingOwner(besides: setup.clusterID) == nil
        else { return false }
        let backups: [ClusterBackupEntry] = try await ClusterRepository(target.connection, key: target.key).backups
        // A leader without a quorum can write one more backup, but cannot record it.
        guard backups.prefix(while: { !setup.status.backups.contains($0) }).count <= 1,
            try await target.connection.read(.owner) == owner
        else { return false }
        try await target.connection.write(.owner, TargetNote(cluster: setup.clusterID, at: Clock.now()))
        try await setup.updateStatus(backend) { $0.ownedSince = Clock.now() }
        backend.log.notice("the recovered cluster continues its backups", metadata: ["target": "\(setup.rule.target)"])
        return true
    }

    /// The secret belongs to a namespace, so its new value counts only if it opens the backups and may write there.
    /// - Returns: whether the credentials have changed.
    private func followSecret(_ setup: BackupSetup, _ target: OpenTarget, _ memory: inout Memory) async throws -> Bool {
        guard let secret = setup.stored.value.secret, setup.status.takeover == nil,
            try await backend.state.read({ try $0.newestSecret(secret)?.version })
                != setup.stored.value.outdatedVersion,
            let credentials = try? await BackupSecrets(backend).credentials(in: secret),
            credentials != target.keys.credentials
        else { return false }
        if let (last, at) = memory.rejected, last == credentials, .now - at < .seconds(300) { return false }
        let connection: TargetConnection = TargetConnection(setup.rule.target, credentials: credentials, secret: secret)
        do {
            _ = try await ClusterRepository(connection, key: target.key)
            try await connection.requireOwner(setup.clusterID)
            try await connection.write(.alive, TargetNote(cluster: setup.clusterID, at: Clock.now()))
        } catch {
            memory.rejected = (credentials, .now)
            backend.log.warning(
                "the cluster's backups keep their old credentials, because the new ones do not work",
                metadata: ["secret": "\(secret)", "reason": "\(failureText(error))"])
            return false
        }
        let sealed: String = try TargetKeys(credentials: credentials, dataKey: target.keys.dataKey)
            .sealed(with: target.key)
        let item: ChangeRecords.Item = try StoredTarget.records.put(
            setup.stored.key, setup.stored.value, sealed: sealed, over: setup.stored)
        try await backend.write(.records([item]))
        backend.log.notice(
            "the cluster's backups now use the credentials in the secret", metadata: ["secret": "\(secret)"])
        return true
    }
}
