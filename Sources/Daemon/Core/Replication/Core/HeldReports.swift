// SPDX-License-Identifier: Apache-2.0
internal import Orchestrator
internal import Raft
internal import Store

/// Gathers the nodes' task reports on the leader of a large cluster, so that they share one commit, and one transaction
/// on every node. A node has one report in flight, so its waiting changes also merge. A short burst is not delayed.
///
/// After a commit, every node rebuilds the tables of each app in it. So a long stream of many reports, as after the loss of
/// many nodes, gets longer pauses.
///
/// Times are milliseconds of a monotonic clock.
struct HeldReports: Sendable {
    static let burst: Int64 = 4
    /// About three tasks. A larger commit counts as several pauses, up to `pausesMax`.
    private static let bytesPerPause: Int64 = 500
    static let pausesMax: Int64 = 5
    /// Large commits keep the usual pace until they have used up this time.
    private static let creditMilliseconds: Int64 = 10_000

    private var held: [Proposal] = []
    private var pace: ApplyPace = ApplyPace()
    /// When the pauses for all bytes so far are over. It lags behind the clock while reports are few.
    private var paidAt: Int64 = .min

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
        guard !held.isEmpty, pace.pause(at: now) == 0, paidAt <= now else { return [] }
        pace.countTransaction(at: now, interval: size.pauseMilliseconds, burst: Self.burst)
        let bytes = min(Int64(held.reduce(0) { $0 + $1.payload.count }), Self.pausesMax * Self.bytesPerPause)
        paidAt = max(paidAt, now - Self.creditMilliseconds) + size.pauseMilliseconds * bytes / Self.bytesPerPause
        defer { held = [] }
        return held
    }
}
