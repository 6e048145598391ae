// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// A container listens, but does not accept its connections, or does not answer the requests of a route.
enum StalledServer {
    private static let waitMilliseconds: Int64 = 5_000

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.services.compactMap { app, service, tasks -> Finding? in
            let routes: [RouteUse] = try facts.routes(to: service, of: app)
            let found: [Finding] = tasks.filter { !$0.isPaused }.compactMap { task in
                facts.sockets(of: task)?.listeners.lazy.compactMap { finding($0, task, routes, facts) }.first
            }
            var first: Finding? = found.first
            first?.replicas = found.count
            return first
        }
    }

    private static func finding(
        _ listener: NetworkObservation.Listener, _ task: TaskRow, _ all: [RouteUse], _ facts: Facts
    ) -> Finding? {
        let port: UInt16 = listener.port.number
        let routes: [RouteUse] = all.filter { $0.port == port }
        let isServed: Bool = !routes.isEmpty || task.spec.ports.contains { $0.containerPort == port }
        // A socket may exist only for a health check, and in the node's network it may be another program's.
        let isOwn: Bool = task.spec.options?.network != .host && task.spec.health?.probe.port != port
        guard listener.port.protocol == .tcp, listener.scope != .loopback, isServed || isOwn else { return nil }
        var finding: Finding = Finding(
            "server_stalled", facts.object(of: task), "",
            fix: "look for a deadlock, a call that hangs or too few workers; a restart may help for now",
            command: "\(task.app.action(.appRestart, service: task.service))",
            affects: routes.map(\.object), replaces: routes.isEmpty ? [] : ["route_errors"])
        finding.reasonCode = .networkFailed
        if finding.object.kind != "app" { finding.setCommand(nil) }
        if listener.unacceptedMilliseconds >= waitMilliseconds {
            // Some servers bind their port long before they have loaded.
            guard task.status.ready || facts.uptime(of: task) >= UnreachablePort.startMilliseconds else { return nil }
            finding.message = "the app listens on port \(port), but does not accept connections"
            finding.evidence = [
                "\(plural(listener.queued, "connection")) in the accept queue, the oldest for "
                    + "\(listener.unacceptedMilliseconds / 1_000) s"
                    + (listener.isQueueFull ? "; the queue is full, so new clients time out" : "")
            ]
            return finding.showing(facts.log(of: task).map(\.text), of: task)
        }
        // A long poll also waits, but an app that has them answers other requests.
        let isAnswering: Bool = routes.contains { route in
            facts.requests(of: route, to: task.app).contains {
                $0.fault == nil && facts.now - $0.at < listener.unansweredMilliseconds + 1_000
            }
        }
        guard !routes.isEmpty, listener.unansweredMilliseconds >= waitMilliseconds, !isAnswering else { return nil }
        finding.message = "the app accepts connections on port \(port), but does not answer them"
        finding.evidence = ["a request has waited for \(listener.unansweredMilliseconds / 1_000) s without a response"]
        finding.guess = true
        return finding.showing(facts.log(of: task).map(\.text), of: task)
    }
}
