// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
package import Model
internal import Replication
internal import Sessions
internal import Store

/// Copies of volumes under another name.
extension VolumeTransfers {
    /// A session that says nothing but how it ended: then the new volume is there with all files, or not at all.
    package func cloneVolume(
        _ key: ObjectKey, _ request: VolumeCloneRequest
    ) async throws -> (any ContainerSession, node: String) {
        try await backend.catchUp()
        try await backend.state.read { try ClusterVolumes.refuseLost(key, in: $0) }
        let new = key.sibling(request.name)
        var wanted: NodeRow?
        if let name = request.to { wanted = try await backend.nodeRow(name) }
        let (volume, existing, nodes) = try await backend.state.read { view in
            (try view.volume(key), try view.volume(new), try view.nodes())
        }
        guard let volume, !volume.deleting else { throw ClusterVolumes.noVolume(key) }
        guard existing == nil else {
            throw Problem(
                .conflict, "volume `\(new)` already exists",
                hint: "choose another name"
            ).at("name")
        }
        guard let home = nodes.first(where: { $0.id == volume.node }) else { throw ClusterVolumes.notPlaced(key) }
        let target = wanted ?? home
        for node in [home, target] where node.liveness != .ready {
            throw Problem(
                .conflict, "node `\(node.name)` is not responding", hint: "hivemind why node \(node.name)")
        }
        try await backend.write(.putVolume(PutVolume(volume: new, node: target.id)))
        let session: any ContainerSession
        do {
            session =
                target.id == backend.identity.id
                ? try await local.cloneVolume(key, into: new, freeze: request.freeze)
                : try await RemoteSession(
                    VolumeCall.cloneVolume(key, into: new, freeze: request.freeze), on: target, backend.calls)
        } catch {
            await removeClone(new)
            throw backend.problem(for: error)
        }
        return (NewVolumeSession(session) { [self] in await removeClone(new) }, target.name)
    }

    private func removeClone(_ key: ObjectKey) async {
        // A session can end after its request, and then has no caller.
        do {
            _ = try await Authority.duty("volume clones").perform {
                try await VolumeDeletion(backend).deleteVolume(key)
            }
        } catch {
            backend.log.warning(
                "cannot delete the empty volume of a failed clone",
                metadata: ["volume": "\(key)", "reason": "\(failureText(error))"])
        }
    }
}
