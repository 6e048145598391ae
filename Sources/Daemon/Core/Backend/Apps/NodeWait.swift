// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Store

/// Tells a client that an app cannot become ready until a node is back, so that the client stops waiting.
enum NodeWait {
    static func warning(for app: AppPicture, _ state: StateView) throws -> Reason? {
        guard app.job == nil, !app.isStopped, !app.app.deleting else { return nil }
        let nodes: [NodeRow] = try state.nodes()
        guard nodes.contains(where: { $0.liveness == .down }) else { return nil }
        for service in app.services where !service.removed && !app.stoppedServices.contains(service.name) {
            // A global service converges without the replicas of a node that is down.
            guard !service.spec.isGlobal else { continue }
            let tasks: [TaskRow] = app.tasks.filter { task in
                guard task.service == service.name, task.goal == .run else { return false }
                // A release that leaves a service unchanged does not wait for it.
                if app.rollout?.state == .running { return task.generation == service.generation }
                return task.hasEndedWell || app.silent[task.node] == nil
            }
            guard tasks.count < service.replicas, let node = try awaitedNode(of: service, among: nodes, state)
            else { continue }
            return Reason(
                .nodeLost, "service `\(service.name)` needs node `\(node.name)`, which is down",
                hint: "hivemind why app \(app.app.key.argument)")
        }
        return nil
    }

    /// The node with one of its volumes, or else the first node that suits it if all such nodes are down.
    private static func awaitedNode(of service: ServiceRow, among nodes: [NodeRow], _ state: StateView) throws
        -> NodeRow?
    {
        func downHome(of name: String) throws -> NodeRow? {
            let home: NodeID? = try state.volume(service.app.sibling(name))?.node
            return nodes.first { $0.id == home && $0.liveness == .down }
        }
        if service.spec.hasReplicaVolumes {
            // Such a service converges while any of its replicas can run.
            let homes: [NodeRow?] = try ReplicaVolumes.numbers(of: service.replicas).map { number in
                try service.spec.volumes(of: [number]).compactMap(downHome).first
            }
            return homes.contains { $0 == nil } ? nil : homes.first ?? nil
        }
        if let node = try service.spec.volumes(of: [Int]()).compactMap(downHome).first { return node }
        let homes: [NodeID] = try state.hostPathHomes(of: service.app).filter {
            $0.service == service.name && !service.spec.sharesHostPaths && $0.paths == service.spec.hostDataPaths
        }.map(\.node)
        let suitable: [NodeRow] = nodes.filter {
            Scheduler.suits(service.spec, $0) && (homes.isEmpty || homes.contains($0.id))
        }
        return suitable.allSatisfy { $0.liveness == .down } ? suitable.first : nil
    }
}
