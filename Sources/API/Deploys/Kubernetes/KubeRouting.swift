// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Kubernetes
internal import Model
internal import Projects

/// Assigns the routes of an import to the releases of its apps.
struct KubeRouting: Sendable {
    private let plan: KubePlan
    private var declared: [KubePlan.Route] = []
    /// Routes that move to another app. No single release can do that, so they are written when all apps are ready.
    private(set) var late: [KubePlan.Route] = []

    /// - Parameter leaving: secrets that are about to be deleted.
    /// - Throws: a conflict for a domain that routes to an app that was not imported.
    init(_ plan: KubePlan, leaving: Set<String>, client: (String?) -> Client) async throws {
        self.plan = plan
        for namespace in Set(plan.routes.map(\.namespace)).sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            // Without a namespace, a client gets the routes of all.
            let known: [WebRouteView] = try await client(namespace).call(RouteAPI.list).value.items
                .filter { $0.namespace == namespace ?? plan.namespace }
            for var route in plan.routes where route.namespace == namespace {
                let old: WebRouteSpec? = known.first { $0.address == route.address }?.spec
                // A certificate that was set by hand stays where the files have none.
                if route.spec.certificate == nil, let own = old?.certificate, !leaving.contains(own) {
                    route.spec.certificate = own
                }
                // An Ingress cannot say this.
                route.spec.public = old?.public
                if let old, old.app != route.spec.app {
                    try await release(route, from: old, client(namespace))
                    late.append(route)
                } else {
                    declared.append(route)
                }
            }
        }
    }

    /// The present app serves the route until its new one is ready.
    private mutating func release(_ route: KubePlan.Route, from old: WebRouteSpec, _ client: Client) async throws {
        if plan.apps.contains(where: { $0.namespace == route.namespace && $0.name == old.app }) {
            return declared.append(KubePlan.Route(namespace: route.namespace, address: route.address, spec: old))
        }
        let services: [ServiceView] = try await client.call(AppAPI.get, old.app).value.services
        guard services.allSatisfy({ $0.spec.labels[OriginLabel.kubernetes] == nil }) else { return }
        throw CLIError(
            .conflict, "`\(route.address)` already routes to app `\(old.app)`: nothing was changed",
            hint: "delete the existing route first: hivemind route rm \(route.address)"
                + ObjectKey.flag(namespace: route.namespace ?? plan.namespace))
    }

    /// The value of `ServiceSpec.routes` for the service of an app.
    /// - Parameter isPlan: leaves out the secrets of the files, which are written after the plans and before the apps.
    func routes(of app: KubePlan.App, isPlan: Bool) -> [DeclaredRoute]? {
        let coming: [String?] = plan.files.filter { isPlan && $0.namespace == app.namespace }.map(\.file.name)
        return declared.filter { $0.namespace == app.namespace && $0.spec.app == app.name }.map { route in
            var spec: WebRouteSpec = route.spec
            spec.service = nil
            if coming.contains(spec.certificate) { spec.certificate = nil }
            if coming.contains(spec.users) { spec.users = nil }
            return DeclaredRoute(address: route.address.description, spec: spec)
        }
    }
}
