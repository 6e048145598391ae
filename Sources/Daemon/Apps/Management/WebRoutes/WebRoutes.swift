// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import HTTPAPI
package import Model
internal import Orchestrator
internal import Replication
internal import Store
internal import Synchronization
package import WebRouting

/// Web routes and their certificates.
package final class WebRoutes: Sendable {
    let backend: NodeBackend
    let webObstacles: WebObstacles
    /// The ports on which tasks were seen to listen.
    let openPorts: Mutex<Set<TaskPort>> = Mutex([])

    package init(_ backend: NodeBackend, obstacles: WebObstacles) {
        self.backend = backend
        webObstacles = obstacles
    }

    package func webRoutes(namespace: String?) async throws -> ItemList<WebRouteView> {
        try await webRoutes { try $0.webRoutes(namespace: namespace) }
    }

    /// The address that a request names. A host with a final dot is exact, as in DNS.
    package func address(_ text: String, in namespace: String) async throws -> WebAddress {
        let address: WebAddress = try WebAddress(text)
        if text.prefix(while: { $0 != "/" && $0 != "#" }).hasSuffix(".") { return address }
        return try await ShortNames(for: [address], in: namespace, backend).completed(address)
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
        return try await backend.list { view in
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
        let others: [DeclaredRoute] = try await backend.state.read { view in
            try view.webRoutes(namespace: namespace).filter {
                $0.address.domain == address.domain || $0.spec.redirect != nil
            }
            .map { DeclaredRoute(address: $0.address.description, spec: $0.spec) }
        }
        let warnings: [String] = RouteWarnings.all(
            of: [DeclaredRoute(address: address.description, spec: route.spec)], among: others)
        route.warnings = warnings.nilIfEmpty
        return route
    }

    /// Returns once this node serves it, or cannot.
    package func putWebRoute(
        _ address: WebAddress, namespace: String, _ spec: WebRouteSpec
    ) async throws -> Written<WebRouteView> {
        let validation = RouteValidation(backend: backend)
        var spec = spec
        if spec.redirect == nil {
            spec.port = try await validation.port(of: spec, in: namespace)
            for index in (spec.shares ?? []).indices {
                guard let share = spec.shares?[index] else { continue }
                let alone = WebRouteSpec(app: share.app, service: share.service, port: share.port)
                spec.shares?[index].port = try await validation.port(of: alone, in: namespace)
            }
        }
        try await validation.refuseUnfit(spec, for: address.domain, in: namespace)
        let change = PutWebRoute(address: address, namespace: namespace, spec: spec)
        try await PortConflicts(backend).refuseWebPorts(for: change)
        let owner: ObjectKey? = try await declaringApp(of: address, in: namespace)
        let (index, effect) = try await backend.write(.putWebRoute(change))
        if effect != .unchanged { Self.warnOfDeclaration(address, by: owner) }
        let names: ShortNames = try await ShortNames(for: effect == .created ? [] : [address], in: namespace, backend)
        if let note = names.note(on: address) { RequestContext.current?.warn(note) }
        let end = ContinuousClock.now + .seconds(5)
        while webObstacles.index < index, ContinuousClock.now < end { try await Task.sleep(for: .milliseconds(20)) }
        // A route may be added before its app listens.
        let route: WebRouteView = try await webRoute(address, namespace: namespace, checksPorts: false)
        return Written(value: route, created: effect == .created, index: index)
    }

    private func declaringApp(of address: WebAddress, in namespace: String) async throws -> ObjectKey? {
        let owners: [ObjectKey] = try await backend.state.read { try $0.routeOwners(address) }
        guard let app: ObjectKey = owners.first(where: { $0.namespace == namespace }) else { return nil }
        return try await DeployGuard.keeps(address, of: app, backend) ? nil : app
    }

    /// The change is allowed, because released scripts turn on maintenance mode or shift weights this way.
    private static func warnOfDeclaration(_ address: WebAddress, by app: ObjectKey?) {
        guard let app else { return }
        RequestContext.current?.warn(
            "route `\(address)` is part of the release of app `\(app.name)`: if a Compose file or a chart declares "
                + "it, change it there too, or the next deploy of that file undoes this change"
                + "; it keeps an added login or address list")
    }

    package func removeWebRoute(_ address: WebAddress, namespace: String) async throws -> UInt64 {
        let owner: ObjectKey? = try await declaringApp(of: address, in: namespace)
        let index: UInt64 = try await backend.write(
            .removeWebRoute(WebRouteChange(address: address, namespace: namespace))
        )
        .index
        Self.warnOfDeclaration(address, by: owner)
        return index
    }

    package func webAuthority() async throws -> WebAuthorityView {
        try await backend.state.read { view in
            WebAuthorityView(
                acme: try view.acme(),
                localAuthority: try view.webCertificates().first { $0.source == .authority }?.open)
        }
    }

    /// - Parameter settings: nil: nobody is asked for certificates any more.
    package func setACME(_ settings: ACMESettings?) async throws -> UInt64 {
        // Only a new name is checked: the secret may be deleted once the account exists.
        if let name = settings?.eabSecret, try await backend.state.read({ try $0.acme()?.eabSecret }) != name {
            _ = try await SecretStore(backend).secret(ObjectKey(name: name))
        }
        return try await backend.write(.setACME(SetACME(settings: settings))).index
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
                    .networkFailed, "\($0.message); its share of the requests is sent to the other apps",
                    advice: $0.advice)
            }
        )
    }
}

/// How routes are, read together: many belong to one app.
struct RouteLook {
    private struct Served {
        var services: [ServiceRow]
        var answering: Set<String>
        var asleep: [String: SleepingService]
    }

    private let view: StateView
    private let obstacles: [WebObstacle]
    private let certificates: [String: WebCertificateRow]
    private let acme: ACMESettings?
    private let zone: String?
    private let inheritance: RouteInheritance
    private let exportsTraces: Bool
    /// A task that cannot be rescheduled keeps the last status that its node reported.
    private let downNodes: Set<NodeID>
    private var apps: [ObjectKey: Served] = [:]
    var closedPorts: [ServicePort: String] = [:]

    init(_ view: StateView, _ obstacles: [WebObstacle]) throws {
        self.view = view
        self.obstacles = obstacles
        certificates = try view.servedCertificates()
        acme = try view.acme()
        zone = try view.servedZone()
        inheritance = try RouteInheritance(view)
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
        for (place, goal) in row.spec.goals.enumerated() where !row.isUI {
            let look = try look(at: goal, of: row)
            if place == 0 { spec.port = look.port } else { spec.shares?[place - 1].port = look.port }
            if goal.weight > 0 { looks.append(look) }
        }
        var (state, reason) = GoalLook.together(looks)
        let inherited: RouteAccess = try inheritance.inherited(by: row)
        let login: ForwardAuth? =
            ForwardAuth(spec, in: row.namespace) ?? (row.staysPublic ? nil : inherited.forwardAuth)
        if let fault: Reason = try login.flatMap({ try fault(of: $0) }) { (state, reason) = (.failing, fault) }
        if let obstacle = obstacles.first(where: { $0.domain == nil || $0.domain == domain }) {
            (state, reason) = (.failing, obstacle.reason)
        }
        let shown = certificate(of: row)
        if reason == nil { reason = certificateRefusal(of: row) }
        let isGiven = spec.https != .off && (spec.certificate != nil || shown?.source == .given)
        var answer = WebRouteView(
            address: row.address, namespace: row.namespace, spec: spec,
            url: spec.url(of: row.address), state: state, reason: reason,
            certificateSource: isGiven ? "given" : shown?.source.rawValue, certificateEndsAt: shown?.endsAt,
            createdAt: row.createdAt, version: row.version)
        if try view.routeOwners(row.address).contains(row.app) { answer.declared = true }
        if !inherited.isOpen, !row.staysPublic { answer.inherited = inherited }
        if let acme, spec.https != .off, !isGiven, shown?.source != .acme {
            answer.certificateReason = CertificatePlan.refusal(of: domain, by: acme, zone: zone)
        }
        if spec.https != .off, !isGiven {
            answer.certificateWarning = CertificateTrust.warning(for: domain, certificates, acme, zone: zone)
        }
        if spec.effectiveSampleRate(hasTraceTarget: exportsTraces) != nil {
            answer.traceState = exportsTraces ? .exporting : .propagating
        }
        return answer
    }

    private mutating func fault(of login: ForwardAuth) throws -> Reason? {
        let start: String = "requests are denied, because the login service \(login.url)"
        guard let service: ServiceRow = try view.service(behind: login) else {
            let isMissing: Bool = ForwardAuth.Location(login.url)?.isInternal == true
            return isMissing ? Reason(.networkFailed, "\(start) does not exist", hint: "correct `forward_auth`") : nil
        }
        if try served(service.app).answering.contains(service.name) { return nil }
        return Reason(.networkFailed, "\(start) is not ready", hint: "run `hivemind why app \(service.app.argument)`")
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
            hint: "the request is retried automatically; run `hivemind route check \(row.address)"
                + "\(ObjectKey.flag(namespace: row.namespace))` to find the cause")
    }

    private mutating func look(at goal: WebShare, of row: WebRouteRow) throws -> GoalLook {
        let app = ObjectKey(namespace: row.namespace, name: goal.app), served = try served(app)
        guard let service = WebPlan.service(named: goal.service, of: goal.app, served.services) else {
            let create: FixAction = FixAction(
                .routeCreate, ["\(row.address)"], namespace: row.namespace,
                options: [("app", app.name), ("service", "NAME")], needsInput: true)
            let reason = Reason(
                .waiting, "app `\(app)` has no service that matches this route",
                advice: "specify a service: \(create)")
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
                hint: "run `hivemind why app \(app.argument)` to see the cause")
        } else if isAsked, let fault = closedPorts[ServicePort(app: app, service: service.name, port: look.port ?? 80)]
        {
            look.state = .failing
            look.reason = Reason(
                .networkFailed, "requests cannot reach port \(look.port ?? 80) of service `\(service.name)`: \(fault)",
                hint: "run `hivemind why app \(app.argument)` to see the fix")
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
        let isAsked = CertificatePlan.refusal(of: certificate.name, by: acme, zone: zone) == nil
        return isAsked ? certificates[WebCertificateRow.Source.account.rawValue]?.fault : nil
    }
}
