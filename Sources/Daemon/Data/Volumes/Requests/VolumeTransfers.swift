// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FoundationEssentials
package import Model
internal import Orchestrator
internal import Replication
internal import Sessions
package import Store

/// Moves data into and out of the volumes of any node: archives, single files, clones, backups and restores.
package struct VolumeTransfers: Sendable {
    let backend: NodeBackend
    let local: NodeVolumes
    var backups: VolumeBackups { VolumeBackups(backend) }

    package init(_ backend: NodeBackend, local: NodeVolumes) {
        self.backend = backend
        self.local = local
    }

    /// Only for the cluster's backups and restores: it checks no permission.
    package func openHostDirectory(_ call: HostDirectoryCall, on node: NodeRow) async throws -> any ContainerSession {
        guard node.id != backend.identity.id else { return try await local.open(call) }
        return try await RemoteSession(VolumeCall.openHostDirectory(call), on: node, backend.calls)
    }

    /// All files of a volume as a tar stream, or one that takes their place once all of it has come.
    /// - Returns: also the name of its node.
    /// - Throws: `notFound`; `conflict` for writing while a task mounts it.
    /// - Parameter freeze: for reading; see `VolumeBackupOrder.freeze`.
    package func openVolume(_ key: ObjectKey, _ purpose: FilePurpose, freeze: Bool? = nil) async throws -> (
        any ContainerSession, node: String
    ) {
        let node = try await volumeHome(key)
        if purpose == .write { try await backend.state.read { try $0.checkUnused(key) } }
        if purpose == .read {
            return (try await open(.stream(key, freeze: freeze), of: key, on: node, BucketUse()), node.name)
        }
        if node.id == backend.identity.id {
            do { return (try await local.openVolume(key, purpose), node.name) } catch {
                throw backend.problem(for: error)
            }
        }
        return (
            try await RemoteSession.open(
                VolumeCall.openVolume(key, purpose), on: node, of: "volume `\(key)`", backend.calls), node.name
        )
    }

    /// The node that has a volume.
    func volumeHome(_ key: ObjectKey) async throws -> NodeRow {
        let (volume, nodes) = try await backend.state.read { (try $0.volume(key), try $0.nodes()) }
        guard let volume, !volume.deleting else { throw ClusterVolumes.noVolume(key) }
        try await backend.state.read { try ClusterVolumes.refuseLost(key, in: $0) }
        // One that no task has used yet is here when there is no other node.
        guard let home = volume.node ?? (nodes.count == 1 ? backend.identity.id : nil) else {
            throw ClusterVolumes.notPlaced(key)
        }
        guard let node = nodes.first(where: { $0.id == home }) else {
            throw Problem(.notFound, "the node of volume `\(key)` was removed from the cluster")
        }
        return node
    }

    /// A session that makes a backup now. It says how many bytes there are so far, at last what was made.
    package func backUpVolume(
        _ key: ObjectKey, _ asked: VolumeBackupOrder
    ) async throws -> (any ContainerSession, node: String) {
        try await backend.catchUp()
        let node = try await backups.backupHome(of: key)
        let rule = try await backend.state.read { try $0.volumeBackup(of: key, to: asked.directory)?.rule }
        var order = VolumeBackupPlan.order(asked, among: rule)
        // This would replace the saved endpoint of the schedule's target.
        if let rule, let bucket = order.bucket, bucket != rule.bucket {
            try await backend.permit(changingBackupsOf: key, to: rule.directory)
        }
        // The hooks of a schedule have the permissions of the user who stored them.
        if let rule, (order.before, order.after) != (asked.before, asked.after) {
            try await backend.permit(running: CoreWork(key, .backup(rule)))
        }
        let use = try await backups.bucketUse(of: order.directory, order.bucket, for: key)
        order.bucket = use.access
        let session = try await open(.make(key, order), of: key, on: node, use)
        let noted = NotedSession(session) { [self] line in
            let outcome = line.flatMap { try? JSON.decode(VolumeBackupOutcome.self, from: Data($0)) }
            guard let file = outcome?.file else { return await backups.note(use.undo, of: key) }
            let place = PutBackupPlace(volume: key, place: file.place, bucket: use.access, file: file)
            await backups.note(.putBackupPlace(place), of: key)
        }
        return (noted, node.name)
    }

    func open(
        _ call: VolumeBackupCall, of key: ObjectKey, on node: NodeRow, _ use: BucketUse
    ) async throws -> any ContainerSession {
        do { return try await open(call, on: node) } catch {
            await backups.note(use.undo, of: key)
            throw error
        }
    }

    private func open(_ call: VolumeBackupCall, on node: NodeRow) async throws -> any ContainerSession {
        do {
            guard node.id == backend.identity.id else {
                return try await RemoteSession(VolumeCall.backups(call), on: node, backend.calls)
            }
            guard case .session(let session) = try await local.backups.carryOut(call) else {
                throw Problem(.internal, "the node started a backup but returned no session")
            }
            return session
        } catch let error as PeerError {
            throw Problem(
                .runtimeUnavailable, "node `\(node.name)` is not responding: \(error.message)",
                hint: "run `hivemind node ls` to check the nodes")
        } catch { throw backend.problem(for: error) }
    }
}
