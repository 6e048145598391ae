// SPDX-License-Identifier: Apache-2.0

/// Decides when a follower lets committed entries gather. A transaction costs far more than an entry in it, and the
/// leader's clients do not wait for a follower's state. Short bursts, such as a deploy, are never delayed.
///
/// Times are milliseconds of a monotonic clock.
struct ApplyPace: Sendable {
    /// The time between two transactions in a long stream of commits, and so the longest delay.
    static let intervalMilliseconds: Int64 = 10
    /// Transactions that may follow each other without a pause after a quiet time.
    static let burstMax: Int64 = 50

    /// The earliest time for the next transaction. It lags behind the clock while commits are rare.
    private var nextAt: Int64 = .min

    mutating func countTransaction(at now: Int64, interval: Int64 = intervalMilliseconds, burst: Int64 = burstMax) {
        nextAt = min(max(nextAt, now - burst * interval), now) + interval
    }

    /// How long to wait before the next transaction; 0 for not at all.
    func pause(at now: Int64) -> Int64 { nextAt > now ? nextAt - now : 0 }
}
