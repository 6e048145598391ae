// SPDX-License-Identifier: Apache-2.0

/// A web route that is part of a release, so that a rollback restores it.
public struct DeclaredRoute: Hashable, Codable, Sendable {
    /// The domain with an optional path, as in `hivemind route create`.
    public var address: String
    /// Its `app` and `service` are those that declare the route.
    public var spec: WebRouteSpec

    public init(address: String, spec: WebRouteSpec) {
        self.address = address
        self.spec = spec
    }

    /// Requires a validated route.
    public var webAddress: WebAddress { WebAddress(described: address) }
}

extension AppSpec {
    /// The routes that the services state.
    public var routes: [DeclaredRoute] { services.flatMap { $0.routes ?? [] } }

    /// The spec as it is stored: a service without `routes` keeps its present ones, and every route names its service.
    public func keepingRoutes(of present: [ServiceSpec]) -> AppSpec {
        let stated: Set<String> = Set(routes.map(\.address))
        // The only service of an app is the same service under any name.
        let only: ServiceSpec? = present.count == 1 && services.count == 1 ? present.first : nil
        var result: AppSpec = self
        for (index, service) in services.enumerated() {
            let old: ServiceSpec? = only ?? present.first { $0.name == service.name }
            var all: [DeclaredRoute] = service.routes ?? (old?.routes ?? []).filter { !stated.contains($0.address) }
            for place in all.indices { all[place].spec.service = service.name }
            result.services[index].routes = all.isEmpty ? nil : all.sorted { $0.address < $1.address }
        }
        return result
    }
}

extension Validation {
    private static let routesMax: Int = 500

    /// Checks the routes of an app, and normalises their addresses.
    static func checkRoutes(of services: inout [ServiceSpec], app: String, _ faults: inout SpecFaults) {
        guard services.reduce(0, { $0 + ($1.routes?.count ?? 0) }) <= routesMax else {
            return faults.add("services", "have more than \(routesMax) routes", hint: "split the app")
        }
        var seen: Set<WebAddress> = []
        for (index, service) in services.enumerated() {
            let field: String = "services.\(service.name).routes"
            for (place, route) in (service.routes ?? []).enumerated() {
                do throws(Problem) {
                    let address: WebAddress = try WebAddress(route.address)
                    services[index].routes?[place].address = address.description
                    if !seen.insert(address).inserted { faults.add(field, "`\(address)` is listed twice in the app") }
                    try route.spec.validate()
                } catch { faults.add(field, error.detail, hint: error.hint) }
                guard route.spec.app != app || route.spec.service ?? service.name != service.name else { continue }
                faults.add(
                    field, "\(shown(route.address)) must route to the app and the service that declare it",
                    hint: "set its `app` to `\(app)` and omit its `service`")
            }
        }
    }
}
