// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import Findings
internal import FoundationEssentials
internal import HTTPAPI
internal import HTTPClient
package import Model
internal import Orchestrator
internal import Replication
internal import Store
internal import WebRouting

/// Web routes and their certificates.
extension NodeBackend {
    package func webRoutes(namespace: String?) async throws -> ItemList<WebRouteView> {
        try await webRoutes { try $0.webRoutes(namespace: namespace) }
    }

    /// Also those that the app shares with others.
    package func webRoutes(leadingTo app: ObjectKey) async throws -> [WebRouteView] {
        try await webRoutes { view in
            try view.webRoutes(namespace: app.namespace).filter { $0.spec.goals.contains { $0.app == app.name } }
        }.items
    }

    /// - Parameter checksPorts: asks the nodes whether the tasks listen on the routes' ports.
    func webRoutes(checksPorts: Bool = true, _ rows: @escaping @Sendable (StateView) throws -> [WebRouteRow])
        async throws -> ItemList<WebRouteView>
    {
        let obstacles = webObstacles.all
        let closed: [ServicePort: String] = checksPorts ? try await closedPorts(of: rows) : [:]
        return try await list { view in
            var look = try RouteLook(view, obstacles)
            look.closedPorts = closed
            return try rows(view).map { try look.view($0) }
        }
    }

    package func webRoute(_ address: WebAddress, namespace: String, checksPorts: Bool = true) async throws
        -> WebRouteView
    {
        let route: WebRouteView? = try await webRoutes(checksPorts: checksPorts) { view in
            guard let row = try view.webRoute(address), row.namespace == namespace else { return [] }
            return [row]
        }.items.first
        guard var route else {
            throw Problem(.notFound, "no route `\(address)`", hint: "run `hivemind route ls` to list the routes")
        }
        let others: [DeclaredRoute] = try await state.read { view in
            try view.webRoutes(namespace: namespace).filter { $0.address.domain == address.domain }
                .map { DeclaredRoute(address: $0.address.description, spec: $0.spec) }
        }
        let warnings: [String] = RouteWarnings.all(
            of: [DeclaredRoute(address: address.description, spec: route.spec)], among: others)
        route.warnings = warnings.isEmpty ? nil : warnings
        return route
    }

    /// Returns once this node serves it, or cannot.
    package func putWebRoute(
        _ address: WebAddress, namespace: String, _ spec: WebRouteSpec
    ) async throws -> Written<WebRouteView> {
        var spec = spec
        if spec.redirect == nil {
            spec.port = try await port(of: spec, in: namespace)
            for index in (spec.shares ?? []).indices {
                guard let share = spec.shares?[index] else { continue }
                let alone = WebRouteSpec(app: share.app, service: share.service, port: share.port)
                spec.shares?[index].port = try await port(of: alone, in: namespace)
            }
        }
        try await refuseUnfit(spec, for: address.domain, in: namespace)
        let change = PutWebRoute(address: address, namespace: namespace, spec: spec)
        let owner: ObjectKey? = try await declaringApp(of: address, in: namespace)
        let (index, effect) = try await write(.putWebRoute(change))
        if effect != .unchanged { Self.warnOfDeclaration(address, by: owner) }
        let end = ContinuousClock.now + .seconds(5)
        while webObstacles.index < index, ContinuousClock.now < end { try await Task.sleep(for: .milliseconds(20)) }
        // A route may be added before its app listens.
        let route: WebRouteView = try await webRoute(address, namespace: namespace, checksPorts: false)
        return Written(value: route, created: effect == .created, index: index)
    }

    private func declaringApp(of address: WebAddress, in namespace: String) async throws -> ObjectKey? {
        try await state.read { try $0.routeOwners(address).first { $0.namespace == namespace } }
    }

    /// The change is allowed, because released scripts turn on maintenance mode or shift weights this way.
    private static func warnOfDeclaration(_ address: WebAddress, by app: ObjectKey?) {
        guard let app else { return }
        RequestContext.current?.warn(
            "route `\(address)` is part of the release of app `\(app.name)`: if a Compose file or a chart declares "
                + "it, change it there too, or the next deploy of that file undoes this change")
    }

    /// Secrets that the proxy could do nothing with.
    /// - Parameter files: those that a deploy writes before the route.
    func refuseUnfit(
        _ spec: WebRouteSpec, for domain: String, in namespace: String, files: [AppFile] = []
    ) async throws {
        let certificates = WebCertificates(seal: seal)
        func text(_ name: String) async throws -> String {
            if let data = files.first(where: { $0.key == FileKey(.secret, name) })?.data {
                return String(decoding: data.bytes, as: UTF8.self)
            }
            let view = try await secret(ObjectKey(namespace: namespace, name: name))
            let key = ObjectKey(namespace: namespace, name: name)
            return String(decoding: try await certificates.open(.secret(key, view.version)).bytes, as: UTF8.self)
        }
        if let name = spec.certificate {
            let content = try await text(name)
            do throws(KeyPair.Fault) {
                if let fault = try KeyPair(content, for: domain).fault(at: Date(Clock.now())) { throw fault }
            } catch {
                throw Problem(.invalidSpec, "the certificate in secret `\(name)` \(error.message)", hint: error.hint)
                    .at("certificate")
            }
        }
        if let name = spec.users {
            let file = PasswordFile(SecretBytes(Array(try await text(name).utf8)))
            if let fault = file.fault {
                throw Problem(.invalidSpec, "in secret `\(name)`, \(fault.message)", hint: fault.hint).at("users")
            }
            guard !file.users.isEmpty else {
                throw Problem(.invalidSpec, "secret `\(name)` has no users", hint: "write one NAME:HASH per line").at(
                    "users")
            }
        }
    }

    /// The one that is named. Nil where the service publishes one, which the route then follows; else what its image says.
    func port(of spec: WebRouteSpec, in namespace: String) async throws -> UInt16? {
        let key = ObjectKey(namespace: namespace, name: spec.app)
        let services = try await state.read { try $0.services(of: key) }
        try refuseSecluded(spec, services)
        if let port = spec.port { return port }
        guard !services.isEmpty else { throw Self.unknownApp(key).at("app") }
        return try await port(of: spec, key, services)
    }

    func refuseSecluded(_ spec: WebRouteSpec, _ services: [ServiceRow]) throws(Problem) {
        guard let service = WebPlan.service(named: spec.service, of: spec.app, services),
            let reason = WebPlan.seclusion(of: service)
        else { return }
        throw Problem(.conflict, reason.message, hint: reason.hint)
    }

    /// - Parameter built: before a deploy, images that are made first: what they say is not known yet. Nil for an app that is there.
    func port(
        of spec: WebRouteSpec, _ key: ObjectKey, _ services: [ServiceRow], built: Set<String>? = nil
    ) async throws -> UInt16? {
        guard let service = WebPlan.service(named: spec.service, of: spec.app, services) else {
            throw Problem(
                .badRequest,
                spec.service.map { "app `\(key)` has no service `\($0)`" } ?? "app `\(key)` has more than one service",
                hint: "specify a service with --service: \(services.map(\.name).joined(separator: ", "))"
            ).at("service")
        }
        if WebPlan.port(of: spec, service) != nil || built?.contains(service.spec.image) == true { return nil }
        let image = try? await effects.runtime.resolve(image: service.spec.storedImage)
        // That it cannot be had is said of the image.
        if image == nil, built != nil { return nil }
        let declared = image?.ports ?? []
        if let port = declared.count == 1 ? declared.first : [80, 8080].first(where: declared.contains) { return port }
        throw Problem(
            .badRequest, "cannot determine the port that service `\(service.name)` of app `\(key)` listens on",
            hint: "specify the port, for example --port 8080"
        ).at("port")
    }

    package func webFronts() async throws -> WebFronts { try await state.read { try $0.webFronts() } }

    /// - Parameter fronts: nil: nobody is believed any more.
    package func setWebFronts(_ fronts: WebFronts?) async throws -> UInt64 {
        try await write(.setWebFronts(SetWebFronts(fronts: fronts))).index
    }

    package func removeWebRoute(_ address: WebAddress, namespace: String) async throws -> UInt64 {
        let owner: ObjectKey? = try await declaringApp(of: address, in: namespace)
        let index: UInt64 = try await write(.removeWebRoute(WebRouteChange(address: address, namespace: namespace)))
            .index
        Self.warnOfDeclaration(address, by: owner)
        return index
    }

    package func webAuthority() async throws -> WebAuthorityView {
        try await state.read { view in
            WebAuthorityView(
                acme: try view.acme(),
                localAuthority: try view.webCertificates().first { $0.source == .authority }?.open)
        }
    }

    /// - Parameter settings: nil: nobody is asked for certificates any more.
    package func setACME(_ settings: ACMESettings?) async throws -> UInt64 {
        // Only a new name is checked: the secret may be deleted once the account exists.
        if let name = settings?.eabSecret, try await state.read({ try $0.acme()?.eabSecret }) != name {
            _ = try await secret(ObjectKey(name: name))
        }
        return try await write(.setACME(SetACME(settings: settings))).index
    }

    // MARK: - Trying

    /// Tries what a browser would.
    package func checkWebRoute(_ address: WebAddress, namespace: String) async throws -> WebRouteCheckView {
        let route = try await webRoute(address, namespace: namespace)
        typealias Step = WebRouteCheckView.Step
        // It comes first, so that the findings include it.
        let request: Step = await tryRequest(route)
        let apps: [ObjectKey] = Set(route.spec.goals.map(\.app)).sorted().map {
            ObjectKey(namespace: namespace, name: $0)
        }
        let object: Finding.Object = Finding.Object("route", namespace: namespace, name: address.domain)
        let faults: [Finding] = try await findings(in: FindingScope(apps: apps, visibleNamespace: namespace)).findings
            .filter { $0.object.kind == "app" && $0.severity == .error && $0.affects.contains(object) && !$0.guess }
        var steps: [Step] = [Self.appStep(route, fault: faults.first, obstacles: webObstacles.all.map(\.reason))]
        for (node, answer) in try await calls.askAll(WebCall.webState, deadline: .seconds(3)) {
            let isOut = node.labels[WebPlan.label] == "no"
            do {
                let reasons = (try answer.get().web ?? []).filter { $0.domain == nil || $0.domain == address.domain }
                    .map(\.reason)
                steps.append(
                    Step(
                        "node \(node.name)", passed: reasons.isEmpty,
                        isOut
                            ? "excluded from serving routes by a node label"
                            : reasons.first?.message ?? "serves the route",
                        hint: reasons.first?.hint))
            } catch {
                steps.append(Step("node \(node.name)", passed: false, "not responding: \(failureText(error))"))
            }
        }
        steps.append(request)
        steps += try await tryName(address)
        if route.spec.https != .off {
            let refusal: Reason? = try await state.read { view -> Reason? in
                guard let row = try view.webRoute(address) else { return nil }
                return try RouteLook(view, []).certificateRefusal(of: row)
            }
            steps.append(Self.certificateStep(route, refusal: refusal))
        }
        return WebRouteCheckView(route: route, steps: steps)
    }

    /// Only the request shows that the app answers, so this step does not claim it.
    /// - Parameter obstacles: of this node's proxy, which have a step of their own.
    static func appStep(_ route: WebRouteView, fault: Finding?, obstacles: [Reason]) -> WebRouteCheckView.Step {
        typealias Step = WebRouteCheckView.Step
        if route.spec.redirect != nil || route.spec.maintenance == true {
            return Step("app", passed: true, "is not needed: the proxy responds itself")
        }
        if let fault { return Step("app", passed: false, fault.message, hint: fault.advice) }
        if route.state != .ready, let reason = route.reason, !obstacles.contains(reason) {
            return Step("app", passed: false, reason.message, hint: reason.hint)
        }
        return Step("app", passed: true, "no fault found")
    }

    /// - Parameter refusal: by the authority. The route's own reason may be another one, as that its app sleeps.
    static func certificateStep(_ route: WebRouteView, refusal: Reason?) -> WebRouteCheckView.Step {
        guard let source = route.certificateSource else {
            return WebRouteCheckView.Step("certificate", passed: false, "being issued")
        }
        var detail: String = source
        var passed: Bool = refusal == nil
        if let end = route.certificateEndsAt {
            let hasEnded = end <= Clock.now()
            detail += hasEnded ? ", expired at \(end)" : ", valid until \(end)"
            if hasEnded { passed = false }
        }
        var hint: String?
        if let refusal {
            detail += ": \(refusal.message)"
            hint = "the request to the certificate authority is retried automatically"
        } else if let reason = route.certificateReason {
            detail += ": \(reason.message)"
            hint = reason.hint
        } else if source == "local" {
            hint =
                "add the CA certificate from `hivemind route acme` to your browser, or use a public CA: "
                + "`hivemind route acme --email you@\(route.domain)`"
        }
        return WebRouteCheckView.Step("certificate", passed: passed, detail, hint: hint)
    }

    /// As a browser sends it, through the proxy of this node.
    private func tryRequest(_ route: WebRouteView) async -> WebRouteCheckView.Step {
        guard route.spec.maintenance != true else {
            return WebRouteCheckView.Step(
                "request", passed: false,
                "the route is in maintenance mode: requests get the maintenance page with status 503",
                hint: "hivemind route create \(route.address) --no-maintenance")
        }
        let (port, domain) = (webObstacles.ports.http, route.domain.replacing("*", with: "any"))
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
            return WebRouteCheckView.Step(
                "request", passed: !isBad, "GET http://\(domain)\(route.path) on this node returned status \(status)",
                hint: isBad
                    ? "to find the cause, run: hivemind why app \(route.spec.app)\(ObjectKey(namespace: route.namespace, name: route.spec.app).namespaceFlag)"
                    : nil)
        } catch {
            return WebRouteCheckView.Step(
                "request", passed: false, "no response on port \(port) of this node: \(error.message)")
        }
    }

    /// Whether the domain leads to a node of the cluster, as far as this node's name servers know.
    package func checkDomain(_ address: WebAddress) async throws -> DomainCheckView {
        let nodes: [String] = try await state.read { try $0.nodes() }.map { "\($0.address)" }
        let found: [String] =
            address.isWildcard ? [] : await Thread.value { HostAddresses.addresses(of: address.domain).map { "\($0)" } }
        return DomainCheckView(
            addresses: found, reachesNode: found.contains(where: nodes.contains), nodeAddresses: Array(nodes.prefix(3)))
    }

    private func tryName(_ address: WebAddress) async throws -> [WebRouteCheckView.Step] {
        guard !address.isWildcard else { return [] }
        let check: DomainCheckView = try await checkDomain(address)
        let found: [String] = check.addresses
        guard !found.isEmpty else {
            return [
                WebRouteCheckView.Step(
                    "name", passed: false, "`\(address.domain)` does not resolve to an address",
                    hint: "create a DNS record that points to a node: \(check.nodeAddresses.joined(separator: ", "))"
                )
            ]
        }
        return [
            WebRouteCheckView.Step(
                "name", passed: true,
                "`\(address.domain)` resolves to \(found.joined(separator: ", "))"
                    + (!check.reachesNode
                        ? ", which is not a node address: a load balancer or router must forward the requests" : ""))
        ]
    }
}

/// How one of those is that get requests of a route.
private struct GoalLook {
    var port: UInt16?
    var state = WebRouteView.State.ready
    var reason: Reason?

    /// While one answers, the route does: it gets what was the others'.
    static func together(_ looks: [GoalLook]) -> (WebRouteView.State, Reason?) {
        guard let first = looks.first else { return (.ready, nil) }
        guard looks.contains(where: { $0.state == .ready }), let bad = looks.first(where: { $0.state != .ready }) else {
            return (first.state, first.reason)
        }
        return (
            .ready,
            bad.reason.map {
                Reason(
                    .networkFailed, "\($0.message); its share of the requests is sent to the other apps", hint: $0.hint)
            }
        )
    }
}

/// How routes are, read together: many belong to one app.
private struct RouteLook {
    private struct Served {
        var services: [ServiceRow]
        var answering: Set<String>
        var asleep: [String: SleepingService]
    }

    private let view: StateView
    private let obstacles: [WebObstacle]
    private let certificates: [String: WebCertificateRow]
    private let acme: ACMESettings?
    private let exportsTraces: Bool
    /// A task that cannot be rescheduled keeps the last status that its node reported.
    private let downNodes: Set<NodeID>
    private var apps: [ObjectKey: Served] = [:]
    var closedPorts: [ServicePort: String] = [:]

    init(_ view: StateView, _ obstacles: [WebObstacle]) throws {
        self.view = view
        self.obstacles = obstacles
        certificates = Dictionary(try view.webCertificates().map { ($0.name, $0) }, uniquingKeysWith: { $1 })
        acme = try view.acme()
        exportsTraces = try WebPlan.exportsTraces(view)
        downNodes = Set(try view.nodes().filter { $0.liveness == .down }.map(\.id))
    }

    private mutating func served(_ app: ObjectKey) throws -> Served {
        if let known = apps[app] { return known }
        let ready = try view.tasks(app: app).filter {
            $0.goal == .run && $0.status.ready && !$0.isQuiet && !downNodes.contains($0.node)
        }
        let served = Served(
            services: try view.services(of: app), answering: Set(ready.map(\.service)),
            asleep: Dictionary(
                try SleepingService.all(view, of: app).map { ($0.service, $0) }, uniquingKeysWith: { $1 }))
        apps[app] = served
        return served
    }

    mutating func view(_ row: WebRouteRow) throws -> WebRouteView {
        var spec = row.spec, looks: [GoalLook] = []
        let domain = row.address.domain
        for (place, goal) in row.spec.goals.enumerated() {
            let look = try look(at: goal, of: row)
            if place == 0 { spec.port = look.port } else { spec.shares?[place - 1].port = look.port }
            if goal.weight > 0 { looks.append(look) }
        }
        var (state, reason) = GoalLook.together(looks)
        if let obstacle = obstacles.first(where: { $0.domain == nil || $0.domain == domain }) {
            (state, reason) = (.failing, obstacle.reason)
        }
        let shown = certificate(of: row)
        if reason == nil { reason = certificateRefusal(of: row) }
        let isGiven = spec.https != .off && spec.certificate != nil
        var answer = WebRouteView(
            address: row.address, namespace: row.namespace, spec: spec,
            url: spec.url(of: row.address), state: state, reason: reason,
            certificateSource: isGiven ? "given" : shown?.source.rawValue, certificateEndsAt: shown?.endsAt,
            createdAt: row.createdAt, version: row.version)
        if try view.routeOwners(row.address).contains(row.app) { answer.declared = true }
        if let acme, spec.https != .off, !isGiven, shown?.source != .acme {
            answer.certificateReason = CertificatePlan.refusal(of: domain, by: acme)
        }
        if spec.effectiveSampleRate(hasTraceTarget: exportsTraces) != nil {
            answer.traceState = exportsTraces ? .exporting : .propagating
        }
        return answer
    }

    /// Nil unless the authority has refused the route's certificate.
    func certificateRefusal(of row: WebRouteRow) -> Reason? {
        let shown: WebCertificateRow? = certificate(of: row)
        guard let fault = refusal(of: shown) else { return nil }
        let what: String =
            shown?.source == .acme
            ? "cannot renew the certificate"
            : "no publicly trusted certificate has been issued yet"
        return Reason(
            .waiting, "\(what): \(fault)",
            hint: "the request is retried automatically; run `hivemind route check \(row.address)` to find the "
                + "cause")
    }

    private mutating func look(at goal: WebShare, of row: WebRouteRow) throws -> GoalLook {
        let app = ObjectKey(namespace: row.namespace, name: goal.app), served = try served(app)
        guard let service = WebPlan.service(named: goal.service, of: goal.app, served.services) else {
            let reason = Reason(
                .waiting, "app `\(app)` has no service that matches this route",
                hint: "specify a service: hivemind route create \(row.address) --app \(app.name) --service NAME")
            return GoalLook(port: goal.port, state: .failing, reason: reason)
        }
        var look = GoalLook(port: WebPlan.port(goal.port, service))
        // What the proxy answers by itself needs nobody.
        let isAsked = row.spec.redirect == nil && row.spec.maintenance != true
        if let seclusion = WebPlan.seclusion(of: service), isAsked {
            (look.state, look.reason) = (.failing, seclusion)
        } else if let sleeper = served.asleep[service.name] {
            look.reason = sleeper.reason
        } else if !served.answering.contains(service.name), isAsked {
            look.state = .waiting
            look.reason = Reason(
                .waiting, "no replica of service `\(service.name)` is ready yet",
                hint: "run `hivemind why app \(app.name)` to see the cause")
        } else if isAsked, let fault = closedPorts[ServicePort(app: app, service: service.name, port: look.port ?? 80)]
        {
            look.state = .failing
            look.reason = Reason(
                .networkFailed, "requests cannot reach port \(look.port ?? 80) of service `\(service.name)`: \(fault)",
                hint: "run `hivemind why app \(app.name)\(app.namespaceFlag)` to see the fix")
        }
        return look
    }

    private func certificate(of row: WebRouteRow) -> WebCertificateRow? {
        if row.spec.https == .off { return nil }
        guard let secret = row.spec.certificate else { return certificates[row.address.domain] }
        return certificates[GivenCertificate.name(of: ObjectKey(namespace: row.namespace, name: secret))]
    }

    /// Why there is no better one. What is wrong with a given one, each node says that serves it.
    private func refusal(of certificate: WebCertificateRow?) -> String? {
        guard let certificate, certificate.source != .given else { return nil }
        if let fault = certificate.fault { return fault }
        // While the account is refused, no domain is asked for.
        guard certificate.source == .local, let acme else { return nil }
        let isAsked = CertificatePlan.refusal(of: certificate.name, by: acme) == nil
        return isAsked ? certificates[WebCertificateRow.Source.account.rawValue]?.fault : nil
    }
}
