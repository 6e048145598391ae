// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Limits how often a node with many services rebuilds its DNS table and balancing rules. Pure.
///
/// A rebuild takes time for every service, so one rebuild per new service would take quadratic time. A few changes in a
/// row are not delayed, and a cluster with fewer than 500 services is never limited.
struct TablePace: Sendable {
    private static let burst: Int64 = 8
    private static let pauseMillisecondsMax: Int64 = 500

    private var pauseMilliseconds: Int64 = 0
    /// When the pauses of all rebuilds so far are over.
    private var paidAt: Timestamp = Timestamp(milliseconds: 0)

    /// Nil when a rebuild may start now.
    func nextTurn(after now: Timestamp) -> Timestamp? {
        let turn: Timestamp = paidAt + -(Self.burst * pauseMilliseconds)
        return turn > now ? turn : nil
    }

    /// Records a rebuild. The next turn is at most one pause away, also after rebuilds that could not wait.
    mutating func count(services: Int, now: Timestamp) {
        pauseMilliseconds = min(Int64(services / 500) * 100, Self.pauseMillisecondsMax)
        paidAt = min(max(paidAt, now), now + Self.burst * pauseMilliseconds) + pauseMilliseconds
    }
}
