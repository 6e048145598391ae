// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Picks node and address for tasks to be created.
///
/// Pure: nodes, what runs on them, addresses, time and generator are given. Counters are kept up to date with each task
/// assigned, so that one picture serves for any number of them.
/// - Complexity: per call one look at every node; per task one comparison with every node that fits.
public struct Scheduler: Sendable {
    /// Tasks that are spread together. Those of earlier generations are on their way out and do not count.
    public struct Generation: Hashable, Sendable {
        public var app: ObjectKey
        public var service: String
        public var number: Int

        public init(app: ObjectKey, service: String, number: Int) {
            self.app = app
            self.service = service
            self.number = number
        }
    }

    /// What the tasks of a node that have not ended take of it.
    public struct Load: Hashable, Sendable {
        public var cpuMillis: Int
        public var memoryBytes: Int64
        public var tasks: Int

        public init(cpuMillis: Int = 0, memoryBytes: Int64 = 0, tasks: Int = 0) {
            self.cpuMillis = cpuMillis
            self.memoryBytes = memoryBytes
            self.tasks = tasks
        }
    }

    public typealias Ports = [HostPort: Generation]

    /// Addresses of one node in use, and resting ones with the time they were given back.
    public typealias Addresses = (used: Set<IPv4Address>, released: [IPv4Address: Timestamp])

    /// Why one node does not take a task.
    public struct Refusal: Hashable, Sendable {
        public var node: NodeID
        public var name: String
        public var reason: Reason
    }

    public struct Assigned: Sendable {
        public var tasks: [NewTask] = []
        /// Of every node, in the order of their names; empty when everything was assigned.
        public var refusals: [Refusal] = []
        /// All of them in one sentence; nil when everything was assigned.
        public var refusal: Reason?
    }

    /// By id.
    public let nodes: [NodeRow]
    /// In the order of `nodes`, as are all lists here.
    private(set) var loads: [Load]
    let positions: [NodeID: Int]
    /// Groups of nodes, per list of labels; made when first asked for.
    private var levels: [[String]: [Level]] = [:]
    /// Wanted tasks, per node.
    private(set) var running: [Generation: [Int: Int]]
    /// Where each volume lies; a volume without a node is bound by its first task.
    private(set) var volumes: [ObjectKey: NodeID]
    private let moved: [ObjectKey: MovedVolume]
    /// Ports of nodes that tasks have for themselves, and of which service those are.
    private(set) var ports: [Ports]
    /// That can be reserved.
    let devices: [[NodeDevice]]
    /// Those of them that tasks have.
    private(set) var held: [Devices]
    /// Those that are kept for somebody, of all nodes.
    let loans: [DeviceLoan]
    /// Read when a task comes to a node for the first time.
    private var addresses: [Int: Addresses] = [:]
    let now: Timestamp
    /// UDP, of every node of a cluster.
    private let nodePorts: Set<UInt16>

    public init(
        nodes: [NodeRow], loads: [NodeID: Load] = [:], running: [Generation: [NodeID: Int]] = [:],
        volumes: [ObjectKey: NodeID] = [:], ports: [NodeID: Ports] = [:], devices: [NodeID: [NodeDevice]] = [:],
        overlayPort: UInt16 = OverlayEnd.standardPort, now: Timestamp
    ) {
        let nodes = nodes.sorted { $0.id < $1.id }
        let positions = Dictionary(zip(nodes.map(\.id), nodes.indices), uniquingKeysWith: { first, _ in first })
        self.nodes = nodes
        self.positions = positions
        self.loads = nodes.map { loads[$0.id] ?? Load() }
        self.running = running.mapValues { counts in
            Dictionary(
                counts.compactMap { node, count in positions[node].map { ($0, count) } }, uniquingKeysWith: { $0 + $1 })
        }
        self.volumes = volumes
        moved = [:]
        self.ports = nodes.map { ports[$0.id] ?? [:] }
        self.devices = nodes.map { devices[$0.id] ?? [] }
        held = nodes.map { _ in [:] }
        loans = []
        nodePorts = [overlayPort]
        self.now = now
    }

    public init(_ picture: ClusterPicture, now: Timestamp) {
        nodes = picture.nodes
        positions = picture.positions
        loads = picture.loads
        running = picture.running
        volumes = picture.volumes
        moved = picture.moved
        ports = picture.ports
        devices = picture.devices
        held = picture.heldDevices
        loans = picture.loans
        nodePorts = picture.nodePorts
        self.now = now
    }

    /// Nodes with the same values of some labels, among which tasks are spread.
    struct Level: Sendable {
        /// The group of each node, counted from 0.
        var groups: [Int]
        var count: Int
    }

    /// One level for the first label, one for the first two, and so on: a group lies within one of the level before.
    mutating func groups(of labels: [String]) -> [Level] {
        if let known = levels[labels] { return known }
        var made: [Level] = []
        var before = Array(repeating: 0, count: nodes.count)
        for label in labels {
            struct Member: Hashable {
                var group: Int
                /// Nodes without the label are alike.
                var value: String?
            }
            var numbers: [Member: Int] = [:]
            let groups = nodes.indices.map { position in
                let member = Member(group: before[position], value: nodes[position].labels[label])
                let number = numbers[member] ?? numbers.count
                numbers[member] = number
                return number
            }
            made.append(Level(groups: groups, count: numbers.count))
            before = groups
        }
        levels[labels] = made
        return made
    }

    /// A node as far as choosing goes.
    private struct Candidate {
        var position: Int
        var mine: Int
        /// Thousandths of what it has, the scarcer of processor and memory.
        var share: Int
        var tasks: Int
    }

    /// Places up to `count` tasks; fewer when no node fits, with the reasons, node by node.
    /// - Parameter only: the nodes to choose from and to give reasons of; nil for all.
    /// - Parameter read: addresses of a node; called once for a node that is to get a task.
    public mutating func assign(
        _ service: ServiceRow, count: Int, only: Set<NodeID>? = nil, using random: inout some RandomNumberGenerator,
        addresses read: (NodeRow) throws -> Addresses
    ) rethrows -> Assigned {
        let want = Want(service)
        var assigned = Assigned()
        var full: Set<Int> = []
        let levels = groups(of: want.spread)
        var crowd = Crowd(levels, running[want.key] ?? [:])
        var candidates = nodes.indices.filter { position in
            only?.contains(nodes[position].id) ?? true && obstacle(of: position, want) == nil
        }.map { candidate($0, want) }
        while assigned.tasks.count < count {
            guard let best = Self.best(candidates, crowd) else {
                let taken = Set(assigned.tasks.map(\.node))
                assigned.refusals = nodes.indices.compactMap { position in
                    let id = nodes[position].id
                    if let only, !only.contains(id) || taken.contains(id) { return nil }
                    let reason =
                        refusal(of: position, want) ?? (full.contains(position) ? exhausted(nodes[position]) : nil)
                    return reason.map { Refusal(node: id, name: nodes[position].name, reason: $0) }
                }.sorted { $0.name < $1.name }
                assigned.refusal = PlacementRefusal.summary(assigned.refusals)
                return assigned
            }
            let position = candidates[best].position, node = nodes[position]
            var known = try addresses[position] ?? read(node)
            guard
                let address = AddressPool.next(
                    in: node.subnet, usable: AddressPool.containerOffsets(of: node.subnet), used: known.used,
                    released: known.released, now: now)
            else {
                addresses[position] = known
                full.insert(position)
                candidates.remove(at: best)
                continue
            }
            // Taken out meanwhile, so that the set is changed where it is and not copied.
            addresses[position] = nil
            known.used.insert(address)
            known.released[address] = nil
            addresses[position] = known
            assigned.tasks.append(
                NewTask(
                    id: TaskID(IdentifierMaker.make(using: &random)), app: service.app, service: service.name,
                    generation: service.generation, node: node.id, address: address,
                    devices: giveDevices(position, want)))
            crowd.add(position)
            let next = take(position, want) ? nil : best
            if next == nil { candidates.removeAll { $0.position != position } }
            guard let own = next ?? candidates.indices.first else { continue }
            if obstacle(of: position, want) == nil {
                candidates[own] = candidate(position, want)
            } else {
                candidates.remove(at: own)
            }
        }
        return assigned
    }

    /// What each node says to one more task of `service`: nil where it fits. In the order of the nodes' names.
    public func verdicts(on service: ServiceRow) -> [(node: NodeRow, reason: Reason?)] {
        let want = Want(service)
        return nodes.indices.map { (nodes[$0], refusal(of: $0, want)) }.sorted { $0.node.name < $1.node.name }
    }

    /// Why no node takes one more task of `service`, all nodes in one sentence; nil when one does.
    public func refusal(of service: ServiceRow) -> Reason? {
        var refusals: [Refusal] = []
        for (node, reason) in verdicts(on: service) {
            guard let reason else { return nil }
            refusals.append(Refusal(node: node.id, name: node.name, reason: reason))
        }
        return PlacementRefusal.summary(refusals)
    }

    /// Whether a node takes one more task of `service`.
    func hasRoom(for service: ServiceRow) -> Bool {
        let want = Want(service)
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

    // MARK: - Choosing

    /// How many tasks of a service each group of nodes has.
    struct Crowd {
        let levels: [Level]
        private(set) var counts: [[Int]]

        init(_ levels: [Level], _ running: [Int: Int]) {
            self.levels = levels
            counts = levels.map { Array(repeating: 0, count: $0.count) }
            for (position, count) in running { add(position, count) }
        }

        mutating func add(_ position: Int, _ count: Int = 1) {
            for level in levels.indices { counts[level][levels[level].groups[position]] += count }
        }

        /// Less than 0 where `one` is in a group with fewer, at the first level that tells them apart.
        func difference(_ one: Int, _ other: Int) -> Int {
            for level in levels.indices {
                let groups = levels[level].groups
                let difference = counts[level][groups[one]] - counts[level][groups[other]]
                if difference != 0 { return difference }
            }
            return 0
        }
    }

    /// Evenly over groups of nodes, then over nodes; then where most is left, then fewest tasks at all. First by id of equals.
    private static func best(_ candidates: [Candidate], _ crowd: Crowd) -> Int? {
        guard var best = candidates.indices.first else { return nil }
        for index in candidates.indices.dropFirst() {
            let one = candidates[index], other = candidates[best]
            let difference = crowd.difference(one.position, other.position)
            if difference < 0
                || difference == 0 && (one.mine, one.share, one.tasks) < (other.mine, other.share, other.tasks)
            {
                best = index
            }
        }
        return best
    }

    private func candidate(_ position: Int, _ want: Want) -> Candidate {
        let node = nodes[position], load = loads[position]
        let cpu = node.cpuMillis > 0 ? load.cpuMillis * 1000 / node.cpuMillis : 0
        let memory = node.memoryBytes > 0 ? Int(load.memoryBytes / max(1, node.memoryBytes / 1000)) : 0
        return Candidate(
            position: position, mine: running[want.key]?[position] ?? 0, share: max(cpu, memory),
            tasks: load.tasks)
    }

    /// One task of this kind leaves a node for another.
    mutating func move(_ want: Want, _ from: Int, _ to: Int) {
        for (position, count) in [(from, -1), (to, 1)] {
            loads[position].cpuMillis += count * want.cpuMillis
            loads[position].memoryBytes += Int64(count) * want.memoryBytes
            loads[position].tasks += count
            running[want.key, default: [:]][position, default: 0] += count
        }
        for port in want.ports {
            ports[from][port] = nil
            ports[to][port] = want.key
        }
    }

    /// A task ends: what it took of its node is free again.
    mutating func free(_ task: TaskRow) {
        guard !task.status.state.isTerminal, let position = positions[task.node] else { return }
        let want = Want(
            ServiceRow(
                app: task.app, name: task.service, replicas: 1, generation: task.generation, spec: task.ownSpec))
        loads[position].cpuMillis -= want.cpuMillis
        loads[position].memoryBytes -= want.memoryBytes
        loads[position].tasks -= 1
        running[want.key]?[position]? -= 1
        for port in want.ports where ports[position][port] == want.key { ports[position][port] = nil }
        for device in task.devices where held[position][device] == want.key { held[position][device] = nil }
    }

    /// - Returns: nil for a task that reserves none.
    private mutating func giveDevices(_ position: Int, _ want: Want) -> [String]? {
        guard !want.devices.isEmpty else { return nil }
        let choice = choice(position, want)
        let names = want.devices.flatMap { choice.devices(for: $0) ?? [] }.map(\.name)
        for name in names { held[position][name] = want.key }
        return names
    }

    /// - Returns: whether a volume was bound, so that only this node is left.
    private mutating func take(_ position: Int, _ want: Want) -> Bool {
        loads[position].cpuMillis += want.cpuMillis
        loads[position].memoryBytes += want.memoryBytes
        loads[position].tasks += 1
        running[want.key, default: [:]][position, default: 0] += 1
        for port in want.ports { ports[position][port] = want.key }
        var bound = false
        for volume in want.volumes where volumes[volume] == nil {
            volumes[volume] = nodes[position].id
            bound = true
        }
        return bound
    }

    // MARK: - Which nodes fit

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

        init(_ service: ServiceRow) {
            key = Generation(app: service.app, service: service.name, number: service.generation)
            cpuMillis = service.spec.totalResources.reservedCpuMillis ?? 0
            memoryBytes = service.spec.totalResources.reservedMemoryBytes ?? 0
            volumes = service.spec.mounts.compactMap { mount in
                guard case .volume(let name) = mount.source else { return nil }
                // Every node has its own.
                if service.spec.isGlobal, ReplicaVolumes.isOwn(name) { return nil }
                return ObjectKey(namespace: service.app.namespace, name: name)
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

    func refusal(of position: Int, _ want: Want) -> Reason? {
        guard let obstacle = obstacle(of: position, want) else { return nil }
        let node = nodes[position], load = loads[position]
        if let reason = loanReason(for: obstacle, of: position, want) { return reason }
        switch obstacle {
        case .suspect:
            return Reason(.nodeDown, "is not responding", hint: "hivemind why node \(node.name)")
        case .down:
            return Reason(
                .nodeDown, "is down",
                hint: "start its daemon, or if the node is permanently lost: hivemind node rm \(node.name)")
        case .cordoned: return Reason(.nodeCordoned, "is cordoned", hint: "hivemind node uncordon \(node.name)")
        case .drained: return Reason(.nodeCordoned, "is drained", hint: "hivemind node uncordon \(node.name)")
        case .constraint(let constraint) where constraint.isOfPlatform:
            guard let platform = node.platform else {
                return Reason(
                    .constraintUnmet, "has not reported its platform yet, which constraint `\(constraint)` requires",
                    hint: "start its daemon and wait a few seconds, then check: hivemind node info \(node.name)")
            }
            return Reason(
                .constraintUnmet, "is \(platform) and does not meet constraint `\(constraint)`",
                hint: "add a matching node, or deploy with another --constraint or `platform`")
        case .constraint(let constraint):
            let hint: String? =
                if case .label(let label) = constraint.field, constraint.isEqual {
                    "hivemind node label \(node.name) \(label)=\(constraint.value)"
                } else if case .label(let label) = constraint.field {
                    "hivemind node label \(node.name) \(label)-"
                } else {
                    "deploy with another --constraint"
                }
            return Reason(.constraintUnmet, "does not meet constraint `\(constraint)`", hint: hint)
        case .architectures(let only):
            let fact: String =
                only.isEmpty
                ? "the service's images have no architecture in common"
                : "the service's images run only on \(only.joined(separator: ", "))"
            return Reason(
                .constraintUnmet, "is \(node.platform ?? ""), but \(fact)",
                hint: "deploy images that include \(node.platform ?? ""), or add a matching node")
        case .taint(let taint):
            return Reason(
                .nodeTainted, "has the taint `\(taint)`",
                hint:
                    "deploy with --toleration \(taint), or remove the taint: hivemind node taint \(node.name) "
                    + "\(taint)-"
            )
        case .volume(let volume, let home):
            let restore = VolumeRecovery.command("restore", volume, "--from latest")
            guard let owner = positions[home].map({ nodes[$0] }) else {
                var fact = "was on a node that was removed"
                if home.isBeforeRestore { fact = "has no data since the cluster was restored" }
                if home == .noData { fact = "has lost its data" }
                return Reason(
                    .volumeElsewhere, "volume `\(volume.name)` \(fact)", hint: restore, cause: .volumeLost,
                    subject: volume.name)
            }
            return Reason(
                .volumeElsewhere, "volume `\(volume.name)` is on node `\(owner.name)`",
                hint: owner.liveness == .down
                    ? "start node `\(owner.name)`, or restore the volume: \(restore)"
                    : "hivemind why node \(owner.name)", cause: .volumeUnavailable, subject: volume.name)
        case .movingVolume(let volume):
            return Reason(
                .volumeElsewhere, "volume `\(volume.name)` is being moved to another node",
                hint: "run `hivemind volume move \(volume.name)` to see the progress", cause: .volumeUnavailable,
                subject: volume.name)
        case .has(let most):
            if want.isGlobal { return Reason(.replicasPerNode, "already runs a task of this service") }
            return Reason(
                .replicasPerNode, "already runs \(plural(most, "replica")) of this service, the maximum per node",
                hint: "raise --max-per-node, or add a node")
        case .port(let port, let owner) where owner.app.namespace != want.key.app.namespace:
            // Everyone in the namespace reads this reason.
            return Reason(
                .portInUse, "port \(port) is in use by an app of another namespace",
                hint: "choose another port, or ask an admin which app uses it")
        case .port(let port, let owner):
            let isOwn = (owner.app, owner.service) == (want.key.app, want.key.service)
            return Reason(
                .portInUse,
                "port \(port) is in use by "
                    + (isOwn ? "another task of this service" : "service `\(owner.service)` of app `\(owner.app)`"),
                hint: isOwn
                    ? "add a node, or publish the port in ingress mode; a host port allows only one task per node"
                    : "choose another port, or inspect that app: hivemind app info \(owner.app.name)")
        case .ownPort(let port):
            return Reason(.portInUse, "port \(port) is in use by the hivemind daemon", hint: "choose another port")
        case .cpu:
            return PlacementRefusal.cpu(want: want.cpuMillis, free: node.cpuMillis - load.cpuMillis, of: node.cpuMillis)
        case .memory:
            return PlacementRefusal.memory(
                want: want.memoryBytes, free: node.memoryBytes - load.memoryBytes, of: node.memoryBytes)
        case .devices(let missing): return choice(position, want).refusal(of: missing, in: want.key.app.namespace)
        }
    }

    /// Why a node would not take a task of `service` if these volumes were there; nil when it would.
    public func refusal(of service: ServiceRow, on node: NodeID, with volumes: Set<ObjectKey>) -> Reason? {
        guard let position = positions[node] else { return Reason(.nodeLost, "is not part of the cluster") }
        var want = Want(service)
        want.volumes.removeAll { volumes.contains($0) }
        return refusal(of: position, want)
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

    private func exhausted(_ node: NodeRow) -> Reason {
        Reason(
            .addressExhausted,
            "all \(AddressPool.containerOffsets(of: node.subnet).count) container addresses are in use",
            hint: "wait \(AddressPool.restMilliseconds / 1000) s for released addresses to become available, or "
                + "scale down an app")
    }
}
