// SPDX-License-Identifier: Apache-2.0
public import Model

/// Collects the nodes' reports to one leader about their DNS records and rules. Pure.
///
/// Every node reports twice a second, so the cost of one report must not depend on the number of nodes.
public struct ReportTally: Sendable {
    /// The index up to which the DNS records, rules and web proxy of each node follow the state.
    public var served: [NodeID: UInt64] = [:]
    private var inForce: [NodeID: UInt64] = [:]
    private var hasIPv6: [NodeID: Bool] = [:]
    /// The nodes that are not down. A suspect node may still serve requests.
    private var serving: Set<NodeID> = []
    /// Subsets of `serving`.
    private var unheard: Set<NodeID> = []
    private var withoutIPv6: Set<NodeID> = []

    public init() {}

    /// The pause after a node's report. Every change makes every node report, so the pause grows with the cluster:
    /// the leader then gets about 300 reports a second at most, up to a hundred nodes.
    public static func pauseMilliseconds(nodes: Int) -> Int { min(max(5, 4 * nodes - 15), 400) }

    public mutating func setServing(_ nodes: [NodeID]) {
        serving = Set(nodes)
        unheard = serving.filter { hasIPv6[$0] == nil }
        withoutIPv6 = serving.filter { hasIPv6[$0] == false }
    }

    public mutating func heard(of node: NodeID, inForce index: UInt64, hasIPv6: Bool) {
        inForce[node] = index
        self.hasIPv6[node] = hasIPv6
        unheard.remove(node)
        if hasIPv6 {
            withoutIPv6.remove(node)
        } else if serving.contains(node) {
            withoutIPv6.insert(node)
        }
    }

    /// Nil while that depends on a node that has not reported yet.
    public var isIPv6Shared: Bool? { !withoutIPv6.isEmpty ? false : unheard.isEmpty ? true : nil }

    public func nodes(serving index: UInt64) -> [NodeID] { served.filter { $0.value >= index }.keys.sorted() }

    /// Whether the rules of all serving nodes follow the state up to this index.
    public func isReleased(_ index: UInt64) -> Bool { serving.allSatisfy { inForce[$0, default: 0] >= index } }
}
