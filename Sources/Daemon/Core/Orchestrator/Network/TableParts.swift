// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// The tables of all apps, kept app by app: nothing in one app's part depends on another app, so a change costs what the
/// apps it touches have, not what the cluster has. Who may call whom does depend on others, and is decided at the end.
struct TableParts: Sendable {
    private typealias Part = (names: NameTable, balancing: BalancingTable, members: [Reachability.Member])

    private let node: NodeID
    private var parts: [ObjectKey: Part] = [:]
    private var silent: [NodeID: NodeRow.Liveness] = [:]
    private var rules = Reachability.Rules()
    private var externals: [ExternalName] = []
    private var tenants: [String]?
    private var ranges: AddressRanges?

    /// - Parameter node: the one the tables are for.
    init(node: NodeID) { self.node = node }

    /// Everything anew.
    mutating func read(_ state: StateView) throws {
        silent = try Self.silent(state)
        rules = try Reachability.Rules(state)
        externals = try Tables.externals(state)
        tenants = try Tables.tenants(state)
        ranges = try state.meta().ranges
        parts = [:]
        for app in try state.apps() { parts[app.key] = try part(state, app.key) }
    }

    /// - Parameters:
    ///   - nodes: whether something about nodes changed.
    ///   - policies: whether something about who may call whom did, or about names that lead out of the cluster.
    /// - Returns: whether the tables are other than before.
    mutating func update(_ state: StateView, apps: Set<ObjectKey>, nodes: Bool, policies: Bool = false) throws -> Bool {
        var touched = apps
        if nodes {
            let silent = try Self.silent(state)
            if silent != self.silent {
                self.silent = silent
                touched.formUnion(parts.keys)
            }
        }
        var isChanged = false
        if policies {
            let rules = try Reachability.Rules(state)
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
        for key in touched {
            let new = try part(state, key), old = parts[key]
            if new?.names == old?.names, new?.balancing == old?.balancing, new?.members == old?.members { continue }
            parts[key] = new
            isChanged = true
        }
        return isChanged
    }

    /// As `Tables.make` gives it for the whole state.
    func joined(index: UInt64) -> (names: NameTable, balancing: BalancingTable) {
        let sorted = parts.sorted { $0.key < $1.key }.map(\.value)
        var names = NameTable(
            index: index, services: sorted.flatMap(\.names.services),
            clients: sorted.flatMap(\.names.clients).sorted { $0.address < $1.address })
        names.externals = externals
        names.tenants = tenants
        names.ranges = ranges
        let balancing = BalancingTable(
            index: index, services: sorted.flatMap(\.balancing.services).sorted { $0.vip < $1.vip },
            pinned: sorted.flatMap(\.balancing.pinned).sorted { ($0.port, $0.endpoint) < ($1.port, $1.endpoint) },
            guards: Reachability.guards(sorted.flatMap(\.members), rules))
        names.clients = NameForwarding.permitted(names.clients, balancing)
        return (names, balancing)
    }

    /// Nil for an app that is gone.
    private func part(_ state: StateView, _ key: ObjectKey) throws -> Part? {
        let services = try state.services(of: key), tasks = try state.tasks(app: key)
        guard !services.isEmpty || !tasks.isEmpty else { return nil }
        let (names, balancing) = Tables.make(
            index: 0, node: node, services: services, tasks: tasks, ailing: try Tables.ailing(tasks, state),
            ports: try state.ports(of: key), aliases: try state.aliases(of: key), silent: silent,
            canaries: try CanaryWeight.all(services, tasks, state), roles: try state.roles(of: services))
        return (names, balancing, Tables.members(services, tasks))
    }

    private static func silent(_ state: StateView) throws -> [NodeID: NodeRow.Liveness] {
        Dictionary(
            try state.nodes().filter { $0.liveness != .ready }.map { ($0.id, $0.liveness) },
            uniquingKeysWith: { first, _ in first })
    }
}
