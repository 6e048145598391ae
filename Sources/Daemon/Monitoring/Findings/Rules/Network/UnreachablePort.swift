// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Model
internal import Orchestrator
internal import Store

/// A route, a published port or a health check uses a port on which the container cannot be reached.
enum UnreachablePort {
    /// A younger container may still open the port.
    static let startMilliseconds: Int64 = 30_000
    private static let webPorts: [UInt16] = [80, 8080, 3000, 8000, 5000]

    /// Everything that depends on one port.
    private struct Uses {
        var routes: [RouteUse] = []
        var published: [PortSpec] = []
        var health: HealthCheck?

        var names: [String] {
            routes.map(\.name) + published.map { "the published port \($0.hostPort ?? $0.containerPort)" }
                + (health == nil ? [] : ["the health check"])
        }
    }

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.services.flatMap { app, service, tasks -> [Finding] in
            let routes: [RouteUse] = try facts.routes(to: service, of: app)
            var found: [HostPort: Finding] = [:]
            for task in tasks where task.generation == service.generation && !task.isQuiet && !task.isPaused {
                guard let sockets = facts.sockets(of: task) else { continue }
                for (port, uses) in uses(of: task, sockets, routes, facts) {
                    guard var finding = try finding(port, uses, task, sockets, facts) else { continue }
                    finding.replicas = (found[port]?.replicas ?? 0) + 1
                    found[port] = finding
                }
            }
            return found.sorted { $0.key < $1.key }.map(\.value)
        }
    }

    private static func uses(
        of task: TaskRow, _ sockets: NetworkObservation.Sockets, _ routes: [RouteUse], _ facts: Facts
    ) -> [HostPort: Uses] {
        var uses: [HostPort: Uses] = [:]
        for route in routes { uses[HostPort(route.port, protocol: .tcp), default: Uses()].routes.append(route) }
        if let health = task.spec.health, !task.status.ready {
            switch health.probe {
            case .command, .disabled: break
            case .http, .tcp, .grpc:
                let first: UInt16? = task.spec.ports.first { $0.protocol == .tcp }?.containerPort
                guard let number = health.probe.port ?? first else { break }
                uses[HostPort(number, protocol: .tcp), default: Uses()].health = health
            }
        }
        let published: [HostPort] = task.spec.ports.map { HostPort($0.containerPort, protocol: $0.protocol) }
        let isServing: Bool = published.contains { sockets.listener(on: $0)?.scope == .reachable }
        let refused: [HostPort] = facts.observed.nodes.values.flatMap { $0.network?.refusedPorts ?? [] }
        for (spec, port) in zip(task.spec.ports, published) {
            // Many apps publish a port that they do not use, such as 443 without a certificate.
            let isMeant: Bool =
                !isServing || uses[port] != nil || sockets.listener(on: port) != nil
                || sockets.listener(on: port.twin) != nil && !published.contains(port.twin)
                || spec.hostPort.map { refused.contains(HostPort($0, protocol: spec.protocol)) } == true
            if isMeant { uses[port, default: Uses()].published.append(spec) }
        }
        return uses.filter { sockets.listener(on: $0.key)?.scope != .reachable }
    }

    private static func finding(
        _ port: HostPort, _ uses: Uses, _ task: TaskRow, _ sockets: NetworkObservation.Sockets, _ facts: Facts
    ) throws -> Finding? {
        let isYoung: Bool = facts.uptime(of: task) < startMilliseconds
        let users: String = uses.names.prefix(4).joined(separator: " and ")
        var finding: Finding = Finding(
            uses.routes.isEmpty ? "port_unreachable" : "route_port_unreachable", facts.object(of: task),
            "nothing is listening on port \(port.shown), which \(users) \(uses.names.count == 1 ? "uses" : "use")",
            fix: "make the app listen on 0.0.0.0:\(port.number)", guess: isYoung, affects: uses.routes.map(\.object),
            replaces: uses.routes.isEmpty ? [] : ["route_errors"])
        finding.reasonCode = .networkFailed
        // A task that has crashed before may have another fault.
        if task.status.restarts == 0, uses.health != nil || !task.status.ready && task.spec.health == nil {
            finding.replaces.append("task_failing")
        }
        if let listener = sockets.listener(on: port) {
            finding.message = "the container \(listener.limitation), so \(users) cannot reach it"
            return finding
        }
        // In the node's network, the other sockets are those of the node.
        var others: [HostPort] = task.spec.options?.network == .host ? [] : sockets.open(port.protocol)
        if uses.routes.isEmpty, uses.health == nil {
            if sockets.listener(on: port.twin)?.scope == .reachable { others = [port.twin] }
            others.removeAll { other in
                task.spec.ports.contains { HostPort($0.containerPort, protocol: $0.protocol) == other }
            }
        }
        guard let first = others.first else {
            // The task's own reason says that it is still starting.
            let patience: Int64 = task.status.ready ? 0 : task.spec.health?.patienceMilliseconds ?? 60_000
            guard !isYoung, facts.uptime(of: task) >= patience else { return nil }
            let local: [HostPort] = sockets.listeners.filter { $0.scope == .loopback }.map(\.port)
            if !local.isEmpty, task.spec.options?.network != .host {
                finding.evidence = ["the container listens on \(local.shown), but only on its loopback address"]
            }
            return finding.showing(facts.log(of: task).map(\.text), of: task)
        }
        let meant: HostPort = webPorts.lazy.compactMap { number in others.first { $0.number == number } }.first ?? first
        finding.message += "; the container listens on \(others.shown)"
        finding.setFix(
            "use port \(meant.shown), or make the app listen on port \(port.shown)",
            command: command(uses, to: meant, task))
        finding.guess = isYoung || others.count > 1
        if try uses.routes.contains(where: { try !facts.state.routeOwners($0.row.address).isEmpty }) {
            finding.evidence = ["the route is part of the release, so the next deploy must have the right port too"]
        }
        return finding
    }

    /// Nil unless commands can move all uses to the port.
    private static func command(_ uses: Uses, to port: HostPort, _ task: TaskRow) -> Hint? {
        var flags: FixAction.Options = []
        for var spec in uses.published {
            guard spec.mode == .ingress else { return nil }
            flags.append(("port-rm", HostPort(spec.hostPort ?? spec.containerPort, protocol: spec.protocol).shown))
            (spec.containerPort, spec.protocol) = (port.number, port.protocol)
            flags.append(("port", "\(spec)"))
        }
        if let health = uses.health, health.probe.port != nil {
            guard health.separate == nil else { return nil }
            switch health.probe {
            case .tcp: flags.append(("health-tcp", "\(port.number)"))
            case .http(let path, _, false, let headers)
            where headers.isEmpty && path.allSatisfy({ $0.isLetter || $0.isNumber || "./-_".contains($0) }):
                flags.append(("health-http", ":\(port.number)\(path)"))
            default: return nil
            }
        }
        // The routes come first, because the update waits for them. One without a port follows the published port.
        var commands: [Hint] = []
        for route in uses.routes where uses.published.isEmpty || route.row.spec.goals[route.place].port != nil {
            guard route.place == 0, let command = route.change([("port", "\(port.number)")]) else { return nil }
            commands.append(command)
        }
        if !flags.isEmpty { commands.append(task.app.update(service: task.service, flags)) }
        return Hint.joined(commands, separator: " && ")
    }
}

extension HostPort {
    /// The same number with the other protocol.
    fileprivate var twin: HostPort { HostPort(number, protocol: `protocol` == .tcp ? .udp : .tcp) }
}

extension NetworkObservation.Sockets {
    /// Why others cannot reach a port; nil if they can.
    package func fault(on port: HostPort) -> String? {
        guard let listener = listener(on: port) else { return "nothing is listening on port \(port.shown)" }
        return listener.scope == .reachable ? nil : "the container \(listener.limitation)"
    }
}

extension NetworkObservation.Listener {
    /// Why others cannot reach it, following "the container".
    var limitation: String {
        "listens on port \(port.shown) only "
            + (scope == .loopback ? "on its loopback address (127.0.0.1 or ::1)" : "with IPv6")
    }
}
