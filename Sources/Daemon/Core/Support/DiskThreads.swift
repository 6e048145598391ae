// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Synchronization

/// Threads for calls that wait for a disk. One that is slow, or never answers, has some of its own: so it keeps nobody
/// else from working.
///
/// A thread starts when there is work for it, and ends when it has been idle for a while.
package final class DiskThreads: TaskExecutor {
    /// The compiler does not count a type that appears only in `throws(…)` as a use of its import.
    package typealias Failure = Problem

    private struct Job: Sendable { let run: @Sendable () -> Void }

    private struct State: Sendable {
        var jobs: [Job] = []
        /// The last one gets the next job, so that surplus threads stay idle and end.
        var idle: [Signal] = []
        var count: Int = 0
    }

    private let countMax: Int
    private let idleMilliseconds: Int64
    private let state: Mutex<State> = Mutex(State())

    package init(countMax: Int = 4, idleMilliseconds: Int64 = 10_000) {
        self.countMax = countMax
        self.idleMilliseconds = idleMilliseconds
    }

    /// The number of threads, busy or idle.
    var count: Int { state.withLock { $0.count } }

    /// Also when the task is cancelled: what is left over has to go then.
    package func run<Value: Sendable>(_ work: @escaping @Sendable () throws(Failure) -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Value, any Error>) in
            submit {
                do throws(Problem) { continuation.resume(returning: try work()) } catch {
                    continuation.resume(throwing: error)
                }
            }
        }
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        submit { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }

    private func submit(_ body: @escaping @Sendable () -> Void) {
        let job: Job = Job(run: body)
        let needsThread: Bool = state.withLock { state -> Bool in
            state.jobs.append(job)
            if let signal = state.idle.popLast() {
                signal.raise()
                return false
            }
            guard state.count < countMax else { return false }
            state.count += 1
            return true
        }
        if needsThread { Thread.spawn(named: "disk") { [self] in serve() } }
    }

    private func serve() {
        let signal: Signal = Signal()
        while let job = takeJob(signal, isLastTry: false) ?? waitForJob(signal) { job.run() }
    }

    private func waitForJob(_ signal: Signal) -> Job? {
        signal.wait(milliseconds: idleMilliseconds)
        return takeJob(signal, isLastTry: true)
    }

    /// Without a job, the thread counts as idle from here on, or as ended if this is its last try.
    private func takeJob(_ signal: Signal, isLastTry: Bool) -> Job? {
        state.withLock { state -> Job? in
            state.idle.removeAll { $0 === signal }
            if !state.jobs.isEmpty { return state.jobs.removeFirst() }
            if isLastTry { state.count -= 1 } else { state.idle.append(signal) }
            return nil
        }
    }
}
