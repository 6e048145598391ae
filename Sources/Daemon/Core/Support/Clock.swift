// SPDX-License-Identifier: Apache-2.0
internal import Glibc
package import Model

/// The system's clocks. The pure rooms are told the time and never ask.
package enum Clock {
    /// Milliseconds that go on while the machine sleeps and never jump: for timeouts and ticks.
    package static func monotonic() -> Int64 { read(CLOCK_BOOTTIME) }

    /// Wall time: for stamps people read.
    package static func now() -> Timestamp { Timestamp(milliseconds: read(CLOCK_REALTIME)) }

    /// Sleeps until the next multiple of `interval`. The loops of a daemon then wake together, which costs less than one by one.
    /// - Returns: false if the task is cancelled.
    package static func tick(every interval: Duration) async -> Bool {
        let start: ContinuousClock.Instant = firstTick
        let count: Int = Int((ContinuousClock.now - start) / interval)
        return (try? await Task.sleep(until: start + interval * (count + 1))) != nil
    }

    private static let firstTick: ContinuousClock.Instant = .now

    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}
