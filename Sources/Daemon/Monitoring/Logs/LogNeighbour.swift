// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Which nodes have copies of the ends of another one's logs. Pure.
enum LogNeighbour {
    /// So many may have some: whoever was down for a time was passed over.
    private static let keepersMax = 3

    /// Those that follow in the ring of all ids and are not down, the next one first: that gets what is new.
    /// - Parameter node: it may be down, or have left the cluster.
    static func keepers(of node: NodeID, among nodes: [NodeRow]) -> [NodeRow] {
        let others = nodes.filter { $0.id != node && $0.liveness != .down }.sorted { $0.id < $1.id }
        let next = others.firstIndex { $0.id > node } ?? 0
        return Array((others[next...] + others[..<next]).prefix(keepersMax))
    }
}
