// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Programs

/// The clocks of the nodes, each as its offset from the leader's monotonic time. Pure.
struct VoterClocks: Sendable {
    private struct Reading: Sendable {
        var system: Int64
        var trusted: Int64
        var at: Int64
    }

    private static let freshMilliseconds: Int64 = 10_000
    /// Keeps differences far from an overflow.
    private static let plausible: ClosedRange<Int64> = 0...(1 << 50)

    private var readings: [NodeID: Reading] = [:]

    mutating func heard(of node: NodeID, system: Int64, trusted: Int64, at now: Int64) {
        guard Self.plausible.contains(system), Self.plausible.contains(trusted) else { return }
        readings[node] = Reading(system: system - now, trusted: trusted - now, at: now)
    }

    /// Each offset is nil unless more than half of the voters agree on it.
    func agreed(by voters: [NodeID], at now: Int64) -> (system: Int64?, trusted: Int64?) {
        let fresh: [Reading] = voters.compactMap { readings[$0] }.filter { now - $0.at < Self.freshMilliseconds }
        func majority(_ offsets: [Int64]) -> Int64? {
            offsets.first { one in 2 * offsets.count { abs($0 - one) <= WallClock.toleranceMilliseconds } > voters.count
            }
        }
        return (majority(fresh.map(\.system)), majority(fresh.map(\.trusted)))
    }
}
