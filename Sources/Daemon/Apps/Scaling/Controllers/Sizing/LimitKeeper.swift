// SPDX-License-Identifier: Apache-2.0
internal import AppManagement
package import Backend
internal import ContainerRuntime
internal import DaemonSupport
internal import Logging
internal import Model
package import Replication
internal import Store

/// Gives the running containers of this node the limits of their spec after an in-place resize.
///
/// It compares the spec with the cgroup, so it needs no leader and catches up after a restart of the daemon.
package struct LimitKeeper: NodeLoop {
    private struct Goal: Hashable {
        var task: TaskID
        var container: ContainerID
        var limits: Resources
    }

    private struct Failure {
        /// That of the first attempt, because each change is written to the Raft log.
        var reason: String
        var retryAt: Int64
    }

    private static let retryMilliseconds: Int64 = Period.milliseconds(10_000)

    private let backend: NodeBackend
    private let runtime: ContainerdRuntime
    private var reached: Set<Goal> = []
    private var failed: [Goal: Failure] = [:]

    /// Nil for a node with the simulated runtime, which has no cgroups.
    package init?(backend: NodeBackend) {
        guard let runtime = backend.effects.runtime as? ContainerdRuntime else { return nil }
        self.backend = backend
        self.runtime = runtime
    }

    package var pace: Pace { .state(every: .seconds(1), backend.core.proposals) }
    package var duty: StaticString? { "resource limits" }

    package mutating func round() async throws -> Wake {
        guard let (goals, stored) = try await read() else { return .onWrite }
        reached.formIntersection(goals)
        failed = failed.filter { goals.contains($0.key) }
        for goal in goals.subtracting(reached) where Clock.monotonic() >= failed[goal]?.retryAt ?? .min {
            let reason: String? = await apply(goal)
            if Task.isCancelled { return .onTimer }
            guard let reason else {
                reached.insert(goal)
                failed[goal] = nil
                continue
            }
            if failed[goal] == nil {
                backend.log.warning(
                    "cannot resize a container, will retry",
                    metadata: ["container": "\(goal.container)", "error": "\(reason)"])
            }
            failed[goal] = Failure(
                reason: failed[goal]?.reason ?? reason, retryAt: Clock.monotonic() + Self.retryMilliseconds)
        }
        let failures = ResizeFailures(
            failed.map { ResizeFailures.Entry(task: $0.key.task, reason: $0.value.reason) })
        // Without a leader this fails, and the next round tries again.
        if failures != stored { _ = try await backend.write(failures.change(for: backend.identity.id)) }
        return failed.isEmpty && failures == stored ? .onWrite : .onTimer
    }

    /// - Returns: why the container does not have the limits; nil when it has them.
    private func apply(_ goal: Goal) async -> String? {
        do {
            let isComplete: Bool = try await runtime.ensureLimits(of: goal.container, goal.limits)
            return isComplete ? nil : "it uses too much memory for the lower limit"
        } catch { return failureText(error) }
    }

    /// Nil while no service of the cluster is, or was, sized automatically.
    private func read() async throws -> (goals: Set<Goal>, stored: ResizeFailures)? {
        let node: NodeID = backend.identity.id
        return try await backend.state.read { view -> (goals: Set<Goal>, stored: ResizeFailures)? in
            let rows: [ServiceSizeRow] = try view.serviceSizes()
            let stored: ResizeFailures? = try ResizeFailures.stored(for: node, view)
            guard !rows.isEmpty || stored != nil else { return nil }
            let apps: Set<ObjectKey> = Set(rows.filter { $0.resizedAt != nil }.map(\.app))
            var goals: Set<Goal> = []
            for task in try view.livingTasks(node: node) where apps.contains(task.app) && task.goal == .run {
                guard task.status.pid != nil, let container = task.status.container else { continue }
                goals.insert(Goal(task: task.id, container: container, limits: task.spec.resources))
            }
            return (goals, stored ?? ResizeFailures([]))
        }
    }
}
