// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Programs

/// The system's clocks. The pure rooms are told the time and never ask.
package enum Clock {
    /// Milliseconds that go on while the machine sleeps and never jump: for timeouts and ticks.
    package static func monotonic() -> Int64 { WallClock.monotonic }

    /// The trusted time of day: see `ClockTrust`.
    package static func now() -> Timestamp { Timestamp(milliseconds: WallClock.now) }

    /// How many milliseconds the system clock is ahead of the trusted time; 0 unless it has jumped.
    package static func skew() -> Int64 { WallClock.skew }

    /// Whether a credential has expired. If the system clock has jumped since it was created, either time counts.
    package static func hasExpired(_ end: Timestamp, createdAt: Timestamp) -> Bool {
        let isOlder: Bool = TrustedClock.jumpedAt.map { createdAt.milliseconds < $0 } ?? false
        return end <= now() + (isOlder ? max(0, skew()) : 0)
    }

    /// Sleeps until the next multiple of `interval`. The loops of a daemon then wake together, which costs less than one by one.
    /// - Returns: false if the task is cancelled.
    package static func tick(every interval: Duration) async -> Bool {
        let start: ContinuousClock.Instant = firstTick
        let count: Int = Int((ContinuousClock.now - start) / interval)
        return (try? await Task.sleep(until: start + interval * (count + 1))) != nil
    }

    private static let firstTick: ContinuousClock.Instant = .now
}
