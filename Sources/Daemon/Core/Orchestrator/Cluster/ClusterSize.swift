// SPDX-License-Identifier: Apache-2.0

/// How a cluster's background work slows down with its number of nodes. Pure.
///
/// Every node applies every commit. If each of N nodes caused its own commits, the cluster would do N² transactions.
public struct ClusterSize: Hashable, Sendable {
    public let nodes: Int

    public init(nodes: Int) { self.nodes = nodes }

    /// Smaller clusters delay nothing.
    public var isLarge: Bool { nodes > 10 }

    /// The pause between two rounds of work that any node can cause, such as a commit of task reports.
    public var pauseMilliseconds: Int64 { isLarge ? Int64(min(2 * nodes, 200)) : 0 }

    /// The shortest pause between two questions that all nodes may repeat at the same time. It grows with the wait, so
    /// that one slow node does not make all others load the leader.
    public func pollPause(after waited: Duration) -> Duration {
        min(max(.milliseconds(2 * pauseMilliseconds), waited / 2), idlePause)
    }

    /// The shortest pause of a feature that has no work on this node, before it reads the state again.
    public var idlePause: Duration { .milliseconds(10 * pauseMilliseconds) }
}
