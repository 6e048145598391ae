// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Store
internal import Synchronization

/// A `SharedPool` for callers of the API: a share for each namespace and token, and a reserve for administrators.
package final class CallerPool: Sendable {
    /// A slot. It is given back by `release`, or when the last reference goes.
    package final class Slot: Sendable {
        private let pool: CallerPool
        private let client: SharedPool.Client
        private let isReleased = Atomic(false)

        fileprivate init(_ pool: CallerPool, _ client: SharedPool.Client) {
            self.pool = pool
            self.client = client
        }

        package func release() {
            guard !isReleased.exchange(true, ordering: .relaxed) else { return }
            pool.slots.withLock { $0.release(for: client) }
        }

        deinit { release() }
    }

    private let noun: String
    private let slots: Mutex<SharedPool>

    /// - Parameter noun: plural, for errors: `streams`.
    package init(of noun: String, capacity: Int) {
        self.noun = noun
        slots = Mutex(SharedPool(capacity: capacity))
    }

    /// - Throws: `busy`.
    package func take(for caller: Caller) throws(Problem) -> Slot {
        let client = caller.poolClient
        let (refusal, capacity) = slots.withLock { ($0.take(for: client), $0.capacity) }
        switch refusal {
        case nil: return Slot(self, client)
        case .share(let held)?:
            throw Problem(
                .busy,
                "\(caller) has reached its share of this node's \(noun): \(held) of \(capacity)"
                    + (caller.namespace.map { ", shared with namespace `\($0)`" } ?? ""),
                hint: "close some of them, try again later, or use another node")
        case .full?:
            throw Problem(
                .busy, "this node has reached its limit of \(capacity) \(noun)",
                hint: "close some of them, try again later, or use another node")
        }
    }

    /// For short work: waits for a slot instead of failing at once.
    /// - Throws: `busy` when none became free in time.
    package func take(for caller: Caller, within patience: Duration) async throws -> Slot {
        try await retry(for: patience) { try take(for: caller) }
    }
}

/// Repeats `attempt` with growing pauses until it succeeds. After `patience` it throws the last error.
func retry<Value>(for patience: Duration, _ attempt: () throws -> Value) async throws -> Value {
    let end = ContinuousClock.now + patience
    var pause = Duration.milliseconds(5)
    while true {
        do { return try attempt() } catch {
            if ContinuousClock.now >= end { throw error }
        }
        try await Task.sleep(for: pause)
        pause = min(pause * 2, .milliseconds(200))
    }
}

extension Caller {
    /// The name under which `FairSlots` counts this caller's work. Each request of an administrator has its own.
    package var share: String { shareName ?? "administrator \(UInt64.random(in: 0 ... .max))" }

    var poolClient: SharedPool.Client {
        if role == .admin, namespace == nil { return .administrator }
        let member = "\(kind.rawValue) \(session?.owner ?? token ?? name)"
        return .user(group: namespace.map { "namespace \($0)" } ?? member, member: member)
    }
}
