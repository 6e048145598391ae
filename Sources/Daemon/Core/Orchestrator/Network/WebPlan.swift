// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// What a node's web proxy is to serve, as far as the state says it in the open.
public struct WebPlan: Hashable, Sendable {
    /// Where something sealed is that the proxy needs.
    public enum Source: Hashable, Sendable {
        /// The newest version of a secret.
        case secret(ObjectKey, UInt64)
        /// What the cluster had made for a domain, by when that was.
        case made(String, Timestamp)
    }

    public struct Route: Hashable, Sendable {
        public var target: WebTarget
        public var users: Source?
    }

    public static let empty = WebPlan(routes: [], certificates: [:], accountThumbprint: nil)
    /// A node with this label serves no routes when its value is `no`.
    public static let label = "routes"

    public var routes: [Route]
    /// By domain.
    public var certificates: [String: Source]
    public var accountThumbprint: String?
    public var fronts = WebFronts()
    /// See `WebTable.reservedHost`.
    public var reservedHost: String?
    public var checkPath: String?

    /// See `WebTable.checkPath`.
    public static func checkPath(_ state: StateView) throws -> String {
        "/.well-known/hivemind/" + String(StableHash.of(try state.meta().clusterID.utf8), radix: 16)
    }

    /// - Parameter node: the one whose proxy it is.
    public static func make(_ state: StateView, node: NodeID) throws -> WebPlan {
        let rows = try state.servedRoutes()
        // Most clusters have none.
        guard !rows.isEmpty, try state.node(node)?.labels[label] != "no" else { return .empty }
        let made: [String: WebCertificateRow] = WildcardCertificates(rows, try state.webCertificates()).served
        var plan = WebPlan(
            routes: [], certificates: [:], accountThumbprint: try state.acme() == nil ? nil : made[account]?.open,
            fronts: try state.webFronts())
        if let host = try state.clusterDomain()?.uiHost, !rows.contains(where: { $0.address.domain == host }) {
            plan.reservedHost = host
        }
        plan.checkPath = try checkPath(state)
        var services: [ObjectKey: [ServiceRow]] = [:]
        let sleepers = try state.autoscalers().filter { $0.rule.min == 0 }
        let hasTraceTarget: Bool = try exportsTraces(state)
        let inheritance: RouteInheritance = try RouteInheritance(state)
        var trusted: [ObjectKey: Set<String>] = [:]
        for row in rows {
            let domain = row.address.domain
            var isBelieved = false
            if row.spec.https != .off {
                // The row of a user's wildcard certificate is named `NAMESPACE/SECRET`.
                let wildcard: String? = made[domain].flatMap {
                    $0.source == .given ? String($0.name.drop { $0 != "/" }.dropFirst()) : nil
                }
                if let name = row.spec.certificate ?? wildcard {
                    let source = try newest(ObjectKey(namespace: row.namespace, name: name), state)
                    if let source { plan.certificates[domain] = source }
                    isBelieved = source != nil
                } else if let certificate = made[domain], certificate.sealed != nil {
                    // One that was given, for another path of the domain, is the better one.
                    if plan.certificates[domain] == nil {
                        plan.certificates[domain] = .made(certificate.name, certificate.endsAt ?? certificate.triedAt)
                    }
                    isBelieved = certificate.source == .acme
                }
            }
            var target = WebTarget(address: row.address, spec: row.spec, servers: [], port: row.spec.port ?? 80)
            if row.isUI {
                (target.isDaemon, target.isSecured) = (true, true)
                plan.routes.append(Route(target: target, users: nil))
                continue
            }
            var places: [Place] = []
            for goal in row.spec.goals {
                let app = ObjectKey(namespace: row.namespace, name: goal.app)
                let known = try services[app] ?? state.services(of: app)
                services[app] = known
                places.append(try place(of: goal, in: row.spec, known, sleepers, state, own: node))
            }
            (target.servers, target.port) = (places[0].servers, places[0].port)
            target.maySleep = places.contains(where: \.maySleep)
            target.namespace = row.namespace
            target.traceSampleRate = row.spec.effectiveSampleRate(hasTraceTarget: hasTraceTarget)
            target.hasSeveralReplicas = places.filter { $0.weight > 0 }.reduce(0) { $0 + $1.replicas } > 1
            target.isBySource = places.contains(where: \.isBySource)
            if row.spec.shares != nil { target.shares = shares(places) } else { target.isOnNodes = places[0].isOnNodes }
            target.isSecured =
                row.spec.https == .only || (row.spec.https ?? .auto == .auto && isBelieved)
            let access: RouteAccess = try inheritance.access(of: row)
            let users: Source? = try access.users.flatMap { try newest($0, state) }
            (target.spec.users, target.spec.allow) = (access.users?.name, access.allow)
            // Without its password file, the route would admit every client.
            if access.users != nil, users == nil { target.spec.maintenance = true }
            // The code of a preview must not see the passwords of production.
            if let secret = access.users, secret.namespace != row.namespace {
                target.spec.headers = (row.spec.headers ?? [:]).merging(["Authorization": ""]) { own, _ in own }
            }
            target.forwardAuth = access.forwardAuth
            if let login: ForwardAuth = access.forwardAuth {
                target.forwardAuthServer = try server(of: login, state, own: node)
                for goal in row.spec.goals {
                    trusted[ObjectKey(namespace: row.namespace, name: goal.app), default: []]
                        .formUnion(login.passedHeaders)
                }
            }
            plan.routes.append(Route(target: target, users: users))
        }
        // An app cannot tell by which route a request came, so its public routes must drop these headers too.
        for (index, route) in plan.routes.enumerated() where !trusted.isEmpty {
            let apps: [ObjectKey] = route.target.spec.goals.map {
                ObjectKey(namespace: route.target.namespace, name: $0.app)
            }
            plan.routes[index].target.trustedHeaders = Set(apps.flatMap { trusted[$0] ?? [] }).sorted()
        }
        return plan
    }

    private static func server(of login: ForwardAuth, _ state: StateView, own: NodeID) throws -> IPv4Address? {
        guard let service: ServiceRow = try state.service(behind: login) else { return nil }
        let spec: WebRouteSpec = WebRouteSpec(app: service.app.name)
        return try servers(of: service, state.services(of: service.app), spec, state, own: own).first
    }

    /// Whether the spans of routes have a destination.
    public static func exportsTraces(_ state: StateView) throws -> Bool {
        try state.logTargets().contains(where: \.isForTraces)
    }

    /// What is known of one goal of a route.
    private struct Place {
        var servers: [IPv4Address] = []
        var port: UInt16
        var weight: Int
        /// Some replica takes requests now. Looked at only where others could take them as well.
        var isAnswering = false
        var maySleep = false
        var isOnNodes = false
        var isBySource = false
        /// The desired number, so that the proxy is not reloaded whenever a replica restarts.
        var replicas: Int = 0
    }

    private static func place(
        of goal: WebShare, in spec: WebRouteSpec, _ services: [ServiceRow], _ sleepers: [AutoscalerRow],
        _ state: StateView, own: NodeID
    ) throws -> Place {
        var place = Place(port: goal.port ?? 80, weight: goal.weight)
        guard let service = service(named: goal.service, of: goal.app, services) else { return place }
        place.port = port(goal.port, service) ?? place.port
        place.isOnNodes = service.spec.options?.network == .host
        place.isBySource = goal.weight > 0 && isBySource(service, services)
        place.servers = try servers(of: service, services, spec, state, own: own)
        if spec.shares != nil, !place.servers.isEmpty {
            let home = home(of: service, services).name
            place.isAnswering =
                try place.isOnNodes
                || state.tasks(app: service.app).contains { $0.service == home && Tables.isEndpoint($0) }
        }
        // What people stopped is not waited for.
        place.maySleep =
            try goal.weight > 0 && sleepers.contains { $0.app == service.app && $0.service == service.name }
            && state.stopTime(of: service.app) == nil
            && !state.stoppedServices(of: service.app).contains(service.name)
        place.replicas = service.replicas
        // Requests wait for a service that is waking up, and a global service has no desired number.
        if place.maySleep || service.spec.mode == .global {
            let home: String = home(of: service, services).name
            place.replicas = try state.tasks(app: service.app).count { task in
                task.service == home && task.goal == .run && (task.status.ready || !place.maySleep)
            }
        }
        return place
    }

    /// As long as one of them answers, nothing is sent to those that do not.
    private static func shares(_ places: [Place]) -> [WebTarget.Share] {
        let isAnswered = places.contains { $0.isAnswering && $0.weight > 0 }
        return places.map { place in
            WebTarget.Share(
                servers: isAnswered && !place.isAnswering ? [] : place.servers, port: place.port, weight: place.weight)
        }
    }

    /// A guest listens at the address of its host.
    private static func home(of service: ServiceRow, _ services: [ServiceRow]) -> ServiceRow {
        guard let name = service.spec.options?.networkOf else { return service }
        return services.first { $0.name == name && !$0.removed } ?? service
    }

    private static func isBySource(_ service: ServiceRow, _ services: [ServiceRow]) -> Bool {
        service.spec.balance == BalanceMode.source || home(of: service, services).spec.balance == BalanceMode.source
    }

    /// The VIP that leads to a service, or its endpoints where the proxy chooses among them. What has the network of its nodes is at
    /// their addresses.
    private static func servers(
        of service: ServiceRow, _ services: [ServiceRow], _ spec: WebRouteSpec, _ state: StateView, own: NodeID
    ) throws -> [IPv4Address] {
        if seclusion(of: service) != nil { return [] }
        if service.spec.options?.network == .host { return try nodes(of: service, state, own: own) }
        let home = home(of: service, services)
        if spec.sticky == true || spec.balance == .leastConnections || spec.circuitBreaker != nil {
            let tasks = try state.tasks(app: service.app)
            let ready = tasks.filter { $0.service == home.name && Tables.isEndpoint($0) }.map(\.address).sorted()
            if !ready.isEmpty { return ready }
        } else if isBySource(service, services) {
            // As behind the VIP, no client is kept with a node that is silent.
            let silent: Set<NodeID> = Set(try state.nodes().filter { $0.liveness != .ready }.map(\.id))
            let tasks: [TaskRow] = try state.tasks(app: service.app).filter { !silent.contains($0.node) }
            let ready: [TaskRow] = tasks.filter { $0.service == home.name && Tables.isEndpoint($0) }
            if ready.count > 1 { return ready.map(\.address).sorted() }
        }
        return home.vip.map { [$0] } ?? []
    }

    /// Addresses of nodes on which it answers; of those that are silent only where there is no other.
    private static func nodes(of service: ServiceRow, _ state: StateView, own: NodeID) throws -> [IPv4Address] {
        var places: Set<NodeID> = []
        for task in try state.tasks(app: service.app) where task.service == service.name {
            if task.goal == .run, task.status.ready, !task.isPaused, !task.isQuiet { places.insert(task.node) }
        }
        let nodes = try state.nodes(seenFrom: own).filter { places.contains($0.id) && $0.liveness != .down }
        let ready = nodes.filter { $0.liveness == .ready }
        let addresses = (ready.isEmpty ? nodes : ready).compactMap { IPv4Address($0.address) }
        return addresses.sorted()
    }

    /// Why no request can come to a service; nil where one can.
    public static func seclusion(of service: ServiceRow) -> Reason? {
        guard service.spec.options?.network == ContainerNetworkMode.none else { return nil }
        return Reason(
            .networkFailed,
            "service `\(service.name)` of app `\(service.app)` has no network, so it cannot receive requests",
            hint: "deploy it without --network none")
    }

    private static let account = WebCertificateRow.Source.account.rawValue

    private static func newest(_ key: ObjectKey, _ state: StateView) throws -> Source? {
        try state.secrets(namespace: key.namespace, name: key.name).first.map { .secret(key, $0.version) }
    }

    /// Whether requests of some domain come to it.
    public static func hasRoute(to service: ServiceRow, _ state: StateView) throws -> Bool {
        let services = try state.services(of: service.app)
        return try state.webRoutes(namespace: service.app.namespace).contains { row in
            row.spec.goals.contains { goal in
                goal.app == service.app.name
                    && self.service(named: goal.service, of: goal.app, services)?.name == service.name
            }
        }
    }

    /// The services behind the goals of a route, in their order; nil where there is none.
    /// - Parameter services: those of an app.
    public static func goals(
        of row: WebRouteRow, _ services: (ObjectKey) throws -> [ServiceRow]
    ) throws -> [ServiceRow?] {
        try row.spec.goals.map { goal in
            let known = try services(ObjectKey(namespace: row.namespace, name: goal.app))
            return service(named: goal.service, of: goal.app, known)
        }
    }

    /// The one that is named; else the app's own, or its only one.
    public static func service(of row: WebRouteRow, _ services: [ServiceRow]) -> ServiceRow? {
        service(named: row.spec.service, of: row.spec.app, services)
    }

    public static func service(named name: String?, of app: String, _ services: [ServiceRow]) -> ServiceRow? {
        let present = services.filter { !$0.removed }
        // A service that left the app serves until its tasks stop, and its routes move only when their new service is ready.
        if let name { return services.first { $0.name == name } }
        return present.first { $0.name == app } ?? (present.count == 1 ? present.first : nil)
            ?? {
                let open = present.filter { !$0.spec.ports.isEmpty }; return open.count == 1 ? open.first : nil
            }()
    }

    /// The one that is named, else the only one that is published; of several the usual one of web servers.
    public static func port(of spec: WebRouteSpec, _ service: ServiceRow) -> UInt16? { port(spec.port, service) }

    public static func port(_ named: UInt16?, _ service: ServiceRow) -> UInt16? {
        if let named { return named }
        let ports = Set(service.spec.ports.filter { $0.protocol == .tcp }.map(\.containerPort))
        // A model publishes none, and says where it answers.
        if ports.isEmpty, let model = ServedModelLabel(service.spec) { return model.port }
        return ports.count == 1 ? ports.first : [80, 8080, 3000, 8000, 5000].first { ports.contains($0) }
    }
}
