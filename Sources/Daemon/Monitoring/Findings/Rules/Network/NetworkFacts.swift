// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// A route that passes requests to a port of a service.
struct RouteUse {
    var row: WebRouteRow
    /// Among the route's goals.
    var place: Int
    var port: UInt16

    var name: String { "route `\(row.address)`" }
    var object: Finding.Object { Finding.Object("route", namespace: row.namespace, name: row.address.domain) }

    /// Nil for a route that its address alone does not name.
    func change(_ options: FixAction.Options) -> Hint? {
        guard row.address.match == nil else { return nil }
        return "\(FixAction(.routeCreate, [row.address.description], namespace: row.app.namespace, options: options))"
    }
}

/// Helpers that the network rules share.
extension Facts {
    /// A failure that has not recurred for so long is over.
    static let recentMilliseconds: Int64 = 120_000

    func sockets(of task: TaskRow) -> NetworkObservation.Sockets? {
        observed.nodes[task.node]?.network?.sockets[task.id]
    }

    func uptime(of task: TaskRow) -> Int64 { task.status.startedAt.map { now - $0 } ?? 0 }

    /// The routes that pass requests to a service; none unless its app was inspected.
    func routes(to service: ServiceRow, of app: AppPicture) throws -> [RouteUse] {
        guard app.tasks.contains(where: { sockets(of: $0) != nil }) else { return [] }
        return try routeRows(to: service.app).flatMap { (row: WebRouteRow) -> [RouteUse] in
            guard row.spec.redirect == nil, row.spec.maintenance != true else { return [] }
            return row.spec.goals.enumerated().compactMap { place, goal -> RouteUse? in
                guard goal.weight > 0, goal.app == service.app.name,
                    WebPlan.service(named: goal.service, of: goal.app, app.services)?.name == service.name
                else { return nil }
                return RouteUse(row: row, place: place, port: WebPlan.port(goal.port, service) ?? 80)
            }
        }
    }

    /// The recent requests of a route to an app from all nodes, the oldest first.
    func requests(of route: RouteUse, to app: ObjectKey) -> [NetworkObservation.Request] {
        var found: [NetworkObservation.Request] = []
        for node in observed.nodes.values { found += node.network?.requests[route.row.address] ?? [] }
        let start: Timestamp = now + -300_000
        found.removeAll { $0.at < start || $0.app != nil && $0.app != app.name }
        return found.sorted { $0.at < $1.at }
    }

    /// The tasks whose calls matter: those that should run, and the one that made a release or a job fail.
    func callers(of app: AppPicture) -> [TaskRow] {
        if let job = app.job { return job.state == .completed ? [] : app.tasks.suffix(1).filter { !$0.hasEndedWell } }
        return app.tasks.filter { $0.id == app.rollout?.failedTask || $0.goal == .run && !$0.hasEndedWell }
    }

    /// A fault of a release that was rolled back is over.
    func dated(_ finding: Finding, of task: TaskRow) -> Finding {
        guard task.goal != .run, let rollout = apps.first(where: { $0.app.key == task.app })?.rollout,
            rollout.state == .rolledBack
        else { return finding }
        var past: Finding = finding
        // The command would change the release that runs now.
        past.setCommand(nil)
        (past.severity, past.at) = (.note, rollout.endedAt)
        return past
    }

    /// The task is not ready, or has just restarted.
    func isTroubled(_ task: TaskRow) -> Bool {
        !task.status.ready || task.status.restarts > 0 && uptime(of: task) < 30_000
    }

    /// Whether an event at a task's address belongs to that task and is not over.
    func isCurrent(_ at: Timestamp, for task: TaskRow) -> Bool {
        guard at >= task.createdAt, task.endedAt.map({ at <= $0 }) ?? true else { return false }
        // A crashed container is silent until its next start.
        if task.status.pid == nil || isTroubled(task) && uptime(of: task) < 5_000 { return true }
        return at >= task.status.startedAt ?? at && now - at < Self.recentMilliseconds
    }

    /// At their start, many apps try services that they can do without.
    func isAfterStart(_ at: Timestamp, of task: TaskRow) -> Bool { at - (task.status.startedAt ?? at) >= 8_000 }

    /// A task's log lines from a time on that contain one of these lower-case words.
    func log(of task: TaskRow, since start: Timestamp, containing words: [String]) -> [TaskLogLine] {
        log(of: task).filter { line in
            guard line.at >= start else { return false }
            let text: String = line.text.lowercased()
            return words.contains { text.contains($0) }
        }
    }

    /// The app or job to which a task belongs.
    func object(of task: TaskRow) -> Finding.Object {
        apps.first { $0.app.key == task.app }?.object(service: task.service) ?? .app(task.app, service: task.service)
    }
}

extension ObjectKey {
    /// A service of this app as commands accept it: `web` or `shop/db`.
    func name(ofService service: String) -> String { service == name ? name : "\(name)/\(service)" }

    /// A fix that takes a service as `web` or `shop/db`.
    func action(_ kind: FixAction.Kind, service: String, _ arguments: String...) -> FixAction {
        FixAction(kind, [name(ofService: service)] + arguments, namespace: namespace)
    }

    func update(service: String, _ options: FixAction.Options) -> Hint {
        "\(FixAction(.appUpdate, self, options: (service == name ? [] : [("service", service)]) + options))"
    }
}

extension HostPort {
    /// `80` or `53/udp`.
    var shown: String { `protocol` == .tcp ? "\(number)" : description }
}

extension NetworkObservation.Sockets {
    func listener(on port: HostPort) -> NetworkObservation.Listener? { listeners.first { $0.port == port } }

    /// The ports at which other containers reach a server. Higher UDP ports are those of clients.
    func open(_ transport: PortProtocol) -> [HostPort] {
        listeners.filter { $0.scope == .reachable && $0.port.protocol == transport }.map(\.port)
            .filter { $0.protocol == .tcp || $0.number < 32_768 }.sorted()
    }
}

extension [HostPort] {
    /// `port 80` or `ports 80, 443`.
    var shown: String { (count == 1 ? "port " : "ports ") + prefix(5).map(\.shown).joined(separator: ", ") }
}

extension [Finding] {
    /// Replicas often have the same finding.
    var onePerCause: [Finding] {
        var kept: [Finding] = []
        for finding in self
        where !kept.contains(where: { $0.object == finding.object && $0.message == finding.message }) {
            kept.append(finding)
        }
        return kept
    }
}
