// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import FoundationEssentials
internal import Glibc
package import Logging
internal import ServiceLifecycle
package import Store

/// Decides when free memory is returned to the kernel: while the node is idle and has grown by more than `growthBytes` since
/// the last time.
///
/// Memory that grows back after each trim is in use, so the pauses get longer and trimming costs next to nothing. Under load
/// a large growth is returned at once, and a small one every four minutes.
struct TrimSchedule: Hashable, Sendable {
    /// Share of one processor below which a node is idle, in percent.
    static let busyPercent: Int64 = 10
    static let growthBytes = 3 << 20
    /// Leaves room below the 100 MB that a node should stay under.
    static let softLimitBytes: Int = 90 << 20
    static let pauseMilliseconds: Int64 = 5_000
    static let pauseMillisecondsMax: Int64 = 120_000

    /// Resident just after the last trim. Zero at first, so that what only the start needed is returned.
    private var kept = 0
    private var pause = TrimSchedule.pauseMilliseconds
    /// Since the last trim.
    private var passed: Int64 = 0

    /// - Parameters:
    ///   - resident: bytes of this process in memory.
    ///   - processorMilliseconds: used since the last look.
    ///   - elapsedMilliseconds: since the last look.
    mutating func isDue(resident: Int, processorMilliseconds: Int64, elapsedMilliseconds: Int64) -> Bool {
        passed += max(0, elapsedMilliseconds)
        // Large requests leave free memory in the heap that the next kind of request cannot use.
        if resident > Self.softLimitBytes, resident - kept > 24 << 20 { return true }
        // A node that is never idle would otherwise keep all that its caches ever held.
        if passed >= 2 * Self.pauseMillisecondsMax, resident - kept > Self.growthBytes { return true }
        guard elapsedMilliseconds > 0, processorMilliseconds * 100 < elapsedMilliseconds * Self.busyPercent,
            passed >= pause
        else { return false }
        guard resident - kept > Self.growthBytes else {
            pause = Self.pauseMilliseconds
            return false
        }
        return true
    }

    /// - Parameter resident: what is left.
    mutating func trimmed(resident: Int) {
        kept = resident
        passed = 0
        pause = min(pause * 2, Self.pauseMillisecondsMax)
    }
}

/// Returns free memory to the kernel, as long as the node runs.
package struct MemoryTrimmer: Service {
    /// Between two looks.
    package static let interval = Duration.seconds(5)
    /// A decoded spec of usual size stays in memory for at least this long after it was read.
    private static let specMilliseconds: Int64 = 600_000

    private let state: StateMachine
    package let log: Logger

    package init(state: StateMachine, log: Logger) {
        self.state = state
        self.log = log
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var schedule = TrimSchedule()
            var (looked, used) = (Clock.monotonic(), Self.processorMilliseconds())
            var specsDroppedAt: Int64 = looked
            while await Clock.tick(every: Self.interval) {
                let (now, usedNow) = (Clock.monotonic(), Self.processorMilliseconds())
                StateMachine.dropUnusedLargeSpecs()
                if now - specsDroppedAt >= Self.specMilliseconds {
                    StateMachine.dropUnusedSpecs()
                    specsDroppedAt = now
                }
                guard let resident = Self.residentBytes() else { continue }
                let isDue = schedule.isDue(
                    resident: resident, processorMilliseconds: usedNow - used, elapsedMilliseconds: now - looked)
                (looked, used) = (now, usedNow)
                guard isDue else { continue }
                // The kernel caches the same pages. The connections free theirs on their own threads.
                state.releaseMemory()
                try? await Task.sleep(for: .milliseconds(50))
                await Self.trimOnThread()
                let left = Self.residentBytes() ?? resident
                schedule.trimmed(resident: left)
                log.debug(
                    "released unused memory", metadata: ["before": "\(resident)", "after": "\(left)"])
            }
        }
    }

    /// It blocks for some milliseconds.
    private static func trimOnThread() async {
        await withCheckedContinuation { continuation in
            Thread.spawn {
                trim()
                continuation.resume()
            }
        }
    }

    /// Pages of the program that were read and what the allocator keeps free.
    static func trim() {
        ProgramPages.release()
        hm_trim_memory()
    }

    /// Nil when the kernel does not say.
    package static func residentBytes() -> Int? {
        guard let data = FileManager.default.contents(atPath: "/proc/self/statm") else { return nil }
        let words = String(utf8: data).split(separator: " ")
        guard words.count >= 2, let pages = Int(words[1]) else { return nil }
        return pages * Int(sysconf(Int32(_SC_PAGESIZE)))
    }

    private static func processorMilliseconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}
