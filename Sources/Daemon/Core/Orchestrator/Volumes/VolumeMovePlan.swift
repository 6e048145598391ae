// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// How volumes go to another node, one step at a time.
///
/// Pure. The new node copies all files while the apps run. Then their tasks end, what changed is copied, and the state names the
/// new node: from that entry on the volumes are there. The old copy stays until the apps are well, and is what they go back to
/// if they are not. So a crash between any two steps finds the volumes whole on the node that the state names.
public enum VolumeMovePlan {
    /// A task that has answered for so long is well. What it wrote since is never given up.
    public static let proofMilliseconds: Int64 = 10_000
    /// Apps that are not well by then go back. More for those whose health checks take longer.
    public static let patienceMilliseconds: Int64 = 180_000

    /// What a node does for a move.
    public enum Work: Hashable, Sendable {
        /// All files, while apps change them.
        case copy
        /// What changed since: nobody uses them any more.
        case finish
        /// Its own copy, which is of no use any more.
        case delete
    }

    public static func work(_ move: VolumeMoveRow, on node: NodeID, isUnused: Bool) -> Work? {
        switch move.phase {
        case .copying where move.to == node: .copy
        case .finishing where move.to == node && isUnused: .finish
        case .cleaning where move.leftover == node: .delete
        default: nil
        }
    }

    /// What the leader proposes; nil while nodes are at work or nothing is known yet.
    public static func step(_ move: VolumeMoveRow, in state: StateView, now: Timestamp) throws -> StepVolumeMove? {
        switch move.phase {
        case .copying, .finishing:
            for id in [move.to, move.from] {
                guard let node = try state.node(id), node.liveness == .down else { continue }
                return move.step(
                    .cleaning,
                    Reason(
                        .nodeDown, "node `\(node.name)` went down before the copy finished",
                        hint: "move the volume again once `hivemind node ls` shows both nodes as ready"))
            }
            return nil
        case .starting: return try judge(move, in: state, now: now)
        case .returning:
            return try state.tasks(mounting: move.volumes, in: move.namespace).isEmpty ? move.step(.cleaning) : nil
        case .cleaning, .done, .failed: return nil
        }
    }

    // MARK: - Whether apps are well

    private struct Health {
        var isComplete = true
        var hasProof = false
        var failure: Reason?
        var patience = VolumeMovePlan.patienceMilliseconds
    }

    private static func judge(
        _ move: VolumeMoveRow, in state: StateView, now: Timestamp
    ) throws -> StepVolumeMove? {
        // Who runs there now cannot be asked, nor stopped: it is waited for.
        guard let target = try state.node(move.to), target.liveness == .ready else { return nil }
        let health = try health(of: move, in: state, now: now)
        // Somebody was served there: going back would lose what was written. It is decided now, as that task may be gone when
        // the others are well.
        if health.isComplete || health.hasProof { return move.step(.cleaning) }
        let isLate = now - move.changedAt > health.patience
        guard let failure = health.failure ?? (isLate ? late(target.name, health.patience) : nil) else { return nil }
        return move.step(.returning, failure)
    }

    /// Whether a task was well on the new node, so that going back would lose what it wrote.
    public static func hasProof(_ move: VolumeMoveRow, in state: StateView, now: Timestamp) throws -> Bool {
        try health(of: move, in: state, now: now).hasProof
    }

    private static func health(of move: VolumeMoveRow, in state: StateView, now: Timestamp) throws -> Health {
        var health = Health()
        for app in Set(try move.keys.flatMap { try state.volume($0)?.users ?? [] }).sorted() {
            let key = ObjectKey(namespace: move.namespace, name: app)
            guard let picture = try AppPicture(state, key), picture.job == nil, !picture.isStopped,
                !picture.app.deleting
            else { continue }
            for service in picture.services
            where !service.removed && !picture.stoppedServices.contains(service.name) {
                look(at: service, picture, move, now, &health)
            }
        }
        return health
    }

    private static func late(_ node: String, _ patience: Int64) -> Reason {
        Reason(
            .deadlineExceeded,
            "the tasks that use the volume did not become healthy on node `\(node)` within "
                + "\(patience / 1000) s",
            hint: "find the cause: hivemind why node \(node)")
    }

    private static func look(
        at service: ServiceRow, _ picture: AppPicture, _ move: VolumeMoveRow, _ now: Timestamp, _ health: inout Health
    ) {
        let volumes = Set(move.volumes)
        func uses(_ spec: ServiceSpec, _ replicas: [Int]) -> Bool {
            !volumes.isDisjoint(with: spec.volumes(of: replicas))
        }
        let wanted =
            service.spec.hasReplicaVolumes
            ? ReplicaVolumes.numbers(of: service.replicas).count { uses(service.spec, [$0]) }
            : uses(service.spec, []) ? service.replicas : 0
        let all = picture.tasks.filter { $0.service == service.name && $0.goal == .run && uses($0.ownSpec, []) }
        // What had ended by itself before is not started again.
        let past = all.count { $0.status.state.isTerminal && $0.node != move.to }
        guard wanted > past else { return }
        let tasks = all.filter { $0.node == move.to }
        let well = tasks.count { isWell($0, since: move.changedAt, now) }
        if well > 0 { health.hasProof = true }
        if well < wanted - past { health.isComplete = false }
        health.patience = max(health.patience, (service.spec.patienceMilliseconds ?? 0) + 60_000)
        for task in tasks where health.failure == nil {
            guard task.status.state == .failed || task.status.restarts >= Rollout.restartsUntilCrashLoop else {
                continue
            }
            health.failure =
                task.status.reason
                ?? Reason(.startFailed, "task \(task.id) of app `\(task.app.name)` failed on the new node")
        }
    }

    private static func isWell(_ task: TaskRow, since: Timestamp, _ now: Timestamp) -> Bool {
        if task.isCompleted { return true }
        guard task.status.ready, now - since >= proofMilliseconds else { return false }
        // A node's clock may be ahead: then the log's time has to do.
        return task.status.startedAt.map { $0 > now || now - $0 >= proofMilliseconds } ?? true
    }

    // MARK: - What goes together

    /// Volumes that tasks mount beside one another are on one node: they move with one another.
    /// - Parameter services: of the namespace.
    public static func group(of volume: String, among services: [ServiceRow]) -> Set<String> {
        let sets = services.filter { !$0.removed }.flatMap { service -> [Set<String>] in
            guard service.spec.hasReplicaVolumes else { return [Set(service.spec.volumes(of: [Int]()))] }
            return ReplicaVolumes.numbers(of: service.replicas).map { Set(service.spec.volumes(of: [$0])) }
        }
        var group: Set<String> = [volume]
        while true {
            let next = sets.filter { !$0.isDisjoint(with: group) }.reduce(group) { $0.union($1) }
            if next == group { return group }
            group = next
        }
    }
}
