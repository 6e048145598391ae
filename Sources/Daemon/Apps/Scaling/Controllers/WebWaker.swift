// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
package import Logging
internal import Model
internal import Orchestrator
package import Replication
internal import Store

/// Wakes services that sleep when this node's web proxy holds a request for them.
package struct WebWaker: NodeLoop {
    let backend: NodeBackend
    package let log: Logger
    private var known: (index: UInt64, sleepers: [WebAddress: [SleepingService]]) = (0, [:])
    private var refused: Set<SleepingService> = []

    package init(backend: NodeBackend, log: Logger) {
        self.backend = backend
        self.log = log
    }

    package var pace: Pace { .state(every: .milliseconds(250), backend.core.proposals) }
    package var duty: StaticString? { "waking idle services" }

    package mutating func round() async throws -> Wake {
        let index = backend.appliedIndex
        if index != known.index { known = (index, try await backend.state.read { try Self.sleepers($0) }) }
        if known.sleepers.isEmpty { return index == backend.appliedIndex ? .onWrite : .onTimer }
        let asked = Set(await backend.effects.networking.webRoutesAsked().flatMap { known.sleepers[$0] ?? [] })
        refused.formIntersection(asked)
        for service in asked {
            do { try await wake(service) } catch {
                // It is tried again for as long as somebody waits.
                if refused.insert(service).inserted {
                    log.warning(
                        "cannot wake an idle service for an incoming request",
                        metadata: ["app": "\(service.app)", "reason": "\(failureText(error))"])
                }
            }
        }
        return .onTimer
    }

    private func wake(_ service: SleepingService) async throws {
        let effect = try await backend.write(
            .scaleService(ScaleService(app: service.app, service: service.service, replicas: 1))
        ).effect
        // Another node may have been quicker.
        guard effect != .unchanged else { return }
        backend.record(
            Act(
                at: Clock.now(), actor: "autoscale", what: "wake up: request received", kind: "app",
                namespace: service.app.namespace, name: service.app.name))
        log.notice(
            "waking an idle service", metadata: ["app": "\(service.app)", "service": "\(service.service)"])
    }

    /// By their routes.
    static func sleepers(_ view: StateView) throws -> [WebAddress: [SleepingService]] {
        let sleepers = try SleepingService.all(view)
        guard !sleepers.isEmpty else { return [:] }
        let apps = Set(sleepers.map(\.app))
        var found: [WebAddress: [SleepingService]] = [:]
        for route in try view.webRoutes() {
            // Few have one that sleeps.
            let services = try WebPlan.goals(of: route) { apps.contains($0) ? try view.services(of: $0) : [] }
            for case (let goal, let service?) in zip(route.spec.goals, services) where goal.weight > 0 {
                found[route.address, default: []] += sleepers.filter {
                    $0.app == service.app && $0.service == service.name
                }
            }
        }
        return found
    }
}
