// SPDX-License-Identifier: Apache-2.0
package import Logging

/// How far work is, for those who ask again and again and must not wait for a node that keeps silent. It is looked at once for all
/// of them, and only while somebody asks.
package actor ProgressBoard<Value: Sendable> {
    /// Is given what was known so far, and ends by itself.
    package typealias Look = @Sendable (Value) async throws -> Value

    /// What was seen longer ago is not told any more.
    private let ageMax: Duration
    private let interval: Duration
    private let empty: Value
    private var known: Value
    /// Of the last look that found something.
    private var knownAt: ContinuousClock.Instant?
    /// Of the last look, also one that failed.
    private var lookedAt: ContinuousClock.Instant?
    private var isLooking = false

    package init(empty: Value, interval: Duration, ageMax: Duration = .seconds(10)) {
        self.ageMax = ageMax
        self.interval = interval
        self.empty = empty
        self.known = empty
    }

    /// What the last look found. Never waits: who asks for the first time hears nothing yet.
    package func current(log: Logger, _ look: @escaping Look) -> Value {
        if begins() { Task { await self.perform(look, log: log) } }
        return known
    }

    /// The same, but waits for a look that is due.
    package func now(log: Logger, _ look: @escaping Look) async -> Value {
        if begins() { await perform(look, log: log) }
        return known
    }

    /// Whether it is time for a look, and nobody looks yet.
    private func begins() -> Bool {
        let time: ContinuousClock.Instant = ContinuousClock.now
        if let knownAt, time - knownAt >= ageMax { known = empty }
        if isLooking { return false }
        if let lookedAt, time - lookedAt < interval { return false }
        isLooking = true
        return true
    }

    private func perform(_ look: Look, log: Logger) async {
        do {
            known = try await look(known)
            knownAt = ContinuousClock.now
        } catch {
            log.debug("cannot read job progress", metadata: ["error": "\(error)"])
        }
        lookedAt = .now
        isLooking = false
    }
}
