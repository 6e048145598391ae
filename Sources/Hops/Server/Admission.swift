// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import Glibc
internal import HopsModel
internal import Synchronization

/// Limits how many operations run concurrently, and holds them during a backup. Online reads bypass it.
final class Admission: Sendable {
    /// Each operation that runs or waits occupies a thread and memory.
    private static let ticketsMax = 160

    private struct State {
        var tickets = 0
        var running = 0
        var heldUntil: ContinuousClock.Instant?

        var isHeld: Bool { heldUntil.map { .now < $0 } ?? false }
    }

    /// The right to occupy a thread. It is returned when the object is released.
    final class Ticket: Sendable {
        private let admission: Admission

        fileprivate init(_ admission: Admission) { self.admission = admission }

        deinit { admission.state.withLock { $0.tickets -= 1 } }
    }

    private let state = Mutex(State())
    /// Jobs and queries each start an engine. They have separate slots, so that long jobs do not block previews.
    private let jobs: DispatchSemaphore
    private let queries: DispatchSemaphore

    init(jobsMax: Int) { (jobs, queries) = (DispatchSemaphore(value: jobsMax), DispatchSemaphore(value: jobsMax)) }

    var isIdle: Bool { state.withLock { $0.tickets == 0 } }

    func ticket() throws -> Ticket {
        try state.withLock { state in
            guard state.tickets < Self.ticketsMax else {
                throw HopsError(.unreachable, "the server is busy", hint: "try again in a moment")
            }
            state.tickets += 1
        }
        return Ticket(self)
    }

    /// Waits for the operation's turn and runs it.
    func run(_ operation: OperationInfo, _ work: () throws -> Value) rethrows -> Value {
        let isQuery = operation.replyType is RowResult.Type || (operation.access == .read && operation.method == .post)
        let slots = operation.jobType != nil ? jobs : isQuery ? queries : nil
        slots?.wait()
        defer { slots?.signal() }
        while !state.withLock({ state in
            guard !state.isHeld else { return false }
            state.running += 1
            return true
        }) { usleep(50_000) }
        defer { state.withLock { $0.running -= 1 } }
        return try work()
    }

    /// Holds new operations, and returns when the running ones have ended.
    func hold(for duration: Duration) throws {
        try state.withLock { state in
            guard !state.isHeld else {
                throw HopsError(.conflict, "another backup has begun", hint: "wait for it, or run `hops backup end`")
            }
            state.heldUntil = .now + duration
        }
        while try state.withLock({ state in
            guard state.isHeld else {
                throw HopsError(.timedOut, "operations are still running", hint: "run `hops job list` to see them")
            }
            if state.running == 0 { state.heldUntil = .now + duration }
            return state.running > 0
        }) { usleep(20_000) }
    }

    /// - Returns: false if operations were not being held.
    func release() -> Bool {
        state.withLock { state in
            defer { state.heldUntil = nil }
            return state.isHeld
        }
    }
}
