// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import HTTPAPI
package import Model
internal import Orchestrator
internal import Store

/// Tasks, and the services they are replicas of.
package struct Tasks: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func services(namespace: String?, app: String?) async throws -> ItemList<ServiceView> {
        let reasons = PlacementReasons(backend.core)
        return try await backend.list { state in
            var reasons = reasons
            let pictures =
                if let app {
                    try state.apps(namespace: namespace).filter { $0.key.name == app }.compactMap {
                        try AppPicture(state, $0.key)
                    }
                } else { try AppPicture.all(state, namespace: namespace) }
            return try pictures.flatMap { picture in
                let reason = try reasons.reason(for: picture, state)
                return Views.services(picture, placement: reason)
            }
        }
    }

    package func service(_ key: ObjectKey, app: String?) async throws -> ServiceView {
        let matches = try await services(namespace: key.namespace, app: app).items.filter { $0.name == key.name }
        guard let first = matches.first else {
            throw Problem(
                .notFound, "no service `\(key)`",
                hint: "run `hivemind service ls\(key.namespaceFlag)` to list the services")
        }
        guard matches.count == 1 else {
            throw Problem(
                .badRequest,
                "more than one app has a service `\(key.name)`: \(matches.map(\.app).joined(separator: ", "))",
                hint: "specify the app, for example --app \(first.app)")
        }
        return first
    }

    /// Without `all`, only tasks that have not ended.
    package func tasks(namespace: String?, app: String?, all: Bool) async throws -> TaskListView {
        let reasons = PlacementReasons(backend.core)
        return try await backend.state.read { state in
            // What a node that was removed ran is shown with its name as well.
            var nodes = Dictionary(
                try state.removedNodes().map { ($0.id, $0.name) }, uniquingKeysWith: { $1 })
            let present = try state.nodes(), silent = NodeRow.silent(present)
            for node in present { nodes[node.id] = node.name }
            // A service that has done its work is a part of its app; a job that has is over.
            let jobs = try all ? [] : state.jobKeys(namespace: namespace)
            // Every deploy that waits polls for the tasks of one app, which must not read those of all others.
            let key: ObjectKey? = if let namespace, let app { ObjectKey(namespace: namespace, name: app) } else { nil }
            let health = try state.health(app: key), incidents = try state.incidents()
            let apps: [AppRow] =
                if let key { try state.app(key).map { [$0] } ?? [] } else { try state.apps(namespace: namespace) }
            let keys = key.map { [$0] } ?? apps.map(\.key).filter { $0.name == app }
            let rows = try app == nil ? state.tasks(namespace: namespace) : keys.flatMap { try state.tasks(app: $0) }
            let items =
                rows
                .filter { all || !$0.status.state.isTerminal || ($0.goal == .run && !jobs.contains($0.app)) }
                .map {
                    Views.task(
                        $0, health: health[$0.id]?.state, incidents: incidents[$0.id],
                        node: nodes[$0.node] ?? $0.node.raw, silent: silent)
                }
            var reasons = reasons
            let unplaced = try apps.filter { app == nil || $0.key.name == app }.flatMap {
                (row: AppRow) -> [TaskListView.Unplaced] in
                // A job that has ended no longer waits for a node.
                guard reasons.mayLack(row.key), try state.job(row.key)?.state.isEnded != true,
                    let picture = try AppPicture(state, row.key, nodes: present),
                    let reason = try reasons.reason(for: picture, state)
                else { return [] }
                return PlacementReasons.missing(picture).map {
                    TaskListView.Unplaced(
                        app: row.key.name, namespace: row.key.namespace, service: $0.service.name, count: $0.count,
                        reason: reason)
                }
            }
            return TaskListView(
                items: items, unplaced: unplaced.isEmpty ? nil : unplaced, index: try state.meta().appliedIndex)
        }
    }

    /// By id or a prefix of it that only one task has.
    package func task(_ idOrPrefix: String) async throws -> TaskView {
        let (found, nodes, health, incidents) = try await backend.state.read {
            (try $0.tasks(prefix: idOrPrefix), try $0.nodes(), try $0.health(), try $0.incidents())
        }
        guard let task = found.first else {
            throw Problem(.notFound, "no task `\(idOrPrefix)`", hint: "run `hivemind ps --all` to list the tasks")
        }
        guard found.count == 1 || task.id.raw == idOrPrefix else {
            throw Problem(
                .badRequest, "more than one task id starts with `\(idOrPrefix)`", hint: "use a longer prefix of the id")
        }
        return Views.task(
            task, health: health[task.id]?.state, incidents: incidents[task.id],
            node: nodes.first { $0.id == task.node }?.name ?? task.node.raw, silent: NodeRow.silent(nodes))
    }
}
