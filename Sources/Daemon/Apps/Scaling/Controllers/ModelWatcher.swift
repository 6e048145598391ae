// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import Control
package import Model
package import Replication
package import Store

/// Publishes the `model.*` events.
///
/// Events and the status that they report are one conditional write, so a new leader neither repeats nor skips any.
package struct ModelWatcher: Controller {
    package static let name: String = "model_events"
    static let statuses: RecordType<ObjectKey, ModelStatus> = RecordType(
        "model_status", coding: .snakeCase)

    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package func allKeys(in state: StateView) throws -> [ObjectKey] {
        try state.modelApps() + state.keys(Self.statuses)
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [ObjectKey] {
        guard touched.hasCoreObjects else { return [] }
        let apps = try touched.apps.filter { try state.isModelApp($0) || state.version(Self.statuses, $0) != nil }
        // A node or the volume of its weights can change the status of any model.
        return try Array(apps) + (touched.nodes || !touched.volumes.isEmpty ? state.keys(Self.statuses) : [])
    }

    package func subject(of app: ObjectKey) -> ControllerSubject { .app(app) }

    package func reconcile(_ app: ObjectKey, _: inout Void, as leader: Authority) async throws -> NextRun {
        let record = try await backend.state.read { try $0.get(Self.statuses, app) }
        let (previous, condition): (ModelStatus?, Precondition) = (record?.value, .unchanged(record?.version))
        let status = try await status(of: app, after: previous)
        if status != previous, let reported = status ?? previous?.deleted {
            let item =
                try status.map { try Self.statuses.put(app, $0, if: condition) }
                ?? Self.statuses.delete(app, if: condition)
            let change = try Announcement.change(reported.events(of: app, after: previous), with: [item])
            try await backend.core.propose(change, as: leader, deadline: .seconds(5))
        }
        // The reason why a replica has no node changes without a write.
        return status == nil ? .done : .after(.seconds(10))
    }

    /// Nil if the app is gone or serves no model.
    private func status(of key: ObjectKey, after previous: ModelStatus?) async throws -> ModelStatus? {
        let app: AppView
        do { app = try await Apps(backend).app(key) } catch let problem as Problem where problem.code == .notFound {
            return nil
        }
        let tasks: ModelStatus.Tasks = try await backend.state.read { view in
            let live: [TaskRow] = try view.tasks(app: key).filter { !$0.status.state.isTerminal }
            let lost: NodeRow? = try view.nodes().first { node in
                node.liveness == .down && live.contains { $0.node == node.id }
            }
            return ModelStatus.Tasks(
                count: live.count,
                obstacle: lost.map { "node `\($0.name)` is down, so its replica may still be running" })
        }
        return ModelStatus(app, tasks: tasks, after: previous)
    }
}
