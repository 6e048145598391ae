// SPDX-License-Identifier: Apache-2.0
public import Model

// Nodes on one private network have a path to each other without a record for each pair.
extension AddressBook {
    private static let networksMax: Int = 8
    /// With this many failures at one address, the fault is that address's own.
    private static let failuresMax: Int = 3

    /// Whether two nodes should prefer these private addresses to their cluster addresses.
    /// - Parameter clusterAddresses: how many of the two are cluster addresses.
    public static func isShortcut(_ one: IPv4Address, _ other: IPv4Address, clusterAddresses: Int) -> Bool {
        // Nodes that have public addresses do not take a detour through a VPN such as Tailscale.
        let isLocalNetwork: Bool = one.isOfLocalNetwork && other.isOfLocalNetwork
        return one != other && (clusterAddresses == 1 || clusterAddresses == 0 && isLocalNetwork)
    }

    /// Each address of a node is also on a network that is named after it.
    public func networks(of node: NodeID) -> [PrivatePath] {
        guard let record = records[node] else { return [] }
        let own: [PrivatePath] = record.local.filter(\.isPrivate).map { PrivatePath(node: node, local: $0, remote: $0) }
        return ((record.networks ?? []) + own).filter { network in
            let failures: Int = record.failed?.count { $0.local == network.local } ?? 0
            return record.local.contains(network.local) && failures < Self.failuresMax
        }
    }

    /// The path through a network that both nodes are on, unless it has failed.
    public func impliedPath(from own: NodeID, to other: NodeID) -> PrivatePath? {
        guard own != other, records[own]?.networks != nil || records[other]?.networks != nil else { return nil }
        guard own < other else {
            return impliedPath(from: other, to: own).map {
                PrivatePath(node: other, local: $0.remote, remote: $0.local)
            }
        }
        let theirs: [PrivatePath] = networks(of: other)
        for here in networks(of: own) {
            for there in theirs where here.node == there.node && here.remote == there.remote {
                let path = PrivatePath(node: other, local: here.local, remote: there.local)
                let back = PrivatePath(node: own, local: there.local, remote: here.local)
                let count: Int = [clusterAddresses[own] == path.local, clusterAddresses[other] == path.remote].count {
                    $0
                }
                let hasFailed: Bool =
                    records[own]?.failed?.contains(path) == true || records[other]?.failed?.contains(back) == true
                if !hasFailed, Self.isShortcut(path.local, path.remote, clusterAddresses: count) { return path }
            }
        }
        return nil
    }

    /// Replaces a node's tested paths by the networks that imply them. It needs `FeatureLevel.level9`.
    public mutating func foldPaths(of own: NodeID) {
        for path in records[own]?.paths ?? [] {
            let joined: [PrivatePath] = records[own]?.networks ?? []
            if impliedPath(from: own, to: path.node) == nil, joined.count < Self.networksMax,
                var network = networks(of: path.node).first(where: { $0.local == path.remote })
            {
                network.local = path.local
                var trial: AddressBook = self
                trial.records[own]?.networks = joined + [network]
                if trial.impliedPath(from: own, to: path.node) == path { self = trial }
            }
            if impliedPath(from: own, to: path.node) == path { records[own]?.paths.removeAll { $0 == path } }
        }
    }

    /// Records the result of a node's test.
    public mutating func record(_ path: PrivatePath, from own: NodeID, works: Bool) {
        var failed: [PrivatePath] = records[own]?.failed ?? []
        records[own]?.paths.removeAll { $0.node == path.node && (works || $0 == path) }
        if works {
            records[own]?.paths.append(path)
            failed.removeAll { $0 == path }
        } else if impliedPath(from: own, to: path.node) == path {
            failed.append(path)
        }
        records[own]?.failed = failed.isEmpty ? nil : failed
    }

    /// The nodes with which a joining machine tests its connections: the Raft members, three others, and three on each
    /// private network. Their number does not grow with the cluster.
    public func sample(of nodes: [NodeID], members: [NodeID]) -> [NodeID] {
        var chosen: [NodeID] = members + nodes.filter { !members.contains($0) }.prefix(3)
        var counts: [String: Int] = [:]
        for node in chosen + nodes.filter({ !chosen.contains($0) }) {
            let names: [String] = (records[node]?.local ?? []).compactMap { address in
                let network: PrivatePath? = networks(of: node).first { $0.local == address }
                return address == clusterAddresses[node] ? nil : network.map { "\($0.node) \($0.remote)" }
            }
            if !chosen.contains(node), chosen.count < 20, names.contains(where: { counts[$0, default: 0] < 3 }) {
                chosen.append(node)
            }
            for name in names { counts[name, default: 0] += 1 }
        }
        return chosen
    }
}
