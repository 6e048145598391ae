// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// The tables of all apps, kept app by app: nothing in one app's part depends on another app, so a change costs what the
/// apps it touches have, not what the cluster has. Who may call whom does depend on others, and is decided at the end.
struct TableParts: Sendable {
    /// A class, so that sorting and joining thousands of parts copies none of them.
    private final class Part: Sendable {
        let app: ObjectKey
        let names: NameTable
        let balancing: BalancingTable
        let members: [Reachability.Member]

        init(app: ObjectKey, names: NameTable, balancing: BalancingTable, members: [Reachability.Member]) {
            (self.app, self.names, self.balancing, self.members) = (app, names, balancing, members)
        }

        var addresses: Set<IPv4Address> { Set(members.flatMap(\.addresses)) }

        var endpoints: Set<IPv4Address> {
            Set(names.services.flatMap(\.endpoints) + balancing.services.flatMap(\.endpoints))
        }
    }

    private let node: NodeID
    /// Sorted by app.
    private var parts: [Part] = []
    /// The clients of all parts, sorted; nil after a change. They change far less often than endpoints do.
    private var clients: [NameClient]?
    /// Nil after a change of the members or the rules, which is rare too.
    private var guards: NetworkGuards??
    private(set) var kept: KeptTasks = KeptTasks()
    private var silent: [NodeID: NodeRow.Liveness] = [:]
    private var rules = Reachability.Rules()
    private var externals: [ExternalName] = []
    private var tenants: [String]?
    private var ranges: AddressRanges?
    /// The last `update` removed an endpoint, to which the earlier tables still send requests, or added a container, whose
    /// first request the firewall must know.
    private(set) var isUrgent: Bool = true

    /// - Parameter node: the one the tables are for.
    init(node: NodeID) { self.node = node }

    /// Everything anew.
    mutating func read(_ state: StateView) throws {
        silent = try state.silentNodes()
        rules = try Reachability.Rules(state)
        externals = try Tables.externals(state)
        tenants = try Tables.tenants(state)
        ranges = try state.meta().ranges
        (kept, clients, guards) = (KeptTasks(), nil, nil)
        let keys: [ObjectKey] = try state.apps().map(\.key).sorted()
        let all: [Part] = try keys.compactMap { try part(state, $0) }
        parts = all
    }

    /// - Parameters:
    ///   - rewritten: as in `Touched`; nil for all of `apps`.
    ///   - nodes: whether something about nodes changed.
    ///   - policies: whether something about who may call whom did, or about names that lead out of the cluster.
    ///   - jobs: whether a job started or ended.
    /// - Returns: whether the tables are other than before.
    mutating func update(
        _ state: StateView, apps: Set<ObjectKey>, rewritten: Set<ObjectKey>? = nil, nodes: Bool, policies: Bool = false,
        jobs: Bool = false
    ) throws -> Bool {
        kept.forget(rewritten ?? apps)
        var touched = apps
        if nodes {
            let silent = try state.silentNodes()
            // A node's liveness matters only to the apps that have tasks on it.
            for id in Set(silent.keys).union(self.silent.keys) where silent[id] != self.silent[id] {
                touched.formUnion(try state.appKeys(on: id))
            }
            self.silent = silent
        }
        var isChanged = false
        if jobs, !policies {
            let known: [ObjectKey: String] = rules.jobs
            try rules.readJobs(state)
            if rules.jobs != known { (isChanged, guards) = (true, nil) }
        }
        if policies {
            let rules = try Reachability.Rules(state)
            if rules != self.rules {
                guards = nil
                touched.formUnion(parts.filter { $0.members.contains(where: \.isConfined) }.map(\.app))
            }
            let externals = try Tables.externals(state)
            let tenants = try Tables.tenants(state)
            isChanged = rules != self.rules || externals != self.externals || tenants != self.tenants
            (self.rules, self.externals, self.tenants) = (rules, externals, tenants)
        }
        // They change only while there are no apps.
        if parts.isEmpty {
            let current: AddressRanges = try state.meta().ranges
            if current != ranges { isChanged = true }
            ranges = current
        }
        isUrgent = false
        for key in touched {
            let position: Int = position(of: key)
            let old: Part? = position < parts.count && parts[position].app == key ? parts[position] : nil
            let new: Part? = try part(state, key)
            if new?.names == old?.names, new?.balancing == old?.balancing, new?.members == old?.members { continue }
            if !isUrgent, let old { isUrgent = !old.endpoints.isSubset(of: new?.endpoints ?? []) }
            if new?.members ?? [] != old?.members ?? [] {
                guards = nil
                isUrgent = isUrgent || !(new?.addresses ?? []).isSubset(of: old?.addresses ?? [])
            }
            if new?.names.clients ?? [] != old?.names.clients ?? [] { clients = nil }
            parts.replaceSubrange(position..<position + (old == nil ? 0 : 1), with: new.map { [$0] } ?? [])
            isChanged = true
        }
        return isChanged
    }

    /// As `Tables.make` gives it for the whole state.
    mutating func joined(index: UInt64) -> (names: NameTable, balancing: BalancingTable) {
        let clients: [NameClient] = self.clients ?? Self.sorted(all { $0.names.clients }) { $0.address }
        self.clients = clients
        var names = NameTable(index: index, services: all { $0.names.services }, clients: clients)
        names.externals = externals
        names.tenants = tenants
        names.ranges = ranges
        let guards: NetworkGuards? = self.guards ?? Reachability.guards(all { $0.members }, rules)
        self.guards = .some(guards)
        let balancing = BalancingTable(
            index: index, services: Self.sorted(all { $0.balancing.services }) { $0.vip },
            pinned: all { $0.balancing.pinned }.sorted { ($0.port, $0.endpoint) < ($1.port, $1.endpoint) },
            guards: guards)
        names.clients = NameForwarding.permitted(names.clients, balancing)
        return (names, balancing)
    }

    private func all<Item>(_ items: (Part) -> [Item]) -> [Item] {
        var all: [Item] = []
        all.reserveCapacity(parts.count)
        for part in parts { all += items(part) }
        return all
    }

    /// Sorts numbers instead of the items, which are expensive to move.
    private static func sorted<Item>(_ items: [Item], by address: (Item) -> IPv4Address) -> [Item] {
        let order: [UInt64] = items.indices.map { UInt64(address(items[$0]).value) << 32 | UInt64($0) }
        return order.sorted().map { items[Int($0 & 0xFFFF_FFFF)] }
    }

    /// Where the app's part is, or belongs.
    private func position(of app: ObjectKey) -> Int {
        var (low, high): (Int, Int) = (0, parts.count)
        while low < high {
            let middle: Int = (low + high) / 2
            if parts[middle].app < app { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Nil for an app that is gone.
    private mutating func part(_ state: StateView, _ key: ObjectKey) throws -> Part? {
        let services = try state.services(of: key), tasks = try kept.tasks(of: key, state)
        guard !services.isEmpty || !tasks.isEmpty else { return nil }
        let (names, balancing) = Tables.make(
            index: 0, node: node, services: services, tasks: tasks, ailing: try Tables.ailing(tasks, state),
            ports: try state.ports(of: key), aliases: try state.aliases(of: key), silent: silent,
            canaries: try CanaryWeight.all(services, tasks, state), roles: try state.roles(of: services), rules: rules)
        return Part(app: key, names: names, balancing: balancing, members: Tables.members(services, tasks))
    }
}
