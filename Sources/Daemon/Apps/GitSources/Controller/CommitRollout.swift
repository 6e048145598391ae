// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Logs
internal import Model
internal import Secrets
internal import Store

/// Follows the operation of a commit's deploy to its end.
package struct CommitRollout: Sendable {
    private let backend: NodeBackend
    private let operations: Operations
    private let logs: AppLogs

    package init(_ backend: NodeBackend, operations: Operations, logs: AppLogs) {
        self.backend = backend
        self.operations = operations
        self.logs = logs
    }

    /// - Parameter deadline: on the monotonic clock.
    /// - Returns: the operation's failures, then its warnings.
    /// - Throws: a permanent `SourceFailure` unless the release runs.
    func follow(_ written: Written<AppView>, of app: ObjectKey, until deadline: Int64) async throws -> [String] {
        // A deploy that changed nothing ends with the rollout that is under way.
        let running: String? = written.value.rollout.flatMap { $0.state == .running && $0.rest == nil ? $0.id : nil }
        guard let id: String = written.operation ?? running else { return [] }
        var deadline: Int64 = deadline
        var operation: OperationView = try await operations.operation(id)
        while operation.rollout.state == .running, operation.rollout.rest == nil {
            if Clock.monotonic() >= deadline {
                // The rollout has its own deadline for a pull that makes no progress.
                let tasks: [TaskRow] = try await backend.state.read { try $0.tasks(app: app) }
                guard tasks.contains(where: { $0.goal == .run && $0.status.reason?.cause == .pulling }) else {
                    throw Problem(.timeout, "the rollout did not finish in time")
                }
                deadline = Clock.monotonic() + 300_000
            }
            try await Task.sleep(for: .milliseconds(250))
            operation = try await operations.operation(id)
        }
        if let outcome: String = Self.fault(of: operation.rollout) {
            var failure: SourceFailure = SourceFailure(
                "the deploy of `\(app.name)` \(outcome)",
                advice: operation.rollout.reason?.advice ?? "run `hivemind app info \(app.argument)` for details",
                permanent: true)
            if let task: TaskID = operation.rollout.failedTask { failure.log = try? await log(of: task, in: app) }
            throw failure
        }
        // The commit's release runs, and the cluster retries the rest. A failed source would stay failed afterwards.
        return ((operation.failures ?? []) + (operation.warnings ?? [])).map(\.message)
    }

    private static func fault(of rollout: RolloutView) -> String? {
        let cause: String = rollout.reason?.message ?? "reason unknown"
        return switch rollout.state {
        case .running where rollout.rest == .paused && rollout.reason != nil: "is paused: \(cause)"
        case .running, .succeeded: nil
        case .superseded: "was superseded by a newer change, or the app was stopped"
        case .rolledBack where rollout.isTakenBack: "was aborted: the previous release is running"
        case .rolledBack: "failed and was rolled back: \(cause)"
        case .failed: "failed: \(cause)"
        }
    }

    /// The task's node may not answer, so the wait is short.
    private func log(of task: TaskID, in app: ObjectKey) async throws -> [String] {
        try await withThrowingTaskGroup(of: [String].self) { group in
            defer { group.cancelAll() }
            group.addTask {
                var lines: [String] = []
                for try await batch in try await logs.read(app, LogFilter(task: task.raw, tail: 20, follow: false)) {
                    lines += batch.map(\.text)
                }
                let filter = await backend.seal.filter(for: task)
                return lines.map { filter.hide(in: $0) }
            }
            group.addTask {
                try await Task.sleep(for: .seconds(5))
                return []
            }
            return try await group.next() ?? []
        }
    }
}
