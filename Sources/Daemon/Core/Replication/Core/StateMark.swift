// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport

/// Tells whether something that was read from the state is still current.
///
/// Take the mark before the read, so that an entry that is applied during the read outdates it.
package struct StateMark: Sendable {
    package let index: UInt64
    private let until: Int64
    private let proposals: Proposals

    /// - Parameter milliseconds: the mark expires after this time, because a repair can replace the state without a higher index.
    package init(_ proposals: Proposals, milliseconds: Int64 = 30_000) {
        self.proposals = proposals
        index = proposals.appliedIndex
        until = Clock.monotonic() + milliseconds
    }

    package var isCurrent: Bool { proposals.appliedIndex == index && Clock.monotonic() < until }

    /// Waits for the next entry, or until the mark expires. Returns immediately if the task is cancelled or the core has stopped.
    package func waitForChange(deadline: Int64 = .max) async {
        try? await proposals.watch(for: index + 1, deadline: min(deadline, until))
    }
}
