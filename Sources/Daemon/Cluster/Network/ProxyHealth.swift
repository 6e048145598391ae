// SPDX-License-Identifier: Apache-2.0
package import Model

/// The results of one node's health checks of the web proxies. It needs no leader.
package struct ProxyHealth: Sendable {
    package enum Check: Sendable { case works, broken, silent }

    /// One late answer does not take a node out of DNS.
    private static let missesMax: Int = 2

    private var nodes: [NodeID: (faults: Int, silences: Int)] = [:]

    package init() {}

    /// Forgets the nodes that were not checked.
    package mutating func record(_ checks: [NodeID: Check]) {
        var next: [NodeID: (faults: Int, silences: Int)] = [:]
        for (node, check) in checks {
            let old = nodes[node] ?? (faults: Self.missesMax, silences: Self.missesMax)
            next[node] = (
                faults: check == .works ? 0 : old.faults + 1, silences: check == .silent ? old.silences + 1 : 0
            )
        }
        nodes = next
    }

    func works(_ node: NodeID) -> Bool { nodes[node].map { $0.faults < Self.missesMax } ?? false }
    func responds(_ node: NodeID) -> Bool { nodes[node].map { $0.silences < Self.missesMax } ?? false }
}
