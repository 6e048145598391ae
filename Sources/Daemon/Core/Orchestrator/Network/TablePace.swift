// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Limits how often a node with many services or tasks rebuilds its DNS table and balancing rules. Pure.
///
/// A rebuild takes time for every service, so one rebuild per new service would take quadratic time. A few changes in a
/// row are not delayed, and a cluster with fewer than 500 services and 1,000 tasks is never limited.
struct TablePace: Sendable {
    private static let burst: Int64 = 8
    private static let pauseMillisecondsMax: Int64 = 500

    private var pauseMilliseconds: Int64 = 0
    /// When the pauses of all rebuilds so far are over.
    private var paidAt: Timestamp = Timestamp(milliseconds: 0)
    /// Each node reports its tasks of a deploy separately, so in a large cluster new endpoints must wait, too.
    private(set) var delaysTasks: Bool = false

    /// Nil when a rebuild may start now.
    func nextTurn(after now: Timestamp) -> Timestamp? {
        let turn: Timestamp = paidAt + -(Self.burst * pauseMilliseconds)
        return turn > now ? turn : nil
    }

    /// Records a rebuild. The next turn is at most one pause away, also after rebuilds that could not wait.
    mutating func count(services: Int, tasks: Int = 0, now: Timestamp) {
        delaysTasks = tasks >= 1_000
        pauseMilliseconds = min(Int64(max(services / 500 * 100, tasks / 1_000 * 40)), Self.pauseMillisecondsMax)
        paidAt = min(max(paidAt, now), now + Self.burst * pauseMilliseconds) + pauseMilliseconds
    }
}
