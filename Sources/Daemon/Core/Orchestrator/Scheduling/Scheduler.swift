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
    var levels: [[String]: [Level]] = [:]
    /// Wanted tasks, per node.
    private(set) var running: [Generation: [Int: Int]]
    /// Where each volume lies; a volume without a node is bound by its first task.
    private(set) var volumes: [ObjectKey: NodeID]
    let moved: [ObjectKey: MovedVolume]
    let standbys: [ObjectKey]
    private(set) var hostPaths: [ObjectKey: [HostPathHome]]
    /// Ports of nodes that tasks have for themselves, and of which service those are.
    private(set) var ports: [Ports]
    /// That can be reserved.
    let devices: [[NodeDevice]]
    /// Those of them that tasks have.
    private(set) var held: [Devices]
    /// Those that are kept for somebody, of all nodes.
    let loans: [DeviceLoan]
    /// Read when a task comes to a node for the first time.
    var addresses: [Int: Addresses] = [:]
    let now: Timestamp
    /// UDP, of every node of a cluster.
    let nodePorts: Set<UInt16>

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
        standbys = []
        hostPaths = [:]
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
        standbys = picture.standbys
        hostPaths = picture.hostPaths
        ports = picture.ports
        devices = picture.devices
        held = picture.heldDevices
        loans = picture.loans
        nodePorts = picture.nodePorts
        self.now = now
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
        let want = want(of: service)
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
            if want.paths != nil { candidates.removeAll { pathObstacle(of: $0.position, want) != nil } }
        }
        return assigned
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
        // The other services of the app follow it, also before it has started.
        if let paths = want.paths, paths.nodes.isEmpty {
            let home = HostPathHome(app: want.key.app, service: "", node: nodes[position].id, paths: paths.written)
            hostPaths[want.key.app, default: []].append(home)
        }
        var bound = false
        for volume in want.volumes where volumes[volume] == nil {
            volumes[volume] = nodes[position].id
            bound = true
        }
        return bound
    }
}
