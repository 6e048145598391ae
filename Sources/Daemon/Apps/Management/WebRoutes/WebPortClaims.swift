// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Store

/// The published ports and the routes of a cluster, which cannot both have the proxy's ports. Pure.
struct WebPortClaims: Sendable {
    struct Publisher: Sendable {
        var port: UInt16
        var app: ObjectKey
        var service: String
    }

    private let web: WebPorts
    /// A port in host mode is safe on a node that serves no routes.
    private let countsHostMode: Bool
    private var publishers: [Publisher] = []
    /// Whether each route uses HTTPS.
    private var routes: [WebAddress: Bool] = [:]

    /// Nil if neither an app nor one of `services` publishes a port of the proxy.
    init?(_ view: StateView, web: WebPorts, services: [ServiceSpec] = []) throws {
        self.web = web
        let numbers: [UInt16?] = [web.http, web.https]
        func claims(_ row: PortRow) -> Bool { row.port.protocol == .tcp && numbers.contains(row.port.hostPort) }
        let (ingress, host): ([PortRow], [PortRow]) = (
            try view.ports().filter(claims), try view.hostPorts().filter(claims)
        )
        guard
            !ingress.isEmpty || !host.isEmpty
                || services.flatMap(\.ports).contains(where: { numbers.contains($0.hostPort) })
        else { return nil }
        countsHostMode = try view.nodes().allSatisfy { $0.labels[WebPlan.label] != "no" }
        publishers = (ingress + (countsHostMode ? host : [])).map {
            Publisher(port: $0.port.hostPort, app: $0.app, service: $0.service)
        }
        for row in try view.servedRoutes() { routes[row.address] = row.spec.https != .off }
    }

    mutating func put(_ address: WebAddress, _ spec: WebRouteSpec?) { routes[address] = spec.map { $0.https != .off } }

    mutating func publish(_ services: [ServiceSpec], as app: ObjectKey) {
        publishers.removeAll { $0.app == app }
        for service in services {
            for port in service.ports where port.protocol == .tcp && (port.mode == .ingress || countsHostMode) {
                guard let number: UInt16 = port.hostPort else { continue }
                publishers.append(Publisher(port: number, app: app, service: service.name))
            }
        }
    }

    private var collisions: [Publisher] {
        publishers.filter {
            $0.port == web.http && !routes.isEmpty || $0.port == web.https && routes.values.contains(true)
        }
    }

    /// Rejects only a new collision, so that a cluster that has one can still be changed.
    /// - Parameter app: the app that changes. Apps of other namespaces are not named.
    func refuseCollisions(since before: WebPortClaims, by app: ObjectKey) throws(Problem) {
        let known: Set<UInt16> = Set(before.collisions.map(\.port))
        guard let found: Publisher = collisions.first(where: { !known.contains($0.port) }) else { return }
        guard found.app.namespace == app.namespace else {
            throw Problem(
                .portConflict, "web routes need port \(found.port), which an app of another namespace publishes",
                hint: "ask an admin to remove that port from the app")
        }
        throw Problem(
            .portConflict,
            "service `\(found.service)` of app `\(found.app.name)` publishes port \(found.port), which is reserved for "
                + "web routes",
            hint: "remove that port from the service and reach it through a route, or choose another host port")
    }
}
