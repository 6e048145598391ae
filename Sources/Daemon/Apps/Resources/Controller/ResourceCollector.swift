// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
internal import Logging
internal import Model
internal import Replication
internal import ResourcePlan
internal import ServiceLifecycle
internal import Store

/// Carries out the steps of garbage collection while this node is the leader.
package struct ResourceCollector: Service {
    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var collector: GarbageCollector = GarbageCollector()
            while !Task.isCancelled {
                do { try await pass(&collector) } catch {
                    guard !Task.isCancelled, !(error is CancellationError) else { return }
                    backend.log.warning(
                        "cannot delete the dependents of resources", metadata: ["error": "\(failureText(error))"])
                    try? await Task.sleep(for: .seconds(5))
                }
            }
        }
    }

    private func pass(_ collector: inout GarbageCollector) async throws {
        guard backend.core.consensus.status.isReady, try await backend.state.read({ try $0.usesResources() })
        else {
            collector = GarbageCollector()
            return try await Task.sleep(for: .seconds(2))
        }
        let index: UInt64 = await backend.appliedIndex()
        let steps: [GarbageCollector.Step]
        (collector, steps) = try await backend.state.read { [collector] view in
            var next: GarbageCollector = collector
            let steps: [GarbageCollector.Step] = try next.steps(view, now: Clock.now(), id: newID())
            return (next, steps)
        }
        var hasProgress: Bool = false
        var failure: Problem?
        for step in steps {
            do {
                try await backend.core.propose(
                    step.change, as: .duty("resource collection"), act: step.act, deadline: .seconds(10))
                hasProgress = true
            } catch let problem as Problem where [.preconditionFailed, .notFound].contains(problem.code) {
                // Another write came first. The next pass sees it.
                continue
            } catch let problem as Problem where ![.noLeader, .timeout].contains(problem.code) {
                // One rejected step, for example on a full disk, must not hold up the others.
                failure = problem
            }
        }
        guard !hasProgress else { return }
        if let failure { throw failure }
        try await Task.sleep(for: .milliseconds(300))
        try await backend.waitForIndex(beyond: index, limit: .seconds(30))
    }
}
