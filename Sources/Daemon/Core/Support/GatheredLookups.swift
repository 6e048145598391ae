// SPDX-License-Identifier: Apache-2.0
internal import Store
internal import Synchronization

/// Lets a burst of requests share lookups of the same key, without ever giving a stale answer.
///
/// A caller only joins a lookup that has not started yet, so it sees everything that happened before its call. A lookup
/// starts immediately unless another one of its key is running.
package final class GatheredLookups<Key: Hashable & Sendable, Answer: Sendable>: Sendable {
    private struct Lookups {
        var running: Int = 0
        var gathering: Task<Answer, any Error>?
    }

    private let lookups: Mutex<[Key: Lookups]> = Mutex([:])
    private let gather: @Sendable () async -> Void

    /// - Parameter gather: waits for further callers.
    package init(gather: @escaping @Sendable () async -> Void = { try? await Task.sleep(for: .milliseconds(5)) }) {
        self.gather = gather
    }

    /// - Parameter lookUp: must have a deadline and depend only on the key, because it may answer other callers too.
    package func answer(for key: Key, _ lookUp: @escaping @Sendable () async throws -> Answer) async throws -> Answer {
        let shared: Task<Answer, any Error>? = lookups.withLock { lookups in
            guard let known = lookups[key] else {
                lookups[key] = Lookups(running: 1)
                return nil
            }
            let next: Task<Answer, any Error> = known.gathering ?? Task { try await self.runLater(key, lookUp) }
            lookups[key]?.gathering = next
            return next
        }
        if let shared { return try await shared.value }
        defer { end(key) }
        return try await lookUp()
    }

    private func runLater(_ key: Key, _ lookUp: @Sendable () async throws -> Answer) async throws -> Answer {
        await gather()
        lookups.withLock { $0[key] = Lookups(running: ($0[key]?.running ?? 0) + 1) }
        defer { end(key) }
        // Other callers wait for this answer too, so it must not queue behind the reads of the first one.
        return try await StateMachine.$readerShare.withValue(nil) { try await lookUp() }
    }

    private func end(_ key: Key) {
        lookups.withLock { lookups in
            lookups[key]?.running -= 1
            if let left = lookups[key], left.running == 0, left.gathering == nil { lookups[key] = nil }
        }
    }
}
