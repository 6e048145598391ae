// SPDX-License-Identifier: Apache-2.0
package import Backend
package import Control
internal import DaemonSupport
package import Model
package import Replication
package import Store

/// Updates the services that have `auto_update` on their schedules. The key is an app.
package struct UpdateController: Controller {
    package struct Memory: Sendable {
        /// Set after a failure, so that other writes to the app do not repeat the requests to its registry.
        fileprivate var retryAt: Timestamp?
        fileprivate var watch: RouteWatch = RouteWatch()
    }

    package static let name: String = "auto_updates"

    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package var limits: WorkLimits { WorkLimits(deadline: .seconds(300), backoff: .seconds(5) ... .seconds(60)) }

    package func allKeys(in state: StateView) throws -> [ObjectKey] {
        let declaring = try state.autoUpdatedServices(namespace: nil).map(\.app)
        return Array(Set(try declaring + state.keys(UpdateRecord.records).map(\.object)))
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [ObjectKey] {
        let apps = touched.events.filter { $0.kind == .app }.map { ObjectKey(namespace: $0.namespace, name: $0.name) }
        return try Set(apps).filter { app in
            try state.releases(of: app, mention: #""auto_update":"#)
                || !state.keys(UpdateRecord.records, prefix: ObjectPart.prefix(app)).isEmpty
        }
    }

    package func subject(of app: ObjectKey) -> ControllerSubject { .app(app) }
    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_ app: ObjectKey, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        var run = try await UpdateRun(of: app, backend)
        if try await run.watchRoutes(with: &memory.watch) { return .after(.seconds(1)) }
        memory.watch = RouteWatch()
        // The end of a rollout is an event of its app, which starts the next run.
        if !run.isWaiting, run.now >= memory.retryAt ?? run.now {
            try await run.updateDueServices()
            memory.retryAt = run.retryAt
        }
        try await run.save()
        if run.hasDeployed { return .after(.seconds(1)) }
        guard let next = run.nextCheck else { return .done }
        let wait = max(next, memory.retryAt ?? next) - Clock.now()
        return .after(.milliseconds(max(wait, run.isWaiting ? 30_000 : 0)))
    }
}
