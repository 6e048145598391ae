// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport

/// The timer of a service whose work comes from the state. It skips the rounds in which there is no work and no new entry.
package struct Rounds: Sendable {
    /// A repair can replace the state without a higher index, so a round runs after this time in any case.
    private static let idleMilliseconds: Int64 = 30_000

    private let interval: Duration
    private let proposals: Proposals
    /// Noted before the round reads the state, so that an entry that is applied during the round starts another one.
    private var index: UInt64

    package init(every interval: Duration, _ proposals: Proposals) {
        self.interval = interval
        self.proposals = proposals
        index = proposals.appliedIndex
    }

    /// Waits for the next round.
    /// - Parameter hasWork: false only if the last round succeeded and nothing but a write can give the next one work.
    /// - Returns: false if the task is cancelled.
    package mutating func next(hasWork: Bool) async -> Bool {
        if !hasWork {
            // If the core has stopped, this returns immediately and the service polls until it is cancelled.
            try? await proposals.watch(for: index + 1, deadline: Clock.monotonic() + Self.idleMilliseconds)
        }
        guard await Clock.tick(every: interval) else { return false }
        index = proposals.appliedIndex
        return true
    }
}
