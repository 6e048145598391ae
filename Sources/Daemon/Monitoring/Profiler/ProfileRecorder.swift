// SPDX-License-Identifier: Apache-2.0
internal import CProfiler
internal import DaemonSupport
internal import FeatureAPI
internal import Glibc
internal import Model
internal import Synchronization

/// Records one profile of this process at a time.
enum ProfileRecorder {
    /// A prime, so that samples do not run in step with timers.
    private static let samplesPerSecond: Int32 = 499
    private static let collectMicroseconds: UInt32 = 20_000
    /// The monotonic time at which the current recording ends. The C code has one table for the whole process.
    private static let runningUntil = Mutex<Int64?>(nil)

    private final class Cancellation: Sendable {
        let isRequested = Atomic<Bool>(false)
    }

    static func record(_ request: ProfileRequest, node: String) async throws -> SampledStacks {
        let seconds: Int = try request.checkedSeconds()
        let now: Int64 = Clock.monotonic()
        let otherEnd: Int64? = runningUntil.withLock { (end: inout Int64?) -> Int64? in
            if let end { return end }
            end = now + Int64(seconds) * 1000
            return nil
        }
        if let otherEnd {
            throw Problem(
                .conflict, "node `\(node)` is already recording a profile",
                hint: "try again in \(max(0, otherEnd - now) / 1000 + 2) seconds")
        }
        defer { runningUntil.withLock { $0 = nil } }
        let cancellation = Cancellation()
        let result: Result<SampledStacks, any Error> = await withTaskCancellationHandler {
            await Thread.value { () -> Result<SampledStacks, any Error> in
                hm_profile_clear()
                defer { hm_profile_clear() }
                let start: Timestamp = Clock.now()
                do { try sample(request.type, seconds, node, cancellation) } catch { return .failure(error) }
                return .success(SampledStacks(startedAt: start))
            }
        } onCancel: {
            cancellation.isRequested.store(true, ordering: .relaxed)
        }
        return try result.get()
    }

    /// Blocks.
    private static func sample(
        _ type: ProfileRequest.Kind?, _ seconds: Int, _ node: String, _ cancellation: Cancellation
    ) throws {
        defer {
            hm_profile_memory_stop()
            hm_profile_cpu_stop()
        }
        let cpuError: Int32 = type == .memory ? 0 : hm_profile_cpu_start(samplesPerSecond)
        guard cpuError == 0 else {
            throw Problem(
                .conflict, "cannot sample the CPU on node `\(node)`: \(errorText(cpuError))",
                hint: "use --type memory, or allow the daemon to call perf_event_open: check its seccomp filter, "
                    + "and run it as root or set the sysctl kernel.perf_event_paranoid to 2")
        }
        let memoryError: Int32 = type == .cpu ? 0 : hm_profile_memory_start()
        guard memoryError == 0 else {
            throw Problem(
                .conflict, "cannot sample allocations on node `\(node)`: \(errorText(memoryError))",
                hint: "use --type cpu")
        }
        let end: Int64 = Clock.monotonic() + Int64(seconds) * 1000
        while Clock.monotonic() < end {
            guard !cancellation.isRequested.load(ordering: .relaxed) else {
                throw Problem(
                    .busy, "the profile of node `\(node)` was interrupted",
                    hint: "run `hivemind node ls` to check the node, and try again")
            }
            usleep(collectMicroseconds)
            hm_profile_cpu_collect()
        }
    }
}
