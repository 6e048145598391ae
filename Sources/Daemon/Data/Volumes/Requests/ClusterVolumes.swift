// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import Logging
package import Model
internal import Orchestrator
internal import Store

/// Volumes: their rows in the state, their data on one node.
package struct ClusterVolumes: Sendable {
    let backend: NodeBackend
    let local: NodeVolumes
    let standbys: StandbyReports

    package init(_ backend: NodeBackend, local: NodeVolumes, standbys: StandbyReports) {
        self.backend = backend
        self.local = local
        self.standbys = standbys
    }

    package func volumes(namespace: String?) async throws -> ItemList<VolumeView> {
        let (rows, index) = try await backend.state.read {
            (try $0.volumes(namespace: namespace), try $0.meta().appliedIndex)
        }
        return ItemList(items: try await volumeViews(rows, measured: false), index: index)
    }

    package func volume(_ key: ObjectKey) async throws -> VolumeView {
        guard var view = try await volumeView(key, measured: true) else { throw Self.noVolume(key) }
        view.proof = try await backend.state.read { try $0.volumeProof(of: key) }
        return view
    }

    /// - Parameter asking: whether other nodes are asked for what only they know.
    package func volumeView(_ key: ObjectKey, measured: Bool, asking: Bool = true) async throws -> VolumeView? {
        guard let row = try await backend.state.read({ try $0.volume(key) }) else { return nil }
        return try await volumeViews([row], measured: measured, asking: asking).first
    }

    static let volumesDeadline = Duration.seconds(3)

    /// What only the node of a volume knows is asked there; it stays unknown while that does not answer.
    private func volumeViews(
        _ rows: [VolumeRow], measured: Bool, asking: Bool = true
    ) async throws -> [VolumeView] {
        let nodes = Dictionary(keepingFirst: try await backend.nodeRows().map { ($0.id, $0) })
        let over = try await jobsThatEnded(among: rows)
        // A volume that has no node yet is on this one when there is no other.
        let unbound = nodes.count > 1 ? nil : backend.identity.id
        var facts: [ObjectKey: VolumeFacts] = [:]
        for (id, mine) in Dictionary(grouping: rows.filter { !$0.deleting }, by: { $0.node ?? unbound }) {
            let call = VolumesCall(keys: mine.map(\.key), isMeasured: measured)
            var found: [VolumeFacts] = []
            if id == backend.identity.id {
                found = try await local.facts(of: call)
            } else if asking, let node = id.flatMap({ nodes[$0] }), node.liveness != .down {
                do {
                    found =
                        try await backend.calls.ask(VolumeCall.volumes(call), of: node, deadline: Self.volumesDeadline)
                        .volumes
                        ?? []
                } catch {
                    backend.log.info(
                        "cannot get volume details from a node",
                        metadata: ["node": "\(node.name)", "reason": "\(error)"])
                }
            }
            for fact in found { facts[fact.key] = fact }
        }
        let (found, now) = (facts, Clock.now())
        var views: [VolumeView] = try await backend.state.read { state in
            let copies = try state.oldCopies(), backedUp = try state.volumesWithBackups()
            return try rows.map { listed in
                // The node may just have reported that the data is lost or back.
                let row: VolumeRow = try state.volume(listed.key) ?? listed
                let home = row.node ?? unbound, loss = try state.loss(of: row)
                var view = VolumeView(
                    name: row.key.name, namespace: row.key.namespace, driver: row.driver,
                    node: loss?.nodeName ?? home.map { nodes[$0]?.name ?? $0.raw } ?? "",
                    path: found[row.key]?.path ?? "", sizeBytes: 0, usedBytes: found[row.key]?.usedBytes,
                    usedBy: row.users.filter { !over.contains(row.key.sibling($0)) },
                    createdAt: row.createdAt)
                view.oldCopyOf = copies.first { $0.volume == row.key }?.directory.name
                let origin = try state.origin(of: row)
                (view.project, view.anonymous) = (origin.project, origin.anonymous)
                view.dataId = row.data?.id
                view.lost = try loss.map { try VolumeRecovery.reason($0, in: state, now: now) }
                if backedUp.contains(row.key) {
                    // `node rm` shows this time, so a backup that outlives the node comes first.
                    let backups = try state.ownBackups(of: row.key)
                    view.lastBackupAt = (backups.first { $0.isRemote || $0.node != view.node } ?? backups.first)?.at
                }
                return view
            }
        }
        // This is read last, so that the standby of a lost volume always has its next step.
        let statuses: [ObjectKey: StandbyStatus] = try await standbys.all()
        for (index, row) in rows.enumerated() { views[index].standby = statuses[row.key] }
        return views
    }

    package static func noVolume(_ key: ObjectKey) -> Problem {
        Problem(
            .notFound, "no volume `\(key)`", hint: "run `hivemind volume ls\(key.namespaceFlag)` to list the volumes")
    }

    static func notPlaced(_ key: ObjectKey) -> Problem {
        Problem(
            .conflict, "volume `\(key)` is not on a node yet: no task has used it",
            hint: "start the app that uses the volume first")
    }

    /// - Throws: `conflict` with the way to restore the volume, if it is lost.
    static func refuseLost(_ key: ObjectKey, in state: StateView) throws {
        guard let loss = try state.volume(key).flatMap(state.loss) else { return }
        let reason = try VolumeRecovery.reason(loss, in: state, now: Clock.now())
        throw Problem(.conflict, reason.message, advice: reason.advice)
    }

    /// They are kept for their output, and use nothing any more.
    private func jobsThatEnded(among rows: [VolumeRow]) async throws -> Set<ObjectKey> {
        let users = Set(rows.flatMap { row in row.users.map { row.key.sibling($0) } })
        return try await backend.state.read { view in try users.filter { try view.job($0)?.endedAt != nil } }
    }

    /// `created` is false when it existed.
    package func putVolume(_ key: ObjectKey) async throws -> Written<VolumeView> {
        let (index, effect) = try await backend.write(.putVolume(PutVolume(volume: key, node: backend.identity.id)))
        return Written(value: try await volume(key), created: effect == .created, index: index)
    }
}
