// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import AppManagement
package import Backend
package import Control
internal import DaemonSupport
package import Logging
internal import Logs
package import Model
package import Orchestrator
package import Replication
package import Store

/// Judges canaries by their responses to web requests.
package struct CanaryWatcher: Controller {
    package static let name: String = "canary"
    static let interval: Duration = Period.seconds(30)
    /// The latest ones, of both releases together.
    static let requestsMax = 5_000

    private struct Subject: Sendable {
        var canary: CanaryAnswers
        var service: ServiceRow
    }

    let backend: NodeBackend
    private let logs: AppLogs
    package let log: Logger

    package init(backend: NodeBackend, logs: AppLogs, log: Logger) {
        self.backend = backend
        self.logs = logs
        self.log = log
    }

    package var limits: WorkLimits { WorkLimits(pause: Self.interval, backoff: Self.interval...Self.interval) }

    package func allKeys(in state: StateView) throws -> [ObjectKey] { try state.appsWithCanary() }

    package func keys(for touched: Touched, in state: StateView) throws -> [ObjectKey] {
        try touched.apps.filter { try state.rolloutGuide(of: $0)?.canary != nil }
    }

    package func subject(of app: ObjectKey) -> ControllerSubject { .app(app) }

    package func reconcile(_ app: ObjectKey, _: inout Void, as leader: Authority) async throws -> NextRun {
        let now = Clock.now()
        guard let subjects = try await backend.state.read({ try Self.subjects(of: app, $0, now: now) }) else {
            return .done
        }
        for subject in subjects {
            let answers = try await answers(of: subject.service, since: subject.canary.since)
            guard let change = subject.canary.change(after: answers, of: subject.service) else { continue }
            try await backend.write(change)
            log.notice(
                "canary performs worse than the previous release",
                metadata: ["app": "\(subject.service.app)", "service": "\(subject.service.name)"])
        }
        return .after(Self.interval)
    }

    /// - Returns: nil if the app has no canary.
    private static func subjects(of app: ObjectKey, _ view: StateView, now: Timestamp) throws -> [Subject]? {
        guard try view.rolloutGuide(of: app)?.canary != nil, let picture = try AppPicture(view, app) else { return nil }
        guard let canary = CanaryAnswers(picture, now: now) else { return [] }
        // Only requests that come through a route are logged.
        return try canary.services.filter { try WebPlan.hasRoute(to: $0, view) }
            .map { Subject(canary: canary, service: $0) }
    }

    private func answers(of service: ServiceRow, since: Timestamp) async throws -> [CanaryAnswers.Answer] {
        var selection = LogSelection(namespace: service.app.namespace, targets: [])
        selection.requests = LogSelection.Requests(address: nil)
        selection.since = since
        selection.tail = Self.requestsMax
        selection.pattern = try Self.pattern(app: service.app.name, service: service.name)
        var found: [CanaryAnswers.Answer] = []
        for try await lines in try await logs.read(selection) { found += lines.compactMap(Self.answer) }
        return found
    }

    /// Finds what replicas of a service answered, as `RequestRecord` shows them.
    static func pattern(app: String, service: String) throws(LinePattern.Flaw) -> LinePattern {
        let name = service == app ? service : "\(app)/\(service)"
        return try LinePattern(" \(name)\\.[0-9]+")
    }

    /// Nil for what says nothing of how well somebody answers.
    package static func answer(_ line: AppLogLine) -> CanaryAnswers.Answer? {
        // A WebSocket takes as long as it is open.
        guard let request = line.request, let status = request.status, status != 101 else { return nil }
        guard request.fault != .clientLeft, request.fault != .clientSilent else { return nil }
        return CanaryAnswers.Answer(task: line.task, status: status, milliseconds: request.milliseconds)
    }
}
