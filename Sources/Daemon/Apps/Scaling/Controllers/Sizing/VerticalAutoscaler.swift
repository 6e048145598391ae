// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import BaseText
package import Control
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
package import Model
package import Replication
package import Store
package import Telemetry

/// Resizes the services that have a rule.
package struct VerticalAutoscaler: Controller {
    package static let name: String = "vertical_autoscaler"
    private static let intervalMilliseconds: Int64 = Period.milliseconds(10_000)
    /// An obstacle that comes and goes is reported at most this often.
    private static let obstacleMilliseconds: Int64 = 60_000

    package struct AppMemory: Sendable {
        var rules: [String?] = []
        var evaluatedAt: Int64 = 0
        var past: UsageReader.Past?
        var obstacleAt: [String: Int64] = [:]
    }

    private let backend: NodeBackend
    private let history: MetricHistory

    package init(backend: NodeBackend, history: MetricHistory) {
        self.backend = backend
        self.history = history
    }

    package var limits: WorkLimits {
        WorkLimits(deadline: .seconds(300), pause: .seconds(1), backoff: .seconds(10) ... .seconds(60))
    }

    package func allKeys(in state: StateView) throws -> [ObjectKey] {
        try state.serviceSizes().filter { $0.rule != nil }.map(\.app)
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [ObjectKey] {
        let resized = touched.changes.compactMap { if case .changeServiceSize(let size) = $0 { size.app } else { nil } }
        return try touched.apps.union(resized).filter { try state.serviceSizes(of: $0).contains { $0.rule != nil } }
    }

    package func subject(of app: ObjectKey) -> ControllerSubject { .app(app) }
    package func makeMemory() -> AppMemory { AppMemory() }

    package func reconcile(_ app: ObjectKey, _ memory: inout AppMemory, as leader: Authority) async throws -> NextRun {
        let rules: [String?] = try await backend.state.read { try $0.serviceSizes(of: app).compactMap(\.rule) }
        guard !rules.isEmpty else { return .done }
        // Only a new rule is evaluated before its time.
        if memory.rules != rules || Clock.monotonic() - memory.evaluatedAt >= Self.intervalMilliseconds {
            if memory.rules != rules { memory.obstacleAt = [:] }
            (memory.rules, memory.evaluatedAt) = (rules, Clock.monotonic())
            try await evaluate(app, &memory)
        }
        return .after(.milliseconds(memory.evaluatedAt + Self.intervalMilliseconds - Clock.monotonic()))
    }

    private func evaluate(_ key: ObjectKey, _ memory: inout AppMemory) async throws {
        let all: [SizedService] = try await backend.state.read { try SizedService.all(of: key, $0) }
        guard let window = all.compactMap({ $0.rule?.window }).max() else { return }
        let usage: UsageReader.Usage = try await UsageReader(backend: backend, history: history).usage(
            of: all[0].app, window: window, now: Clock.now().milliseconds / 1000, past: &memory.past)
        for name in all.filter({ $0.rule != nil }).map(\.service.name) {
            // The state may have changed while the nodes were queried.
            let found: (decision: ResizeDecision, obstacle: String?)? = try await backend.state.read { view in
                guard let sized = try SizedService.all(of: key, view).first(where: { $0.service.name == name }),
                    let decision = try ResizeDecision(sized, usage, view, now: Clock.now())
                else { return nil }
                return (decision, sized.row?.obstacle)
            }
            guard let found else { continue }
            var obstacles: [String] = found.decision.obstacles
            if let resize = found.decision.resize {
                do {
                    try await write(.resize(resize: resize), key, name)
                    backend.log.notice(
                        "service resized",
                        metadata: ["app": "\(key)", "service": "\(name)", "change": "\(resize.reason)"])
                } catch let problem as Problem where problem.code == .conflict || problem.code == .forbidden {
                    obstacles.append("the resize was rejected: \(problem.detail)")
                }
            }
            let obstacle: String? = obstacles.isEmpty ? nil : obstacles.joined(separator: "; ")
            let isDue: Bool =
                memory.obstacleAt[name].map { Clock.monotonic() - $0 >= Self.obstacleMilliseconds } ?? true
            // An obstacle that a resize has overcome goes immediately.
            guard obstacle != found.obstacle, isDue || found.decision.resize != nil else { continue }
            try await write(.setObstacle(obstacle: obstacle), key, name)
            memory.obstacleAt[name] = Clock.monotonic()
        }
    }

    private func write(_ step: ChangeServiceSize.Step, _ app: ObjectKey, _ service: String) async throws {
        try await backend.write(.changeServiceSize(ChangeServiceSize(app: app, service: service, step: step)))
        // The timeline has the reason already. Clients that follow the event stream get it too.
        let news: (type: String, message: String)
        switch step {
        case .resize(let resize): news = ("service.resize.applied", resize.reason)
        case .setObstacle(let obstacle?): news = ("service.resize.limited", obstacle)
        default: return
        }
        let event: Announcement = Announcement(
            kind: "service", type: news.type, namespace: app.namespace, name: "\(app.name)/\(service)",
            data: ["message": .text(news.message)])
        try await backend.write(try Announcement.change([event]))
    }
}
