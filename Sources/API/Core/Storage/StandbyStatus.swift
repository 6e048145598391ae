// SPDX-License-Identifier: Apache-2.0
public import Model

/// The state of a volume's standby copy.
public struct StandbyStatus: Hashable, Codable, Sendable {
    public enum State: String, Hashable, Codable, Sendable, CaseIterable {
        /// The first copy is not complete yet.
        case pending
        case current
        /// The copy is overdue.
        case stale
        case failingOver = "failing_over"
    }

    public var state: State
    public var everySeconds: Int64
    /// `manual` or `auto`
    public var failover: String
    /// The node that has the copy, or that gets the first one.
    public var node: String?
    /// A failover now would lose the writes of this many seconds. Nil without a copy.
    public var ageSeconds: Int64?
    /// The instant that the copy shows, by the clock of the standby node.
    public var copiedAt: Timestamp?
    /// Why the copy is not updated, or cannot take over.
    public var reason: Reason?

    public init(state: State, everySeconds: Int64, failover: String) {
        self.state = state
        self.everySeconds = everySeconds
        self.failover = failover
    }
}
