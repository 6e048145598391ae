// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import CommandSupport
package import Console
package import Model
package import Projects

/// Domains that a deploy names for its app, by flags or in a Compose file.
package struct DeployedRoutes: Sendable {
    package let routes: [ProjectRoute]
    package let app: String
    /// A route that is there becomes what is said here; else it stays as it is.
    let isDeclared: Bool

    /// - Throws: `CLIError` of wrong use, before anything is deployed.
    package init(_ domains: [String], app: String) throws {
        routes = try domains.map { text in
            do throws(Problem) {
                return ProjectRoute(address: try WebAddress(text), spec: WebRouteSpec(app: app))
            } catch {
                throw CLIError.usage(
                    "invalid --domain: \(error.detail)", hint: error.hint ?? "use a domain such as shop.example.com")
            }
        }
        self.app = app
        isDeclared = false
    }

    package init(_ plan: ProjectPlan) {
        routes = plan.routes
        app = plan.app
        isDeclared = true
    }

    /// For the id of a plan, which holds as long as they are the same.
    package func given() throws -> [String: String] {
        var given: [String: String] = [:]
        for route in routes {
            given["route/\(route.address)"] = String(decoding: try JSON.encode(route.spec), as: UTF8.self)
        }
        return given
    }

    /// Before anything is deployed.
    /// - Throws: `CLIError` of conflict for a domain that leads to another app, or belongs to another namespace.
    package func check(_ client: Client) async throws {
        guard !routes.isEmpty else { return }
        // Of all namespaces; a token that is bound to one is shown only that.
        let everywhere: Client = Client(transport: client.transport, namespace: nil).silent
        let there = try await everywhere.call(RouteAPI.list)
        var namespace: String? = client.namespace
        for route in routes {
            let near: [WebRouteView] = Self.claims(on: route.address, among: there.value.items)
            if near.isEmpty { continue }
            if namespace == nil { namespace = try await Self.usualNamespace(client) }
            if let other = near.first(where: { $0.namespace != namespace }) {
                let more: String = other.domain == route.address.domain ? "" : ", which has `\(other.domain)`"
                throw CLIError(
                    .conflict,
                    "domain `\(route.address.domain)` belongs to namespace `\(other.namespace)`\(more): nothing was changed",
                    hint: "delete its routes in that namespace first: hivemind route ls --namespace "
                        + "\(other.namespace)")
            }
            if let known = near.first(where: { $0.address == route.address }), known.spec.app != app {
                throw Self.conflict(route.address, known.spec.app)
            }
        }
    }

    /// Routes that say whose a domain is, as the daemon has it: its own, else those that it shares a wildcard with.
    private static func claims(on address: WebAddress, among known: [WebRouteView]) -> [WebRouteView] {
        let same: [WebRouteView] = known.filter { $0.domain == address.domain }
        if !same.isEmpty { return same }
        let wildcard: String = address.wildcard
        return known.filter { (other: WebRouteView) -> Bool in
            address.isWildcard ? other.address.wildcard == wildcard : other.domain == wildcard
        }
    }

    /// Where the daemon puts what names no namespace: a token may be bound to one.
    private static func usualNamespace(_ client: Client) async throws -> String {
        let identity = try await client.call(TokenAPI.whoAmI)
        return identity.value.namespace ?? ObjectKey.defaultNamespace
    }

    /// Asks the daemon about routes that name no port, and whose services publish none: it knows what images say.
    /// - Throws: `CLIError` before anything is deployed.
    package func checkPorts(_ client: Client, of services: [ServiceSpec], _ request: () async throws -> PutAppRequest)
        async throws
    {
        let open = try await due(client).map(\.route).filter { route in
            guard route.spec.port == nil, route.spec.redirect == nil else { return false }
            let mine = services.filter { [nil, $0.name].contains(route.spec.service) }
            return !mine.contains { $0.ports.contains { $0.protocol == .tcp } }
        }
        guard let first = open.first else { return }
        do { _ = try await DeployPlan(app: app, request: try await request()).ask(client) } catch let error as CLIError
            where error.code == Problem.Code.badRequest.rawValue
        {
            throw CLIError(
                .usage, "nothing was deployed: \(error.message)",
                hint: isDeclared
                    ? "set the port in the Compose file: {domain: \(first.address), port: 8080}"
                    : "deploy without --domain, then run: hivemind route add \(first.address) --app \(app) --port "
                        + "8080")
        } catch is CLIError {
            // What else is in the way, the deploy says itself.
        }
    }

    /// Those that would be made or changed, with what is there now.
    package func due(_ client: Client) async throws -> [(route: ProjectRoute, known: WebRouteView?)] {
        try await pairs(client).filter { route, known in
            guard let known else { return true }
            return isDeclared && !Self.isSame(known.spec, route.spec)
        }
    }

    private func pairs(_ client: Client) async throws -> [(route: ProjectRoute, known: WebRouteView?)] {
        guard !routes.isEmpty else { return [] }
        let there = try await client.call(RouteAPI.list)
        return routes.map { route in (route, there.value.items.first { $0.address == route.address }) }
    }

    /// The daemon fills in a port that was left open.
    private static func isSame(_ known: WebRouteSpec, _ wanted: WebRouteSpec) -> Bool {
        var known = known
        if wanted.port == nil { known.port = nil }
        if let shares = wanted.shares, shares.count == known.shares?.count {
            for (index, share) in shares.enumerated() where share.port == nil { known.shares?[index].port = nil }
        }
        return known == wanted
    }

    package static func conflict(_ address: WebAddress, _ other: String) -> CLIError {
        CLIError(
            .conflict, "`\(address)` already routes to app `\(other)`: nothing was changed",
            hint: "delete the existing route first: hivemind route rm \(address)")
    }

    /// Makes those that are missing, or are not as the file says.
    /// - Returns: whether a route was created or changed.
    @discardableResult
    package func ensure(_ client: Client, _ output: Output) async throws -> Bool {
        let changed: [ProjectRoute] = try await due(client).map { $0.route }
        for route in changed {
            let answer: Answer<WebRouteView>
            do {
                answer = try await client.call(RouteAPI.put, route.address, body: route.spec)
            } catch let error as CLIError {
                throw CLIError(
                    .general,
                    "app `\(app)` is running, but route `\(route.address)` could not be added: "
                        + "\(error.message)",
                    hint: "hivemind route add \(route.address) --app \(app) --port PORT")
            }
            output.note("\(answer.value.url) routes to \(RouteText.goal(answer.value))")
        }
        if !changed.isEmpty {
            let there = try await client.call(RouteAPI.list)
            for warning in RouteWarnings.all(of: changed, among: there.value.items) {
                output.note("warning: \(warning)")
            }
        }
        if isDeclared, !routes.isEmpty { try await nameOthers(client, output) }
        return !changed.isEmpty
    }

    /// One that was taken out of the file may also have been made by hand: it stays until somebody says so.
    private func nameOthers(_ client: Client, _ output: Output) async throws {
        let there = try await client.call(RouteAPI.list)
        let mine = Set(routes.map(\.address))
        guard let namespace = there.value.items.first(where: { mine.contains($0.address) })?.namespace else { return }
        let others = there.value.items.filter {
            $0.spec.app == app && $0.namespace == namespace && !mine.contains($0.address)
        }
        for other in others.prefix(10) {
            output.note(
                "note: `\(other.address)` also routes to app `\(app)`; to delete that route: hivemind route rm "
                    + "\(other.address)")
        }
    }
}
