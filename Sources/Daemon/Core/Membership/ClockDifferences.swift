// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Model
internal import Orchestrator
package import Store

/// Whose clocks are wrong, by the time that nodes say to the leader twice a second. Pure.
package struct ClockDifferences: Sendable {
    package static let rule = AlertRule.clockApart.rawValue
    static let differenceMax: Int64 = 1_000
    /// A report that was late once says nothing, and a clock near the bound is one alert.
    package static let patienceMilliseconds: Int64 = 60_000
    private static let jumpMilliseconds: Int64 = 3_600_000
    /// More than any clock is wrong or any report under way: sums stay far from the end of their numbers.
    private static let bound: Int64 = 1 << 50

    private struct Node: Sendable {
        /// Whether the last report was beyond the bound, and since when all were like it.
        var isBeyond: Bool
        var since: Int64
        /// Of the last report beyond it; above 0 for a clock that is ahead.
        var difference: Int64 = 0
        /// Nil until reports have agreed for long enough.
        var isApart: Bool?
    }

    private var nodes: [NodeID: Node] = [:]

    /// - Parameters:
    ///   - time: of the node's clock when it sent its report, in milliseconds since 1970.
    ///   - roundTrip: what its last report took until the answer was there, in milliseconds.
    ///   - now: the cluster's time.
    ///   - monotonic: of one that never jumps.
    package mutating func heard(of id: NodeID, time: Int64, roundTrip: Int64, now: Timestamp, at monotonic: Int64) {
        let (plain, isHuge) = time.subtractingReportingOverflow(now.milliseconds)
        guard !isHuge else { return }
        let half: Int64 = min(max(roundTrip, 0), Self.bound) / 2
        let difference: Int64 = min(max(plain, -Self.bound), Self.bound) + half
        // Nobody knows how much of the round trip was the way here.
        let isBeyond = abs(difference) - half > Self.differenceMax
        var node = nodes[id] ?? Node(isBeyond: isBeyond, since: monotonic)
        if node.isBeyond != isBeyond {
            node.isBeyond = isBeyond
            node.since = monotonic
        }
        if isBeyond { node.difference = difference }
        // No delay of a report explains such a difference, so its start and its end count at once.
        let isJump: Bool = abs(node.difference) > Self.jumpMilliseconds
        if isJump || monotonic - node.since >= Self.patienceMilliseconds { node.isApart = isBeyond }
        nodes[id] = node
    }

    /// Nil while that is not known.
    func isApart(_ node: NodeID) -> Bool? { nodes[node]?.isApart }

    /// - Parameters:
    ///   - known: the alerts of the state: what another leader has found lasts until this one knows better.
    package func alerts(_ rows: [NodeRow], known: [AlertRow]) -> [Alert] {
        var alerts: [Alert] = []
        for row in rows {
            let node = nodes[row.id]
            if let node, let isApart = node.isApart {
                if isApart { alerts.append(Alert(clockOf: row.name, aheadBy: node.difference)) }
                continue
            }
            let old = known.first { $0.alert.rule == Self.rule && $0.alert.name == row.name && $0.endedAt == nil }
            if let old { alerts.append(old.alert) }
        }
        return alerts
    }
}
