// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
package import Model
internal import Orchestrator
internal import Store

/// Volumes on their way to other nodes.
extension ClusterVolumes {
    /// Begins to move a volume, and what the same tasks mount, to another node.
    package func moveVolume(_ key: ObjectKey, _ request: VolumeMoveRequest) async throws -> Written<VolumeMoveView> {
        try await backend.catchUp()
        let target = try await backend.nodeRow(request.to)
        try Self.check(target, as: "node `\(target.name)`", hint: "choose another node: hivemind node ls")
        let now = Clock.now()
        let group = try await backend.state.read { view in
            guard let volume = try view.volume(key), !volume.deleting else { throw Self.noVolume(key) }
            try Self.refuseLost(key, in: view)
            guard let home = try volume.node.flatMap({ try view.node($0) }) else {
                throw Problem(
                    .conflict,
                    "volume `\(key)` is not on a node yet: it is created on the node of the first task that "
                        + "uses it",
                    hint:
                        "hivemind app deploy NAME --volume \(key.name):/data --constraint node.hostname==\(target.name)"
                        + key.namespaceFlag
                )
            }
            guard home.id != target.id else {
                throw Problem(
                    .conflict, "volume `\(key)` is already on node `\(target.name)`",
                    hint: "choose another node: hivemind node ls")
            }
            guard home.liveness == .ready else {
                throw Problem(
                    .conflict, "node `\(home.name)`, which has volume `\(key)`, is not responding",
                    hint: "hivemind why node \(home.name)")
            }
            return try Self.group(of: key, for: target, view, now: now)
        }
        // Only to say how far it is: what cannot be measured in time is copied all the same.
        let sizes = try? await volumeSizes(group, in: key.namespace)
        let (index, _) = try await backend.write(
            .beginVolumeMove(
                BeginVolumeMove(namespace: key.namespace, volumes: group, to: target.id, totalBytes: sizes)))
        return Written(value: try await volumeMove(key), created: true, index: index)
    }

    private static func check(_ node: NodeRow, as name: String, hint: String) throws(Problem) {
        guard node.liveness == .ready else { throw Problem(.conflict, "\(name) is not responding", hint: hint) }
        guard node.availability == .active else {
            throw Problem(.conflict, "\(name) does not accept tasks: it is \(node.availability.rawValue)", hint: hint)
        }
    }

    /// What moves with a volume.
    /// - Throws: `conflict` when an app that uses it could not run there.
    private static func group(
        of key: ObjectKey, for target: NodeRow, _ view: StateView, now: Timestamp
    ) throws -> [String] {
        let services = try view.services().filter { $0.app.namespace == key.namespace && !$0.removed }
        let group = VolumeMovePlan.group(of: key.name, among: services)
        // Those that no task has used yet go where the next one is.
        let bound = try group.filter { try view.volume(key.sibling($0))?.node != nil }
        let scheduler = Scheduler(try ClusterPicture(view), now: now)
        let keys = Set(group.map { key.sibling($0) })
        for service in services {
            if service.spec.hasNodeVolumes, !service.spec.replicaNumbers(among: [key.name]).isEmpty {
                throw Problem(
                    .conflict,
                    "volume `\(key.name)` belongs to its node: app `\(service.app.name)` is global and has one on "
                        + "each node", hint: "back it up, and restore the backup into the other node's volume")
            }
            let numbers = service.spec.hasReplicaVolumes ? Array(ReplicaVolumes.numbers(of: service.replicas)) : []
            guard !group.isDisjoint(with: service.spec.volumes(of: numbers)) else { continue }
            let hasPath = service.spec.mounts.contains { mount in
                if case .bind = mount.source { !mount.readOnly } else { false }
            }
            if hasPath {
                throw Problem(
                    .conflict,
                    "app `\(service.app.name)` also writes to a bind mount on its node, which cannot be moved",
                    hint: "move the data of the bind mount into a volume first")
            }
            var own = service
            if let number = numbers.first(where: { !group.isDisjoint(with: service.spec.volumes(of: [$0])) }) {
                own.spec = service.spec.replica(number)
            }
            if let reason = scheduler.refusal(of: own, on: target.id, with: keys) {
                throw Problem(
                    .conflict, "app `\(service.app.name)` cannot run on node `\(target.name)`: \(reason.message)",
                    advice: reason.advice ?? "choose another node")
            }
        }
        return bound.sorted()
    }

    private func volumeSizes(_ names: [String], in namespace: String) async throws -> Int64? {
        var total: Int64 = 0
        for name in names {
            guard let used = try await volume(ObjectKey(namespace: namespace, name: name)).usedBytes else { return nil }
            total += used
        }
        return total
    }

    private static func move(_ key: ObjectKey) -> FixAction {
        FixAction(.volumeMove, key, options: [("to", "NODE")], needsInput: true)
    }

    /// The one that is under way, or the last one.
    package func volumeMove(_ key: ObjectKey) async throws -> VolumeMoveView {
        let (row, nodes) = try await backend.state.read { (try $0.volumeMove(of: key), try $0.nodes()) }
        guard let row else {
            throw Problem(
                .notFound, "volume `\(key)` has no current or past move",
                advice: "\(Self.move(key))")
        }
        func name(_ id: NodeID) -> String { nodes.first { $0.id == id }?.name ?? id.raw }
        return VolumeMoveView(
            namespace: row.namespace, volumes: row.volumes, from: name(row.from), to: name(row.to), phase: row.phase,
            copiedBytes: row.copiedBytes, totalBytes: row.totalBytes, reason: row.reason, beganAt: row.beganAt,
            changedAt: row.changedAt)
    }

    /// - Throws: `conflict` when it is decided already where the volume is.
    package func cancelVolumeMove(_ key: ObjectKey) async throws -> VolumeMoveView {
        try await backend.permit(toCancelMoveOf: key)
        let reason = Reason(.stopped, "the move was cancelled")
        // Its phase may change at the same moment.
        for _ in 0..<5 {
            try await backend.catchUp()
            let now = Clock.now()
            let (row, isServing) = try await backend.state.read { view -> (VolumeMoveRow?, Bool) in
                let row = try view.volumeMove(of: key)
                guard let row, row.phase == .starting else { return (row, false) }
                return (row, try VolumeMovePlan.hasProof(row, in: view, now: now))
            }
            let next: VolumeMoveView.Phase
            switch row?.phase {
            case .copying, .finishing: next = .cleaning
            case .starting:
                guard !isServing else {
                    throw Problem(
                        .conflict,
                        "cannot cancel the move: volume `\(key)` is in use on its new node, and new data "
                            + "would be lost",
                        advice: "wait for the move to finish, then move the volume back: \(Self.move(key))")
                }
                next = .returning
            case .returning: return try await volumeMove(key)
            case .cleaning, .done, .failed:
                throw Problem(
                    .conflict, "volume `\(key)` is no longer being moved",
                    hint: "run `hivemind volume info \(key.argument)` to see its node")
            case nil: return try await volumeMove(key)
            }
            guard let row else { break }
            if try await backend.write(.stepVolumeMove(row.step(next, reason))).effect == .changed {
                return try await volumeMove(key)
            }
        }
        throw Problem(
            .busy, "cannot cancel the move of volume `\(key)`: its state keeps changing", hint: "try again in a moment")
    }
}
