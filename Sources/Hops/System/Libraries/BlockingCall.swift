// SPDX-License-Identifier: Apache-2.0
public import Dispatch
internal import HopsModel
internal import Programs
internal import Synchronization

/// A call into a library that cannot be interrupted. It runs on its own thread, so the caller can stop waiting for it.
// The thread writes `result` before it leaves the group, and the caller reads it only after that.
public final class BlockingCall<Outcome>: @unchecked Sendable {
    private let group = DispatchGroup()
    private var work: (() throws -> Outcome)?
    private var result: Result<Outcome, any Error>?

    /// - Parameter work: may outlive the caller, so it must own everything that it uses.
    public init(_ work: @escaping @Sendable () throws -> Outcome) {
        self.work = work
        group.enter()
        let status = PlainThread.start { [self] in
            result = self.work.take().map { Result(catching: $0) }
            group.leave()
        }
        guard status != 0 else { return }
        result = .failure(HopsError(.failed, "cannot start a thread: error \(status)"))
        group.leave()
    }

    /// - Returns: nil if the call has not ended by the deadline.
    public func wait(until deadline: DispatchTime) throws -> Outcome? {
        group.wait(timeout: deadline) == .success ? try result?.get() : nil
    }
}

/// Waits for asynchronous work. Call it on a plain thread, never in a task.
public func waitForTask<Reply: Sendable>(_ work: @escaping @Sendable () async throws -> Reply) throws -> Reply {
    let outcome = TaskOutcome<Reply>()
    Task {
        let result: Result<Reply, any Error>
        do { result = .success(try await work()) } catch { result = .failure(error) }
        outcome.result.withLock { $0 = result }
        outcome.isDone.signal()
    }
    outcome.isDone.wait()
    return try outcome.result.withLock { $0 ?? .failure(CancellationError()) }.get()
}

private final class TaskOutcome<Reply: Sendable>: Sendable {
    let result: Mutex<Result<Reply, any Error>?> = Mutex(nil)
    let isDone: DispatchSemaphore = DispatchSemaphore(value: 0)
}
