// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Synchronization

/// The time of day in milliseconds since 1970. In a daemon it does not follow a jump of the system clock by itself.
package enum WallClock {
    /// A system clock that is closer than this to the trusted time is used as it is.
    package static let toleranceMilliseconds: Int64 = 60_000

    /// The trusted time minus `monotonic`; `.min` in a process that trusts the system clock.
    private static let offset: Atomic<Int64> = Atomic(.min)

    /// Continues while the machine sleeps, and never jumps.
    package static var monotonic: Int64 { read(CLOCK_BOOTTIME) }
    package static var system: Int64 { read(CLOCK_REALTIME) }
    package static var isSynchronized: Bool { hm_clock_is_synchronized() == 1 }

    package static var now: Int64 {
        let time: Int64 = system
        return time - skew(at: time)
    }

    /// How far the system clock is ahead of the trusted time; 0 within the tolerance.
    package static var skew: Int64 { skew(at: system) }

    /// Converts a time that another program has just read from the system clock. An older one may be from before a jump.
    package static func trusted(_ stamp: Int64) -> Int64 {
        let (time, skew): (Int64, Int64) = (now, skew)
        let isSkewed: Bool = abs(time + skew - stamp) < abs(time - stamp)
        return min(isSkewed ? stamp - skew : stamp, time)
    }

    package static func trust(offset milliseconds: Int64) { offset.store(milliseconds, ordering: .relaxed) }

    private static func skew(at time: Int64) -> Int64 {
        let known: Int64 = offset.load(ordering: .relaxed)
        guard known != .min else { return 0 }
        let difference: Int64 = time - (monotonic + known)
        return abs(difference) > toleranceMilliseconds ? difference : 0
    }

    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}
