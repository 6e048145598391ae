// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
package import Orchestrator
package import Store

/// Derives findings from facts alone. See docs/decisions/0049-findings.md.
package typealias FindingRule = @Sendable (Facts) throws -> [Finding]

/// Everything that a rule may read. It is valid during one read of the state.
package struct Facts {
    private final class Reads {
        /// By namespace, and then by the name of each app that they point to.
        var routes: [String: [String: [WebRouteRow]]] = [:]
        /// By namespace; nil for the whole cluster.
        var services: [String?: [ServiceRow]] = [:]
        /// By namespace.
        var tasksWithSockets: [String: [TaskRow]] = [:]
    }

    package let state: StateView
    /// The apps to examine. A job is an app with a `job`.
    package let apps: [AppPicture]
    package let nodes: [NodeRow]
    /// Empty if the nodes were not queried. A missing observation proves nothing.
    package let observed: Observations
    /// The only namespace that the caller may read; nil for all. Name nothing outside it, and no host details.
    package let visibleNamespace: String?
    package let now: Timestamp
    private let reads: Reads = Reads()

    package init(
        state: StateView, apps: [AppPicture], observed: Observations = Observations(),
        visibleNamespace: String? = nil, now: Timestamp
    ) throws {
        self.state = state
        self.apps = apps
        nodes = try state.nodes()
        self.observed = observed
        self.visibleNamespace = visibleNamespace
        self.now = now
    }

    package func isVisible(_ namespace: String) -> Bool { visibleNamespace.map { $0 == namespace } ?? true }

    package func nodeName(_ id: NodeID) -> String { nodes.first { $0.id == id }?.name ?? id.raw }

    /// The routes that have an app among their goals. Rules ask for every service, so a namespace is read once.
    func routeRows(to app: ObjectKey) throws -> [WebRouteRow] {
        if let byApp = reads.routes[app.namespace] { return byApp[app.name] ?? [] }
        var byApp: [String: [WebRouteRow]] = [:]
        for row in try state.webRoutes(namespace: app.namespace) {
            for name in Set(row.spec.goals.map(\.app)) { byApp[name, default: []].append(row) }
        }
        reads.routes[app.namespace] = byApp
        return byApp[app.name] ?? []
    }

    /// Includes removed services. Rules ask for every task or service, so the rows are read once.
    /// - Parameter namespace: nil for all.
    func serviceRows(in namespace: String?) throws -> [ServiceRow] {
        if let rows = reads.services[namespace] { return rows }
        let rows: [ServiceRow] = try state.services(namespace: namespace)
        reads.services[namespace] = rows
        return rows
    }

    /// The tasks of a namespace whose sockets were observed. The rows are read once.
    func tasksWithSockets(in namespace: String) throws -> [TaskRow] {
        if let rows = reads.tasksWithSockets[namespace] { return rows }
        let rows: [TaskRow] = try state.tasks(namespace: namespace).filter { sockets(of: $0) != nil }
        reads.tasksWithSockets[namespace] = rows
        return rows
    }

    /// Each current service of the examined apps, with the tasks that should run.
    package var services: [(app: AppPicture, service: ServiceRow, tasks: [TaskRow])] {
        apps.flatMap { app in
            app.services.filter { !$0.removed }.map { service in
                (app, service, app.tasks.filter { $0.service == service.name && $0.goal == .run })
            }
        }
    }

    /// The end of a task's log across restarts, oldest line first.
    package func log(of task: TaskRow) -> [TaskLogLine] { observed.nodes[task.node]?.logs[task.id] ?? [] }
}

extension AppPicture {
    /// A job fails with the exit of its last attempt, a moment before that task is recorded as failed.
    var failedAttempt: TaskRow? {
        job?.state == .failed ? tasks.last { $0.status.state == .failed || $0.status.exitCode ?? 0 != 0 } : nil
    }

    /// The app or job, or one of its services.
    package func object(service: String? = nil) -> Finding.Object {
        job == nil ? .app(app.key, service: service) : Finding.Object("job", app.key)
    }
}

extension TaskRow {
    /// The task as commands accept it: `web.2` or `shop/api.1`.
    package var shownName: String {
        let prefix: String = service == app.name ? service : "\(app.name)/\(service)"
        return replica.map { "\(prefix).\($0)" } ?? id.raw
    }
}
