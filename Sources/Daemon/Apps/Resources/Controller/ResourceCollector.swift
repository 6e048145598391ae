// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Control
internal import DaemonSupport
internal import Model
package import Replication
internal import ResourcePlan
package import Store

/// Carries out the steps of garbage collection. It has one key, because an owner with cluster scope has dependents in
/// every namespace. `GarbageCollector` shares the steps between namespaces.
package struct ResourceCollector: Controller {
    package struct Memory: Sendable {
        fileprivate var collector: GarbageCollector = GarbageCollector()
    }

    package static let name: String = "resource_collector"
    /// A run starts no further round of steps after this time.
    private static let runTime: Duration = .seconds(10)

    private let backend: NodeBackend

    package init(backend: NodeBackend) {
        self.backend = backend
        backend.grants.register(OwnershipGrants())
    }

    package var limits: WorkLimits {
        WorkLimits(deadline: .seconds(600), pause: .milliseconds(300), backoff: .seconds(1) ... .seconds(5))
    }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.usesResources() ? [WholeCluster()] : []
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [WholeCluster] {
        try GarbageCollector.isAffected(by: touched, state) ? [WholeCluster()] : []
    }

    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_: WholeCluster, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard try await backend.state.read({ try $0.usesResources() }) else { return .done }
        let end = ContinuousClock.now + Self.runTime
        // A chain of owners takes one round for each link, and must not wait for the pause each time.
        while ContinuousClock.now < end {
            let (collector, steps) = try await backend.state.read {
                [collector = memory.collector, grants = backend.grants] view in
                var next = collector
                let steps = try next.steps(view, now: Clock.now(), id: newID()) { app in
                    try OwnershipGrants.mayDelete(app, grants, in: view)
                }
                return (next, steps)
            }
            memory.collector = collector
            // `.done` would drop the decoded resources.
            if steps.isEmpty { return .after(.seconds(600)) }
            guard try await perform(steps, as: leader) else { break }
        }
        return .after(.zero)
    }

    /// - Returns: whether any step was applied.
    private func perform(_ steps: [GarbageCollector.Step], as leader: Authority) async throws -> Bool {
        var hasProgress = false
        var failure: Problem?
        for step in steps {
            try Task.checkCancellation()
            do {
                try await backend.core.propose(step.change, as: leader, act: step.act, deadline: .seconds(10))
                hasProgress = true
            } catch let problem as Problem where [.preconditionFailed, .notFound].contains(problem.code) {
                // Another write came first. The next round sees it.
                continue
            } catch let problem as Problem where ![.noLeader, .timeout].contains(problem.code) {
                // One rejected step, for example on a full disk, must not hold up the others.
                failure = problem
            }
        }
        if !hasProgress, let failure { throw failure }
        return hasProgress
    }
}
