// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import Findings
internal import FoundationEssentials
internal import HTTPClient
package import Model
internal import Orchestrator
internal import Replication
internal import Store
internal import WebRouting

/// Tests each step between a browser and an app, for `hivemind route check`.
package struct RouteCheck: Sendable {
    package typealias Step = WebRouteCheckView.Step
    package typealias Steps = @Sendable (_ domain: String) async throws -> [Step]

    private let delegation: Steps
    private let backend: NodeBackend
    private let routes: WebRoutes
    private let diagnoses: Diagnoses

    package init(_ backend: NodeBackend, routes: WebRoutes, diagnoses: Diagnoses, delegation: @escaping Steps) {
        self.delegation = delegation
        self.backend = backend
        self.routes = routes
        self.diagnoses = diagnoses
    }

    /// Tries what a browser would.
    package func checkWebRoute(_ address: WebAddress, namespace: String) async throws -> WebRouteCheckView {
        if try await backend.state.read({ try $0.servedUIHost() }) == address.description {
            return try await checkUI(WebRouteRow(uiHost: address.domain))
        }
        let route = try await routes.webRoute(address, namespace: namespace)
        // It comes first, so that the findings include it.
        let request: Step = await tryRequest(route)
        let apps: [ObjectKey] = Set(route.spec.goals.map(\.app)).sorted().map {
            ObjectKey(namespace: namespace, name: $0)
        }
        let object: Finding.Object = Finding.Object("route", namespace: namespace, name: address.domain)
        let findings: [Finding] = try await diagnoses.findings(
            in: FindingScope(apps: apps, visibleNamespace: namespace)
        )
        .findings.filter { $0.object.kind == "app" && $0.affects.contains(object) }
        let faults: [Finding] = findings.filter { $0.severity == .error && !$0.guess }
        var steps: [Step] = [Self.appStep(route, fault: faults.first, obstacles: routes.webObstacles.all.map(\.reason))]
        steps += try await nodeSteps(address)
        steps.append(request)
        if let loop = findings.first(where: { $0.code == ProxyRedirectLoop.code || $0.code == "redirect_loop" }) {
            steps.append(Step("redirects", passed: false, loop.message, advice: loop.advice))
        }
        steps += try await delegation(address.domain)
        steps += try await tryName(address, usesHTTPS: route.spec.https != .off)
        if route.spec.https != .off {
            let refusal: Reason? = try await backend.state.read { view -> Reason? in
                guard let row = try view.webRoute(address) else { return nil }
                return try RouteLook(view, []).certificateRefusal(of: row)
            }
            steps.append(Self.certificateStep(route, refusal: refusal))
        }
        return WebRouteCheckView(route: route, steps: steps)
    }

    /// The web UI has no app, and the daemon that answers this check serves it.
    private func checkUI(_ row: WebRouteRow) async throws -> WebRouteCheckView {
        let (route, refusal): (WebRouteView, Reason?) = try await backend.state.read { view in
            var look: RouteLook = try RouteLook(view, [])
            return (try look.view(row), look.certificateRefusal(of: row))
        }
        let steps: [Step] =
            try await nodeSteps(row.address) + delegation(row.address.domain)
            + tryName(row.address, usesHTTPS: true)
        return WebRouteCheckView(route: route, steps: steps + [Self.certificateStep(route, refusal: refusal)])
    }

    private func nodeSteps(_ address: WebAddress) async throws -> [Step] {
        var steps: [Step] = []
        // A proxy loads a new route or certificate a moment after the change.
        let index: UInt64 = backend.appliedIndex
        let answers = try await WebCall.states(backend.calls, at: index, within: .seconds(5))
        for (node, answer) in answers {
            let isOut = node.labels[WebPlan.label] == "no"
            do {
                var reasons = (try answer.get().web ?? []).filter { $0.domain == nil || $0.domain == address.domain }
                    .map(\.reason)
                if try answer.get().webIndex ?? index < index {
                    reasons.append(Reason(.waiting, "its proxy has not loaded the latest changes", hint: "check again"))
                }
                steps.append(
                    Step(
                        "node \(node.name)", passed: reasons.isEmpty,
                        isOut
                            ? "excluded from serving routes by a node label"
                            : reasons.first?.message ?? "serves the route",
                        advice: reasons.first?.advice))
            } catch {
                steps.append(Step("node \(node.name)", passed: false, "not responding: \(failureText(error))"))
            }
        }
        return steps
    }

    /// Only the request shows that the app answers, so this step does not claim it.
    /// - Parameter obstacles: of this node's proxy, which have a step of their own.
    static func appStep(_ route: WebRouteView, fault: Finding?, obstacles: [Reason]) -> Step {
        if route.spec.redirect != nil || route.spec.maintenance == true {
            return Step("app", passed: true, "is not needed: the proxy responds itself")
        }
        if let fault { return Step("app", passed: false, fault.message, advice: fault.advice) }
        if route.state != .ready, let reason = route.reason, !obstacles.contains(reason) {
            return Step("app", passed: false, reason.message, advice: reason.advice)
        }
        return Step("app", passed: true, "no fault found")
    }

    /// - Parameter refusal: by the authority. The route's own reason may be another one, as that its app sleeps.
    static func certificateStep(_ route: WebRouteView, refusal: Reason?) -> Step {
        guard let source = route.certificateSource else {
            return Step("certificate", passed: false, "being issued")
        }
        var detail: String = source
        var passed: Bool = refusal == nil
        if let end = route.certificateEndsAt {
            let hasEnded = end <= Clock.now()
            detail += hasEnded ? ", expired at \(end)" : ", valid until \(end)"
            if hasEnded { passed = false }
        }
        var hint: Hint?
        if let refusal {
            detail += ": \(refusal.message)"
            hint = "the request to the certificate authority is retried automatically"
        } else if let reason = route.certificateReason {
            detail += ": \(reason.message)"
            hint = reason.advice
        } else if source == "local" {
            hint = """
                add the CA certificate from `hivemind route acme --pem` to your browser, or use a public CA: \
                `hivemind route acme --email you@\(route.domain)`
                """
        }
        return Step("certificate", passed: passed, detail, advice: hint)
    }

    /// As a browser sends it, through the proxy of this node.
    private func tryRequest(_ route: WebRouteView) async -> Step {
        guard route.spec.maintenance != true else {
            let reopen: FixAction = FixAction(
                .routeCreate, ["\(route.address)"], namespace: route.namespace, options: [("no-maintenance", "")])
            return Step(
                "request", passed: false,
                "the route is in maintenance mode: requests get the maintenance page with status 503",
                advice: "\(reopen)")
        }
        let (port, domain) = (routes.webObstacles.ports.http, route.domain.replacing("*", with: "any"))
        var request = HTTPRequest(
            url: "http://127.0.0.1:\(port)\(route.path)", headers: ["Host": domain],
            limits: HTTPLimits(total: .seconds(10)))
        for (name, value) in route.address.match?.sample ?? [:] where name != "host" { request.headers[name] = value }
        request.followsRedirects = false
        // A kept connection would still get the proxy's previous configuration.
        request.headers["Connection"] = "close"
        // A client of its own would leave an idle thread behind for each check.
        enum Shared { static let client: HTTPClient = HTTPClient(transfersMax: 64) }
        do throws(HTTPError) {
            // The app decides the size of the body, so it is not read.
            let status = try await Shared.client.stream(request).status
            let isBad = status >= 500 || (status == 404 && route.path == "/")
            return Step(
                "request", passed: !isBad, "GET http://\(domain)\(route.path) on this node returned status \(status)",
                hint: isBad
                    ? "to find the cause, run: hivemind why app \(route.spec.app)\(ObjectKey(namespace: route.namespace, name: route.spec.app).namespaceFlag)"
                    : nil)
        } catch {
            return Step("request", passed: false, "no response on port \(port) of this node: \(error.message)")
        }
    }

    /// Whether the domain leads to a node of the cluster, as far as this node's name servers know.
    package func checkDomain(_ address: WebAddress) async throws -> DomainCheckView {
        let (nodes, book) = try await backend.state.read { (try $0.nodes(), try $0.addressBook()) }
        let found: [IPAddress] =
            address.isWildcard ? [] : await Thread.value { HostAddresses.addresses(of: address.domain) }
        return Self.compare(found, nodes, book)
    }

    /// Pure.
    static func compare(_ found: [IPAddress], _ nodes: [NodeRow], _ book: AddressBook) -> DomainCheckView {
        let serving: [NodeRow] = nodes.filter { $0.labels[WebPlan.label] != "no" }
        let outside: [[IPAddress]] = serving.map(book.publicAddresses).filter { !$0.isEmpty }
        let inside: [IPAddress] = nodes.compactMap { IPAddress($0.address) }
        let further: [IPAddress] = book.records.values.flatMap { $0.detectedPublic + $0.local.map(IPAddress.v4) }
        let all: Set<IPAddress> = Set(nodes.flatMap(book.publicAddresses) + inside + further)
        let suggested: [IPAddress] = outside.isEmpty ? Array(inside.prefix(3)) : outside.prefix(3).flatMap { $0 }
        var view = DomainCheckView(
            addresses: found.map(\.description), reachesNode: found.contains(where: all.contains),
            nodeAddresses: suggested.map(\.description))
        // A node behind NAT often has a public IPv6 address on its interface.
        let isBehindNAT: Bool =
            inside.contains { $0.v4?.isPrivate == true } && !outside.joined().contains { $0.v4 != nil }
        if outside.isEmpty || isBehindNAT { view.lacksPublicAddress = true }
        return view
    }

    private func tryName(_ address: WebAddress, usesHTTPS: Bool) async throws -> [Step] {
        guard !address.isWildcard else { return [] }
        let check: DomainCheckView = try await checkDomain(address)
        let (path, fronts): (String, WebFronts) = try await backend.state.read {
            (try WebPlan.checkPath($0), try $0.webFronts())
        }
        let visit = AddressVisit(
            domain: address.domain, path: path, usesHTTPS: usesHTTPS,
            nodePorts: check.reachesNode ? routes.webObstacles.ports : nil, hasFronts: !fronts.isEmpty)
        return nameSteps(address, check) + (await visit.steps(for: check.addresses.compactMap { IPAddress($0) }))
    }

    private func nameSteps(_ address: WebAddress, _ check: DomainCheckView) -> [Step] {
        let found: [String] = check.addresses
        let unknown: String =
            "no node knows a public IPv4 address; behind NAT, set it with `hivemind node set-public-address "
            + "\(backend.identity.name) ADDRESS`"
        guard !found.isEmpty else {
            let known: [String] = check.nodeAddresses.filter {
                check.lacksPublicAddress != true || IPAddress($0)?.isPublic == true
            }
            var hint: String = "create a DNS record that points to a node"
            hint += known.isEmpty ? "'s public address" : ": \(known.joined(separator: ", "))"
            if check.lacksPublicAddress == true { hint += "; \(unknown)" }
            return [Step("name", passed: false, "`\(address.domain)` does not resolve to an address", hint: hint)]
        }
        var detail: String = "`\(address.domain)` resolves to \(found.joined(separator: ", "))"
        guard !check.reachesNode else { return [Step("name", passed: true, detail)] }
        if check.lacksPublicAddress == true, found.contains(where: { IPAddress($0)?.isPublic == true }) {
            return [Step("name", passed: true, detail, hint: unknown)]
        }
        detail += ", which is not a node address: a load balancer or router must forward the requests"
        let nodes: String = check.nodeAddresses.joined(separator: ", ")
        return [Step("name", passed: true, detail, hint: "otherwise, point it to a node: \(nodes)")]
    }
}
