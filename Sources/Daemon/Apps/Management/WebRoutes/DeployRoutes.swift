// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import Orchestrator
internal import Replication
internal import Store

/// Checks the routes that a deploy declares, as `route create` does where the state machine cannot.
struct DeployRoutes: Sendable {
    let backend: NodeBackend
    private let validation: RouteValidation

    init(_ backend: NodeBackend) {
        self.backend = backend
        validation = RouteValidation(backend: backend)
    }

    /// Completes the routes that name only a host. The hosts of Kubernetes manifests are exact.
    func completingHosts(of given: AppSpec) async throws -> AppSpec {
        let names: ShortNames = try await ShortNames(
            for: given.routes.map(\.webAddress), in: given.key.namespace, backend)
        var spec: AppSpec = given
        for (index, service) in given.services.enumerated() where service.labels["hivemind.import"] == nil {
            for (place, route) in (service.routes ?? []).enumerated() {
                let address: WebAddress = route.webAddress.inEnvironment(service.labels[ServiceSpec.environmentLabel])
                spec.services[index].routes?[place].address = names.completed(address).description
            }
        }
        // A short and a full name can be the same address.
        return spec == given ? given : try Validation.app(spec)
    }

    /// Checks the routes of a plan or a deploy with the permissions of the running request.
    /// - Parameter unbuilt: images that do not exist yet, so that their ports are unknown.
    /// - Returns: the spec in which each route has its port.
    func prepareRoutes(of given: AppSpec, _ request: PutAppRequest, unbuilt: Set<String>) async throws -> AppSpec {
        // A node that is behind would reject an address that was just freed through another node.
        if !given.routes.isEmpty || request.domains?.isEmpty == false { try await backend.catchUp() }
        var result: AppSpec = try await adding(request.domains ?? [], to: given)
        let target: RouteTarget = RouteTarget(app: result, files: request.files ?? [], unbuilt: unbuilt)
        for (index, service) in result.services.enumerated() {
            for (place, route) in (service.routes ?? []).enumerated() {
                var spec: WebRouteSpec = route.spec
                spec.service = service.name
                result.services[index].routes?[place].spec = try await check(spec, at: route.webAddress, target)
            }
        }
        return result
    }

    /// Checks the routes that a rollback restores.
    func checkRoutes(restoring spec: AppSpec) async throws {
        let target: RouteTarget = RouteTarget(app: spec, files: [], unbuilt: [], isRestored: true)
        for route in spec.routes { _ = try await check(route.spec, at: route.webAddress, target) }
    }

    private struct RouteTarget: Sendable {
        var app: AppSpec
        var files: [AppFile]
        var unbuilt: Set<String>
        /// The ports were chosen when the release was deployed.
        var isRestored: Bool = false
    }

    /// Adds the routes of `--domain` to the main service.
    private func adding(_ domains: [String], to given: AppSpec) async throws -> AppSpec {
        guard !domains.isEmpty else { return given }
        let key: ObjectKey = given.key
        let written: [WebAddress] = try domains.map { try WebAddress($0).inEnvironment(given.services.environment) }
        let names: ShortNames = try await ShortNames(for: written, in: key.namespace, backend)
        let addresses: [WebAddress] = Set(written.map(names.completed)).sorted()
        let (present, manual): ([ServiceSpec], [WebAddress]) = try await backend.state.read { view in
            let owned: [WebAddress] = try view.ownedRoutes(of: key)
            return (
                try view.services(of: key).filter { !$0.removed }.map(\.spec),
                try addresses.filter { try view.webRoute($0)?.app == key && !owned.contains($0) }
            )
        }
        guard let main = WebPlan.service(named: nil, of: key.name, Self.rows(of: given)),
            let index = given.services.firstIndex(where: { $0.name == main.name })
        else {
            throw Problem(
                .badRequest, "app `\(key)` has more than one service, so the target of the domain is unclear",
                hint: "declare the route in the `routes` of one service")
        }
        let kept: AppSpec = given.keepingRoutes(of: present)
        let known: Set<WebAddress> = Set(manual + kept.routes.map(\.webAddress))
        let added: [DeclaredRoute] = addresses.filter { !known.contains($0) }.map {
            DeclaredRoute(address: $0.description, spec: WebRouteSpec(app: key.name))
        }
        var spec: AppSpec = given
        if !added.isEmpty { spec.services[index].routes = (kept.services[index].routes ?? []) + added }
        return spec
    }

    private static func rows(of app: AppSpec) -> [ServiceRow] {
        app.services.map { ServiceRow(app: app.key, name: $0.name, replicas: $0.replicas, generation: 0, spec: $0) }
    }

    /// - Returns: the route with its ports.
    private func check(_ given: WebRouteSpec, at address: WebAddress, _ target: RouteTarget) async throws
        -> WebRouteSpec
    {
        let key: ObjectKey = target.app.key
        let (known, refusal): (WebRouteSpec?, Problem?) = try await backend.state.read {
            (try $0.webRoute(address)?.spec, try $0.refusal(ofRouting: address, to: key))
        }
        if let refusal { throw refusal }
        var spec: WebRouteSpec = given
        if spec.redirect == nil, !target.isRestored {
            for (place, goal) in given.goals.enumerated() {
                let last: UInt16? = known?.goals.first { $0.app == goal.app && $0.service == goal.service }?.port
                let port: UInt16? = try await port(of: goal, at: address, target, last: last)
                if place == 0 { spec.port = port } else { spec.shares?[place - 1].port = port }
            }
        }
        // A caller without access to secrets can still update an app whose routes stay as they are.
        let hasNewSecret: Bool = target.files.contains { $0.kind == .secret && spec.secretNames.contains($0.name) }
        guard spec != known || hasNewSecret else { return spec }
        if let caller = try RequestContext.required()?.caller {
            try Authorization.judge(caller, .write, .route, namespace: key.namespace)
            if !spec.secretNames.isEmpty {
                try Authorization.judge(caller, .read, .secret, namespace: key.namespace)
            }
        }
        try await validation.refuseUnfit(spec, for: address.domain, in: key.namespace, files: target.files)
        return spec
    }

    /// - Parameter last: the port that the route has now, for an image that cannot be read.
    private func port(of goal: WebShare, at address: WebAddress, _ target: RouteTarget, last: UInt16?) async throws
        -> UInt16?
    {
        let alone: WebRouteSpec = WebRouteSpec(app: goal.app, service: goal.service, port: goal.port)
        let key: ObjectKey = target.app.key
        guard goal.app == key.name else { return try await validation.port(of: alone, in: key.namespace) }
        let services: [ServiceRow] = Self.rows(of: target.app)
        try validation.refuseSecluded(alone, services)
        if let port = goal.port { return port }
        if let service = WebPlan.service(named: goal.service, of: goal.app, services),
            WebPlan.port(nil, service) != nil
        {
            return nil
        }
        do { return try await validation.port(of: alone, key, services, built: target.unbuilt) ?? last } catch let
            problem
            as Problem
        {
            let create: FixAction = FixAction(
                .routeCreate, ["\(address)"], namespace: key.namespace, options: [("app", key.name), ("port", "8080")],
                needsInput: true)
            throw Problem(
                problem.code, "nothing was deployed: \(problem.detail)",
                advice: """
                    set the port in the Compose file: {domain: \(address), port: 8080}; or deploy without --domain, \
                    then run: \(create)
                    """
            ).at(problem.fields ?? [])
        }
    }
}
