// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Logging
internal import Model
internal import NodeAgent
internal import Replication
internal import Store

/// Finds programs on the nodes that use the ports that a deploy or a job would publish.
struct PortConflicts: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    /// Ports that nobody has published yet.
    private func newPorts(of services: [ServiceSpec]) async throws -> [PublishedPort] {
        // Ports in host mode are left out: the nodes of their tasks are not chosen yet.
        let ports = services.flatMap { $0.ports }.filter { $0.mode == .ingress }.compactMap { port in
            port.hostPort.map {
                PublishedPort(
                    hostPort: $0, containerPort: port.containerPort, protocol: port.protocol,
                    hostAddress: port.hostAddress)
            }
        }
        guard !ports.isEmpty else { return [] }
        let ours = Set(
            try await backend.state.read { try $0.ports() }.map { "\($0.port.hostPort)/\($0.port.protocol)" })
        return ports.filter { !ours.contains("\($0.hostPort)/\($0.protocol)") }
    }

    /// Warnings about ports that programs of other nodes have: the app is reached through the rest.
    func takenPorts(_ services: [ServiceSpec]) async throws -> [Reason] {
        let ports: [PublishedPort] = try await newPorts(of: services)
        return Self.warnings(await portsTakenElsewhere(among: ports))
    }

    static func warnings(_ found: [(node: String, ports: [PublishedPort])]) -> [Reason] {
        found.prefix(5).map { node, taken in
            let names: String = taken.map { "\($0.hostPort)/\($0.protocol.rawValue)" }.joined(separator: ", ")
            return Reason(
                .portInUse,
                "another program on node `\(node)` uses \(names), so the app is unreachable on that node",
                hint: "run `sudo ss -lntup` on that node to find the program and stop it, or publish another port")
        }
    }

    /// By the names of the nodes, sorted. One that does not answer is left out.
    private func portsTakenElsewhere(among ports: [PublishedPort]) async -> [(node: String, ports: [PublishedPort])] {
        guard !ports.isEmpty else { return [] }
        var found: [(node: String, ports: [PublishedPort])] = []
        do {
            for (node, answer) in try await backend.calls.askOthers(
                NetworkCall.portsInUse(ports), deadline: .seconds(1))
            {
                guard case .success(let said) = answer, let taken = said.ports, !taken.isEmpty else { continue }
                found.append((node: node.name, ports: taken))
            }
        } catch { backend.log.warning("cannot check for port conflicts on the nodes", metadata: ["error": "\(error)"]) }
        return found.sorted { $0.node < $1.node }
    }

    /// Rejects a release after which an app publishes a port that the proxy needs for a route.
    func refuseWebPorts(of spec: AppSpec) async throws {
        let web: WebPorts = backend.webPorts
        try await backend.state.read { view in
            guard let before = try WebPortClaims(view, web: web, services: spec.services) else { return }
            var after: WebPortClaims = before
            after.publish(spec.services, as: spec.key)
            let present: [ServiceSpec] = try view.services(of: spec.key).filter { !$0.removed }.map(\.spec)
            let kept: [DeclaredRoute] = spec.keepingRoutes(of: present).routes
            for address in try view.ownedRoutes(of: spec.key) { after.put(address, nil) }
            for route in kept { after.put(route.webAddress, route.spec) }
            try after.refuseCollisions(since: before, by: spec.key)
        }
    }

    /// The same for one route.
    func refuseWebPorts(for route: PutWebRoute) async throws {
        let web: WebPorts = backend.webPorts
        try await backend.state.read { view in
            guard let before = try WebPortClaims(view, web: web) else { return }
            var after: WebPortClaims = before
            after.put(route.address, route.spec)
            try after.refuseCollisions(since: before, by: ObjectKey(namespace: route.namespace, name: route.spec.app))
        }
    }

    /// Publishing a port takes its connections away from a program of this machine that listens there, which would not
    /// notice.
    func refuseTakenPorts(of services: [ServiceSpec]) async throws {
        let unknown: [PublishedPort] = try await newPorts(of: services)
        guard !unknown.isEmpty else { return }
        let taken = await backend.effects.networking.portsInUse(unknown)
        guard let port = taken.first else { return }
        let web = backend.webPorts
        if port.protocol == .tcp, [web.http, web.https].contains(port.hostPort),
            try await !backend.state.read({ try $0.servedRoutes() }).isEmpty
        {
            throw Problem(
                .portConflict,
                "port \(port.hostPort) on this node is reserved for web routes (see `hivemind route ls`)",
                hint: "serve the app on a domain with --domain, or choose another host port")
        }
        throw Problem(
            .portConflict, "port \(port.hostPort)/\(port.protocol.rawValue) is used by another program on this node",
            hint: "stop that program or choose another host port")
    }
}
