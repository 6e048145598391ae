// SPDX-License-Identifier: Apache-2.0
internal import Orchestrator
internal import Raft
internal import Store

/// Gathers the nodes' task reports on the leader of a large cluster, so that they share one commit, and one transaction
/// on every node. A node has one report in flight, so its waiting changes also merge. A short burst is not delayed.
///
/// Times are milliseconds of a monotonic clock.
struct HeldReports: Sendable {
    static let burst: Int64 = 4

    private var held: [Proposal] = []
    private var pace: ApplyPace = ApplyPace()

    var isEmpty: Bool { held.isEmpty }

    /// - Returns: the proposals that must not wait, in their order.
    mutating func hold(from proposals: [Proposal], in size: ClusterSize) -> [Proposal] {
        guard size.isLarge else { return proposals }
        var others: [Proposal] = []
        for proposal in proposals {
            // The scheduler's changes have a term. They must stay in order.
            let mayWait: Bool = proposal.term == nil && Command.isTaskReport(proposal.payload)
            if mayWait { held.append(proposal) } else { others.append(proposal) }
        }
        return others
    }

    /// All held reports if their turn has come; otherwise none.
    mutating func release(at now: Int64, in size: ClusterSize) -> [Proposal] {
        guard !held.isEmpty, pace.pause(at: now) == 0 else { return [] }
        pace.countTransaction(at: now, interval: size.pauseMilliseconds, burst: Self.burst)
        defer { held = [] }
        return held
    }
}
