// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

// Decides whether a task fits on a node.
extension Scheduler {
    /// What a task of a service asks of its node, read once.
    struct Want {
        var key: Generation
        /// Labels over whose values its tasks are spread, the most important one first.
        var spread: [String]
        var cpuMillis: Int
        var memoryBytes: Int64
        var volumes: [ObjectKey]
        var constraints: [PlacementConstraint]
        var architectures: [String]?
        var tolerations: Set<String>
        var maxPerNode: Int?
        var ports: [HostPort]
        var devices: [DeviceReservation]
        var isGlobal: Bool
        var paths: PathHomes?

        init(_ service: ServiceRow) {
            key = Generation(app: service.app, service: service.name, number: service.generation)
            cpuMillis = service.spec.totalResources.reservedCpuMillis ?? 0
            memoryBytes = service.spec.totalResources.reservedMemoryBytes ?? 0
            volumes = service.spec.mounts.compactMap { mount in
                guard case .volume(let name) = mount.source else { return nil }
                // Every node has its own.
                if service.spec.isGlobal, ReplicaVolumes.isOwn(name) { return nil }
                return service.app.sibling(name)
            }
            constraints = (service.spec.placement?.constraints ?? []).compactMap { PlacementConstraint($0) }
            architectures = service.spec.architectures
            tolerations = Set(service.spec.placement?.tolerations ?? [])
            let wanted = service.spec.placement?.spread ?? []
            spread = wanted.contains(Placement.zoneLabel) ? wanted : wanted + [Placement.zoneLabel]
            isGlobal = service.spec.isGlobal
            ports = service.spec.hostPorts.map(HostPort.init)
            devices = service.spec.resources.reservedDevices ?? []
            maxPerNode = isGlobal ? 1 : service.spec.placement?.maxReplicasPerNode
        }
    }

    func want(of service: ServiceRow) -> Want {
        var want = Want(service)
        want.paths = pathHomes(of: service)
        return want
    }

    /// What keeps a task away from a node. Words are made of it only where somebody reads them.
    enum Obstacle: Hashable {
        case suspect, down, cordoned, drained
        case constraint(PlacementConstraint)
        /// The images run only on these.
        case architectures([String])
        case taint(String)
        case volume(ObjectKey, home: NodeID)
        /// It is on its way to another node.
        case movingVolume(ObjectKey)
        case hostPath(String, home: NodeID)
        case has(Int)
        case port(HostPort, Generation)
        /// The daemon listens there.
        case ownPort(HostPort)
        case cpu, memory
        case devices(DeviceReservation)
    }

    /// The first thing that keeps a task away, in a fixed order: what people can change least comes first.
    func obstacle(of position: Int, _ want: Want) -> Obstacle? {
        let node = nodes[position]
        switch node.liveness {
        case .ready: break
        case .suspect: return .suspect
        case .down: return .down
        }
        // What came back with its volume runs there again, even where no others may.
        if moved.isEmpty || !want.volumes.contains(where: { moved[$0]?.isBack ?? false }) {
            switch node.availability {
            case .active: break
            case .cordoned: return .cordoned
            case .drained: return .drained
            }
        }
        if !want.constraints.isEmpty, let constraint = want.constraints.first(where: { !Self.holds($0, node) }) {
            return .constraint(constraint)
        }
        if let only = want.architectures, !Self.runs(only, node) { return .architectures(only) }
        if !node.taints.isEmpty, let taint = node.taints.first(where: { !want.tolerations.contains($0) }) {
            return .taint(taint)
        }
        for volume in want.volumes {
            if moved[volume]?.isHeld ?? false { return .movingVolume(volume) }
            if let home = volumes[volume], home != node.id { return .volume(volume, home: home) }
        }
        if let obstacle = pathObstacle(of: position, want) { return obstacle }
        if let most = want.maxPerNode, running[want.key]?[position] ?? 0 >= most { return .has(most) }
        for port in want.ports {
            if let owner = ports[position][port] { return .port(port, owner) }
            if isOwn(port, of: node) { return .ownPort(port) }
        }
        if want.cpuMillis > 0, want.cpuMillis > node.cpuMillis - loads[position].cpuMillis { return .cpu }
        if want.memoryBytes > 0, want.memoryBytes > node.memoryBytes - loads[position].memoryBytes { return .memory }
        if !want.devices.isEmpty, let missing = choice(position, want).lack(among: want.devices) {
            return .devices(missing)
        }
        return nil
    }

    /// Nodes reach one another there: traffic between them must never go to a container instead.
    private func isOwn(_ port: HostPort, of node: NodeRow) -> Bool {
        switch port.protocol {
        case .tcp: [node.peerAddress, node.apiAddress].contains { $0.hasSuffix(":\(port.number)") }
        case .udp: !node.peerAddress.isEmpty && nodePorts.contains(port.number)
        }
    }

    /// Whether a node takes one more task of `service`.
    func hasRoom(for service: ServiceRow) -> Bool {
        let want = want(of: service)
        return nodes.indices.contains { obstacle(of: $0, want) == nil }
    }

    /// Those of `nodes` that would take a task of `service` but for the processor, memory or devices they lack. What tasks of the
    /// service have there counts as free: the next one follows it.
    func full(for service: ServiceRow, among wanted: Set<NodeID>) -> Set<NodeID> {
        let want = Want(service)
        return wanted.filter { id in
            guard let position = positions[id] else { return false }
            switch obstacle(of: position, want) {
            case .cpu, .memory: return true
            case .devices: return lacksDevices(position, want)
            default: return false
            }
        }
    }

    /// Whether constraints, images and taints let tasks of `service` be on `node`, whatever its state and load.
    public static func suits(_ service: ServiceSpec, _ node: NodeRow) -> Bool {
        if let only = service.architectures, !runs(only, node) { return false }
        let tolerations = service.placement?.tolerations ?? []
        return (service.placement?.constraints ?? []).compactMap { PlacementConstraint($0) }
            .allSatisfy { holds($0, node) } && node.taints.allSatisfy { tolerations.contains($0) }
    }

    /// A node that has not reported its platform yet gets the benefit of the doubt, so a new cluster starts without delay.
    private static func runs(_ architectures: [String], _ node: NodeRow) -> Bool {
        node.platform.map { architectures.contains(NodePlatform.architecture(of: $0)) } ?? true
    }

    private static func holds(_ constraint: PlacementConstraint, _ node: NodeRow) -> Bool {
        if constraint.isOfPlatform, node.platform == nil { return false }
        let value = constraint.value
        let equal =
            switch constraint.field {
            case .id: node.id.raw == value
            case .hostname: node.name == value
            case .os: node.platform?.hasPrefix("\(value)/") == true
            case .architecture: node.platform?.hasSuffix("/\(value)") == true
            case .role:
                // Compose files know two kinds of nodes.
                node.role.rawValue == value || value == (node.role == .voter ? "manager" : "worker")
            case .label(let label): node.labels[label] == value
            }
        return equal == constraint.isEqual
    }
}
