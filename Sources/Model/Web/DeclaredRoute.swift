// SPDX-License-Identifier: Apache-2.0

/// A web route that is part of a release, so that a rollback restores it.
public struct DeclaredRoute: Hashable, Codable, Sendable {
    /// The domain with an optional path, as in `hivemind route create`.
    public var address: String
    /// Its `app` and `service` are those that declare the route.
    public var spec: WebRouteSpec
    /// True if `route create` has set `users`, so that a file without it does not open the route. Needs feature level 9.
    public var keepsUsers: Bool?
    /// The same for `allow` and `forwardAuth`.
    public var keepsAllow: Bool?
    public var keepsForwardAuth: Bool?

    public init(address: String, spec: WebRouteSpec) {
        self.address = address
        self.spec = spec
    }

    /// Requires a validated route.
    public var webAddress: WebAddress { WebAddress(described: address) }

    var needsLevel9: Bool { spec.level >= .level9 || keepsUsers != nil || keepsAllow != nil }

    /// Marks the login and the address list that a manual change of `old` has set.
    public mutating func markManualAccess(replacing old: DeclaredRoute) {
        keepsUsers = spec.users == nil ? nil : spec.users == old.spec.users ? old.keepsUsers : true
        keepsAllow = spec.allow == nil ? nil : spec.allow == old.spec.allow ? old.keepsAllow : true
        keepsForwardAuth =
            spec.forwardAuth == nil ? nil : spec.forwardAuth == old.spec.forwardAuth ? old.keepsForwardAuth : true
    }

    fileprivate mutating func keepManualAccess(of old: DeclaredRoute) {
        if spec.users == nil, old.keepsUsers == true { (spec.users, keepsUsers) = (old.spec.users, true) }
        if spec.allow == nil, old.keepsAllow == true { (spec.allow, keepsAllow) = (old.spec.allow, true) }
        guard spec.forwardAuth == nil, old.keepsForwardAuth == true else { return }
        (spec.forwardAuth, spec.forwardAuthHeaders) = (old.spec.forwardAuth, old.spec.forwardAuthHeaders)
        keepsForwardAuth = true
    }
}

extension AppSpec {
    /// The routes that the services state.
    public var routes: [DeclaredRoute] { services.flatMap { $0.routes ?? [] } }

    /// The spec as it is stored: a service without `routes` keeps its present ones, and every route names its service.
    public func keepingRoutes(of present: [ServiceSpec]) -> AppSpec {
        let stated: Set<String> = Set(routes.map(\.address))
        // The only service of an app is the same service under any name.
        let only: ServiceSpec? = present.count == 1 && services.count == 1 ? present.first : nil
        let manual: [DeclaredRoute] = present.flatMap { $0.routes ?? [] }.filter { $0.needsLevel9 }
        var result: AppSpec = self
        for (index, service) in services.enumerated() {
            let old: ServiceSpec? = only ?? present.first { $0.name == service.name }
            var all: [DeclaredRoute] = service.routes ?? (old?.routes ?? []).filter { !stated.contains($0.address) }
            for place in all.indices {
                all[place].spec.service = service.name
                guard let kept = manual.first(where: { $0.address == all[place].address }) else { continue }
                all[place].keepManualAccess(of: kept)
            }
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
