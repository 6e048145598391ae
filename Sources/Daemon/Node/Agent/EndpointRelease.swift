// SPDX-License-Identifier: Apache-2.0
package import ClusterMembership
package import Logging
internal import Model
internal import Orchestrator
internal import ServiceLifecycle

/// Asks the leader whether every node that answers has stopped sending traffic to the tasks that this one is about to
/// stop.
///
/// Without it a node that is behind would send requests to a container that has just been stopped.
package final class EndpointRelease: Service {
    /// Between two questions. Short at first: most nodes need only some milliseconds.
    static let pauses = [5, 10, 20, 40, 80, 160].map { Duration.milliseconds($0) }
    static let questionDeadline = Duration.seconds(1)

    /// Nil where there are no other nodes.
    private let duties: LeaderDuties?
    private let released: @Sendable (UInt64) -> Void
    private let log: Logger
    private let wanted: AsyncStream<UInt64>
    private let wantedInput: AsyncStream<UInt64>.Continuation

    package init(duties: LeaderDuties?, log: Logger, released: @escaping @Sendable (UInt64) -> Void) {
        self.duties = duties
        self.released = released
        self.log = log
        // A newer index includes the ones before.
        (wanted, wantedInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// Any thread; never blocks.
    package func want(_ index: UInt64) {
        if duties == nil { released(index) } else { wantedInput.yield(index) }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            for await index in wanted {
                // Given up together with the tasks that wait for it: they are stopped after a bounded time all the same.
                let began = ContinuousClock.now
                let end = began + .milliseconds(NodeReconciler.drainMillisecondsMax)
                var pauses = Self.pauses[...]
                while !Task.isCancelled, ContinuousClock.now < end {
                    if await isReleased(index) {
                        released(index)
                        break
                    }
                    let pause = pauses.count > 1 ? pauses.removeFirst() : pauses.first
                    let shared = duties?.size.pollPause(after: .now - began) ?? .zero
                    try? await Task.sleep(for: max(pause ?? .milliseconds(160), shared))
                }
            }
        }
    }

    private func isReleased(_ index: UInt64) async -> Bool {
        do {
            return try await duties?.ask(.isReleased(index), deadline: Self.questionDeadline).isReleased ?? true
        } catch {
            log.debug("cannot check whether endpoints are out of service", metadata: ["error": "\(error)"])
            return false
        }
    }
}
