// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import Logging
internal import Model
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Resizes the services that have a rule, while this node leads. Each resize names the size that it starts from, so a former leader
/// cannot apply one twice.
package struct VerticalAutoscaler: Service {
    private static let intervalMilliseconds: Int64 = 10_000
    /// An obstacle that comes and goes is reported at most this often.
    private static let obstacleMilliseconds: Int64 = 60_000

    private struct AppMemory {
        var rules: [String?] = []
        var evaluatedAt: Int64 = 0
        var past: UsageReader.Past?
        var obstacleAt: [String: Int64] = [:]
    }

    private let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    package func run() async throws {
        await Authority.duty("vertical autoscaling").performUntilShutdown {
            var memory: [ObjectKey: AppMemory] = [:]
            while true {
                do { try await Task.sleep(for: .seconds(memory.isEmpty ? 5 : 1)) } catch { return }
                guard backend.core.consensus.status.isReady,
                    let rows = try? await backend.state.read({ try $0.serviceSizes() })
                else {
                    memory = [:]
                    continue
                }
                let apps: [ObjectKey: [ServiceSizeRow]] = Dictionary(
                    grouping: rows.filter { $0.rule != nil }, by: \.app)
                memory = memory.filter { apps[$0.key] != nil }
                for (key, rows) in apps.sorted(by: { $0.key < $1.key }) where !Task.isCancelled {
                    var app: AppMemory = memory[key] ?? AppMemory()
                    let rules: [String?] = rows.map(\.rule)
                    guard app.rules != rules || Clock.monotonic() - app.evaluatedAt >= Self.intervalMilliseconds else {
                        continue
                    }
                    if app.rules != rules { app.obstacleAt = [:] }
                    (app.rules, app.evaluatedAt) = (rules, Clock.monotonic())
                    do { try await evaluate(key, &app) } catch is CancellationError { return } catch {
                        backend.log.warning(
                            "cannot resize an app", metadata: ["app": "\(key)", "error": "\(failureText(error))"])
                    }
                    memory[key] = app
                }
            }
        }
    }

    private func evaluate(_ key: ObjectKey, _ memory: inout AppMemory) async throws {
        let all: [SizedService] = try await backend.state.read { try SizedService.all(of: key, $0) }
        guard let window = all.compactMap({ $0.rule?.window }).max() else { return }
        let usage: UsageReader.Usage = try await UsageReader(backend: backend).usage(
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
