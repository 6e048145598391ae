// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Programs
internal import Replication
internal import Store
internal import VolumeData

/// Makes a target ready for this cluster's backups, or finds that it is. A voter carries it out. It writes nothing to
/// the state and is safe to repeat.
struct TargetClaim: Codable, Sendable {
    struct Result: Codable, Sendable {
        /// `TargetKeys`, encrypted with the cluster key.
        var sealed: String
        var secret: ObjectKey?
        var backups: [ClusterBackupEntry]
        /// Of the record with the target's keys, as it was read.
        var version: UInt64?
    }

    private static let threads: DiskThreads = DiskThreads()
    /// Two `restic init` at once would leave a repository with the key of one and the configuration of the other.
    private static let turns: FairSlots = FairSlots(
        of: "changes of the backup target",
        limits: FairQueue.Limits(slots: 1, slotsPerShare: 1, waitingPerShare: 8, waiting: 8))

    var target: ClusterTarget
    /// Nil for the credentials that the cluster has for the target.
    var secret: ObjectKey?
    var createsParents: Bool
    var takesOver: Bool

    func carryOut(_ backend: NodeBackend) async throws -> Result {
        try await Self.turns.withSlot(for: "", within: .seconds(90)) { try await prepare(backend) }
    }

    private func prepare(_ backend: NodeBackend) async throws -> Result {
        try await backend.readBarrier(.linearizable)
        let key: ClusterKey = try await BackupSecrets(backend).backupKey()
        let (cluster, stored) = try await backend.state.read { [target] view in
            (try view.meta().clusterID, try view.get(StoredTarget.records, StoredTarget.key(of: target)))
        }
        // After `admin restore --new-authority`, the cluster key no longer decrypts them.
        let known: TargetKeys? = try? TargetKeys(sealed: stored?.sealed, key: key)
        var connection: TargetConnection = TargetConnection(
            target, credentials: known?.credentials, secret: secret ?? stored?.value.secret)
        if let secret { connection.credentials = try await BackupSecrets(backend).credentials(in: secret) }
        if target.isDirectory, stored == nil || createsParents { try await createDirectory() }

        let owner: TargetNote? = try await connection.read(.owner)
        let repository: ClusterRepository? = try await open(connection, key)
        if let owner, owner.cluster != cluster, !takesOver { throw connection.takenOver(by: owner) }
        var dataKey: Secret? = known?.dataKey
        if let repository, let newest = repository.backups.first, dataKey == nil || owner?.cluster != cluster {
            dataKey = try await repository.manifest(of: newest).dataKey
        }
        let note: TargetNote = TargetNote(cluster: cluster, at: Clock.now())
        if owner?.cluster != cluster { try await connection.write(.owner, note) }
        try await connection.write(.alive, note)
        if target.isDirectory { try await requireShared(backend, owner: cluster) }
        if repository == nil {
            try await connection.ensureRepository(ClusterTarget.statePath, password: Secret(key.recoveryCode))
        }
        let keys: TargetKeys = TargetKeys(credentials: connection.credentials, dataKey: dataKey)
        return Result(
            sealed: try keys.sealed(with: key), secret: connection.secret, backups: repository?.backups ?? [],
            version: stored?.version)
    }

    /// Nil if the target has no repository yet.
    private func open(_ connection: TargetConnection, _ key: ClusterKey) async throws -> ClusterRepository? {
        do { return try await ClusterRepository(connection, key: key) } catch let problem as Problem {
            if problem.code == .notFound { return nil }
            guard problem.code == .forbidden else { throw problem }
            throw Problem(
                .conflict, "`\(target)` holds the backups of another cluster",
                hint: "use another prefix or directory, or bring that cluster back with `hivemind cluster restore "
                    + "--from \(target)`")
        }
    }

    private func createDirectory() async throws {
        try await Self.threads.run { () throws(Problem) in
            guard !pathExists(target.url) else { return }
            do {
                try FileManager.default.createDirectory(
                    atPath: target.url, withIntermediateDirectories: createsParents,
                    attributes: [.posixPermissions: 0o700])
            } catch {
                throw Problem(
                    .conflict, "cannot create the directory `\(target)`",
                    hint: "mount or create its parent first, or add --init")
            }
        }
    }

    /// With a directory of its own on each node, no machine would have a whole backup.
    private func requireShared(_ backend: NodeBackend, owner: String) async throws {
        let call: ClusterBackupCall = .checkBackupDirectory(target, owner: owner)
        for case (let node, .failure(let error)) in try await backend.calls.askOthers(call, deadline: .seconds(10))
        where error is Problem {
            throw Problem(
                .conflict,
                "node `\(node.name)` does not have the same directory `\(target)` as node `\(backend.identity.name)`",
                hint: "mount one network share there on every node, or use a bucket or a `restic:` server")
        }
    }
}
