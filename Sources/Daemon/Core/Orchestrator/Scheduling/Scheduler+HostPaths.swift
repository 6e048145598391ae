// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

// Keeps a service on the nodes that have the data of its host paths.
extension Scheduler {
    /// The nodes on which a service has its host paths.
    struct PathHomes {
        /// The one that messages name.
        var path: String
        var written: [String]
        /// The one that was used last comes first.
        var nodes: [NodeID]
        /// The number of nodes that its replicas need.
        var needed: Int
    }

    /// Nil for a service that may run anywhere.
    func pathHomes(of service: ServiceRow) -> PathHomes? {
        let spec: ServiceSpec = service.spec
        let mounted: [String] = spec.mounts.compactMap(\.hostPath).filter { !$0.isSystemPath }
        guard !mounted.isEmpty, !spec.isGlobal, !spec.hasReplicaVolumes, !spec.sharesHostPaths else { return nil }
        let written: [String] = spec.hostDataPaths
        func meets(_ home: HostPathHome, _ paths: [String]) -> String? {
            paths.first { path in home.paths.contains { $0.isWithin(directory: path) || path.isWithin(directory: $0) } }
        }
        // The constraints of a new service say which copy of a path it means.
        func suits(_ home: HostPathHome) -> Bool { positions[home.node].map { Self.suits(spec, nodes[$0]) } ?? false }
        let ofApp: [HostPathHome] = (hostPaths[service.app] ?? []).filter { meets($0, mounted) != nil }
        var homes: [HostPathHome] = ofApp.filter { $0.service == service.name && (!$0.isOfDeletedApp || suits($0)) }
        // Otherwise it follows the other services of its app, and then those of its namespace that write there.
        if homes.isEmpty { homes = ofApp.filter(suits) }
        if homes.isEmpty, !written.isEmpty {
            let apps: [ObjectKey] = hostPaths.keys.filter { $0.namespace == service.app.namespace }.sorted()
            homes = apps.flatMap { hostPaths[$0] ?? [] }.filter { meets($0, written) != nil && suits($0) }
        }
        // The user has restored its volume, or failed over, without the host paths of a lost node.
        let volumeNodes: [NodeID] = spec.volumes(of: [Int]()).compactMap {
            volumes[service.app.sibling($0)]
        }
        if !volumeNodes.isEmpty { homes.removeAll { positions[$0.node].map { nodes[$0].liveness == .down } ?? true } }
        guard let path: String = homes.first.flatMap({ meets($0, mounted) }) ?? written.first else { return nil }
        let replicas: Int = max(service.replicas, 1)
        let isAlone: Bool = !spec.hostPorts.isEmpty || spec.resources.reservedDevices != nil
        let perNode: Int = isAlone ? 1 : max(spec.placement?.maxReplicasPerNode ?? replicas, 1)
        var seen: Set<NodeID> = []
        let found: [NodeID] = homes.map(\.node).filter { seen.insert($0).inserted }
        return PathHomes(
            path: path, written: written, nodes: Array(found.prefix(replicas)),
            needed: (replicas + perNode - 1) / perNode)
    }

    /// A node is also bound while the first task is starting there.
    func pathObstacle(of position: Int, _ want: Want) -> Obstacle? {
        guard let homes: PathHomes = want.paths else { return nil }
        let starting: [Int] = (running[want.key] ?? [:]).filter { $0.value > 0 }.keys.sorted()
        let bound: [NodeID] = homes.nodes + starting.map { nodes[$0].id }
        guard Set(bound).count >= homes.needed, !bound.contains(nodes[position].id) else { return nil }
        return .hostPath(homes.path, home: bound[0])
    }

    func reason(forHostPath path: String, on home: NodeID) -> Reason {
        let label: String = "deploy with the label `\(ServiceSpec.sharedHostPathsLabel)=true`"
        guard let owner: NodeRow = positions[home].map({ nodes[$0] }) else {
            return Reason(
                .volumeElsewhere, "the data of host path `\(path)` was on a node that was removed",
                hint: "to run with the files that another node has there, \(label)")
        }
        return Reason(
            .volumeElsewhere, "the data of host path `\(path)` is on node `\(owner.name)`",
            hint: "run `hivemind why node \(owner.name)`; or, if other nodes have these files too, \(label)")
    }
}
