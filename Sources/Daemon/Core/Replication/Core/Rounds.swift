// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Orchestrator

/// The timer of a service whose work comes from the state. It skips the rounds in which there is no work and no new entry.
package struct Rounds: Sendable {
    private let interval: Duration
    private let proposals: Proposals
    private var mark: StateMark

    package init(every interval: Duration, _ proposals: Proposals) {
        self.interval = interval
        self.proposals = proposals
        mark = StateMark(proposals)
    }

    /// Waits for the next round.
    /// - Parameter hasWork: false only if the last round succeeded and nothing but a write can give the next one work.
    /// - Returns: false if the task is cancelled.
    package mutating func next(hasWork: Bool) async -> Bool {
        // If the core has stopped, this returns immediately and the service polls until it is cancelled.
        if !hasWork { await mark.waitForChange() }
        guard await Clock.tick(every: hasWork ? interval : max(interval, proposals.size.idlePause)) else {
            return false
        }
        mark = StateMark(proposals)
        return true
    }
}
