// SPDX-License-Identifier: Apache-2.0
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

    package enum Refusal: Error {
        case queueFull, timedOut
    }

    private struct State {
        var queue: FairQueue
        var waiters: [FairQueue.Ticket: AsyncStream<Void>.Continuation] = [:]
    }

    private let makeError: @Sendable (Refusal) -> any Error
    private let state: Mutex<State>

    package init(limits: FairQueue.Limits, makeError: @escaping @Sendable (Refusal) -> any Error = { $0 }) {
        self.makeError = makeError
        state = Mutex(State(queue: FairQueue(limits: limits)))
    }

    package var waitingCount: Int { state.withLock { $0.queue.waitingCount } }

    package func runningCount(of share: String) -> Int { state.withLock { $0.queue.runningCount(of: share) } }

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
    /// - Throws: `CancellationError`, or the error for a `Refusal`.
    package func take(for share: String, within patience: Duration?) async throws -> Slot {
        let (turn, signal) = AsyncStream.makeStream(of: Void.self)
        let entry: FairQueue.Entry = state.withLock { state in
            let entry: FairQueue.Entry = state.queue.enter(share)
            if case .waiting(let ticket) = entry { state.waiters[ticket] = signal }
            return entry
        }
        switch entry {
        case .running(let ticket): return Slot(self, ticket)
        case .rejected: throw makeError(.queueFull)
        case .waiting(let ticket):
            let slot = Slot(self, ticket)
            let timer: Task<Void, any Error>? = patience.map { patience in
                Task {
                    try await Timeout.sleep(for: patience)
                    signal.finish()
                }
            }
            defer { timer?.cancel() }
            for await _ in turn { return slot }
            slot.release()
            try Task.checkCancellation()
            throw makeError(.timedOut)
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
}
