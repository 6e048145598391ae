// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Synchronization

/// Slots for work that may wait for its turn, in the order that `FairQueue` decides.
package final class FairSlots: Sendable {
    /// `release` frees the slot, and so does the end of the last reference.
    package final class Slot: Sendable {
        private let pool: FairSlots
        private let ticket: FairQueue.Ticket

        fileprivate init(_ pool: FairSlots, _ ticket: FairQueue.Ticket) {
            self.pool = pool
            self.ticket = ticket
        }

        package func release() { pool.leave(ticket) }

        deinit { release() }
    }

    private struct State {
        var queue: FairQueue
        var waiters: [FairQueue.Ticket: AsyncStream<Void>.Continuation] = [:]
    }

    private let noun: String
    private let limits: FairQueue.Limits
    private let state: Mutex<State>

    /// - Parameter noun: plural, for errors: `file checks`.
    package init(of noun: String, limits: FairQueue.Limits) {
        self.noun = noun
        self.limits = limits
        state = Mutex(State(queue: FairQueue(limits: limits)))
    }

    /// Any number may wait, so something else must limit the callers.
    package convenience init(of noun: String, slots: Int, perShare: Int) {
        self.init(
            of: noun,
            limits: FairQueue.Limits(slots: slots, slotsPerShare: perShare, waitingPerShare: .max, waiting: .max))
    }

    package var waitingCount: Int { state.withLock { $0.queue.waitingCount } }

    func runningCount(of share: String) -> Int { state.withLock { $0.queue.runningCount(of: share) } }

    /// Runs `body` while it holds a slot. The parameters and errors are those of `take`.
    package func withSlot<Value>(
        for share: String, within patience: Duration?, isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Value
    ) async throws -> Value {
        let slot: Slot = try await take(for: share, within: patience)
        defer { slot.release() }
        return try await body()
    }

    /// - Parameters:
    ///   - share: a namespace, or the name of a caller that is bound to none.
    ///   - patience: the longest wait. Nil waits until the task is cancelled.
    /// - Throws: `CancellationError`, or `busy` if the queue is full or no slot became free in time.
    package func take(for share: String, within patience: Duration?) async throws -> Slot {
        let (turn, signal) = AsyncStream.makeStream(of: Void.self)
        let entry: FairQueue.Entry = state.withLock { state in
            let entry: FairQueue.Entry = state.queue.enter(share)
            if case .waiting(let ticket) = entry { state.waiters[ticket] = signal }
            return entry
        }
        switch entry {
        case .running(let ticket): return Slot(self, ticket)
        case .rejected: throw busy("too many \(noun) are waiting on this node")
        case .waiting(let ticket):
            let slot = Slot(self, ticket)
            let timer: Task<Void, any Error>? = patience.map { patience in
                Task {
                    try await Task.sleep(for: patience)
                    signal.finish()
                }
            }
            defer { timer?.cancel() }
            for await _ in turn { return slot }
            slot.release()
            try Task.checkCancellation()
            throw busy("no slot for \(noun) became free on this node in time")
        }
    }

    private func leave(_ ticket: FairQueue.Ticket) {
        let next: AsyncStream<Void>.Continuation? = state.withLock { state in
            state.waiters[ticket] = nil
            guard let started = state.queue.leave(ticket) else { return nil }
            return state.waiters.removeValue(forKey: started)
        }
        next?.yield()
    }

    private func busy(_ text: String) -> Problem {
        Problem(
            .busy,
            "\(text): it runs \(limits.slots) at a time, and \(limits.slotsPerShare) for one namespace or caller",
            hint: "try again later, or send fewer at the same time")
    }
}
