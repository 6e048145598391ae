// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct WebPlanTests {
    private static let day: Int64 = 86_400_000
    private let acme = ACMESettings(email: "a@example.com")

    static func ground(_ routes: [(String, WebRouteSpec)]) throws -> Ground {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(1)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        var web = ServiceSpec(name: "web", image: "web:1")
        web.ports = [PortSpec(hostPort: 8080, containerPort: 8080)]
        try ground.deploy(ObjectKey(name: "shop"), [web, ServiceSpec(name: "db", image: "db:1")])
        for (address, spec) in routes {
            try ground.apply(
                .putWebRoute(PutWebRoute(address: try WebAddress(address), namespace: "default", spec: spec)))
        }
        return ground
    }

    @Test func `a route goes to the service that publishes a port, through its VIP, on every node but those left out`()
        throws
    {
        var ground = try Self.ground([("a.example", WebRouteSpec(app: "shop"))])
        let plan = try ground.state.read { try WebPlan.make($0, node: "n1") }
        let vip = try #require(try ground.state.read { try $0.services(of: ObjectKey(name: "shop")) }.last?.vip)
        expectEqual(plan.routes.map(\.target.servers), [[vip]])
        expectEqual(plan.routes.map(\.target.port), [8080])
        expectEqual(plan.routes.map(\.target.isSecured), [false])
        try ground.apply(.setNode(SetNode(node: "n1", labels: [WebPlan.label: "no"])))
        try expectEqual(ground.state.read { try WebPlan.make($0, node: "n1") }, .empty)
    }

    @Test func `requests are retried only where the service has a second replica`() throws {
        var ground = try Self.ground([("a.example", WebRouteSpec(app: "shop"))])
        for replicas in [1, 2] {
            try ground.apply(
                .scaleService(ScaleService(app: ObjectKey(name: "shop"), service: "web", replicas: replicas)))
            let plan = try ground.state.read { try WebPlan.make($0, node: "n1") }
            expectEqual(plan.routes.map(\.target.hasSeveralReplicas), [replicas > 1])
        }
    }

    @Test func `a route that counts connections goes to the replicas themselves`() throws {
        var spec = WebRouteSpec(app: "shop")
        spec.balance = .leastConnections
        var ground = try Self.ground([("a.example", spec)])
        let shop = ObjectKey(name: "shop")
        _ = try ground.settle(shop)
        let replicas = try ground.state.read { try $0.tasks(app: shop) }.filter { $0.service == "web" }.map(\.address)
        let plan = try ground.state.read { try WebPlan.make($0, node: "n1") }
        #expect(!replicas.isEmpty)
        expectEqual(plan.routes.map(\.target.servers), [replicas.sorted()])
    }

    @Test func `a route to a service that balances by source goes to the replicas themselves`() throws {
        var ground = try Self.ground([])
        let key = ObjectKey(name: "cart")
        var web = ServiceSpec(name: "web", image: "web:1")
        web.replicas = 2
        web.balance = BalanceMode.source
        try ground.deploy(key, [web])
        let address = try WebAddress("a.example")
        try ground.apply(
            .putWebRoute(PutWebRoute(address: address, namespace: "default", spec: WebRouteSpec(app: "cart"))))
        _ = try ground.settle(key)
        let replicas: [IPv4Address] = try ground.state.read { try $0.tasks(app: key) }.map(\.address).sorted()
        let plan = try ground.state.read { try WebPlan.make($0, node: "n1") }
        let target: WebTarget = try #require(plan.routes.first).target
        expectEqual(replicas.count, 2)
        expectEqual(target.servers, replicas)
        #expect(target.isBySource)
    }

    @Test func `what has the network of its nodes, or of another service, is asked there`() throws {
        var ground = try Self.ground([])
        let key = ObjectKey(name: "edge")
        var open = ServiceSpec(name: "open", image: "web:1"), guest = ServiceSpec(name: "guest", image: "web:1")
        var closed = ServiceSpec(name: "closed", image: "web:1")
        open.options = ContainerOptions(network: .host)
        guest.options = ContainerOptions(networkOf: "home")
        closed.options = ContainerOptions(network: ContainerNetworkMode.none)
        try ground.deploy(key, [open, guest, closed, ServiceSpec(name: "home", image: "web:1")])
        for name in ["open", "guest", "closed"] {
            try ground.apply(
                .putWebRoute(
                    PutWebRoute(
                        address: try WebAddress("\(name).example"), namespace: "default",
                        spec: WebRouteSpec(app: "edge", service: name, port: 3000))))
        }
        func servers(_ name: String) throws -> [IPv4Address]? {
            let plan = try ground.state.read { try WebPlan.make($0, node: "n1") }
            return plan.routes.first { $0.target.address.domain == "\(name).example" }?.target.servers
        }
        try expectEqual(servers("open"), [], "nothing runs yet")
        _ = try ground.settle(key)
        let node = try #require(IPv4Address(Ground.node(1).address))
        try expectEqual(servers("open"), [node])
        let routes = try ground.state.read { try WebPlan.make($0, node: "n1") }.routes
        expectEqual(routes.filter(\.target.isOnNodes).map(\.target.address.domain), ["open.example"])
        let services = try ground.state.read { try $0.services(of: key) }
        let home = try #require(services.first { $0.name == "home" }?.vip)
        try expectEqual(servers("guest"), [home])
        try expectEqual(servers("closed"), [])
        expectEqual(services.filter { WebPlan.seclusion(of: $0) != nil }.map(\.name), ["closed"])
    }

    @Test func `while one of those that share a route answers, the others get nothing until they do`() throws {
        var spec = WebRouteSpec(app: "shop")
        (spec.weight, spec.shares) = (80, [WebShare(app: "next", port: 9000, weight: 20)])
        var ground = try Self.ground([])
        let (shop, next) = (ObjectKey(name: "shop"), ObjectKey(name: "next"))
        try ground.deploy(next, [ServiceSpec(name: "next", image: "web:2")])
        try ground.apply(
            .putWebRoute(PutWebRoute(address: try WebAddress("a.example"), namespace: "default", spec: spec)))
        func shares() throws -> [WebTarget.Share] {
            try ground.state.read { try WebPlan.make($0, node: "n1") }.routes.first?.target.shares ?? []
        }
        func vip(_ app: ObjectKey, _ service: String) throws -> [IPv4Address] {
            try ground.state.read { try $0.services(of: app) }.filter { $0.name == service }.compactMap(\.vip)
        }
        let (own, other) = (try vip(shop, "web"), try vip(next, "next"))
        expectEqual(own.count, 1)
        expectEqual(other.count, 1)
        try expectEqual(shares().map(\.servers), [own, other], "nobody answers: whoever asks hears it of either")
        _ = try ground.settle(shop)
        try expectEqual(shares().map(\.servers), [own, []])
        _ = try ground.settle(next)
        try expectEqual(
            shares(),
            [
                WebTarget.Share(servers: own, port: 8080, weight: 80),
                WebTarget.Share(servers: other, port: 9000, weight: 20),
            ])
        let services = try ground.state.read { try $0.services(of: next) }
        #expect(try ground.state.read { try WebPlan.hasRoute(to: services[0], $0) }, "its requests are counted")
    }

    @Test func `a route to a model goes where that answers`() throws {
        var model = ServedModelDefinition()
        (model.name, model.runtime, model.fetch) = ("chat", "ollama", "llama3")
        let service = ServiceRow(
            app: ObjectKey(name: "chat"), name: "chat", replicas: 1, generation: 1, spec: try model.service())
        expectEqual(WebPlan.port(of: WebRouteSpec(app: "chat"), service), 11434)
        var named = WebRouteSpec(app: "chat")
        named.port = 80
        expectEqual(WebPlan.port(of: named, service), 80)
    }

    @Test func `http leads to https once browsers believe the certificate`() throws {
        var ground = try Self.ground([("a.example", WebRouteSpec(app: "shop"))])
        func isSecured() throws -> Bool? {
            try ground.state.read { try WebPlan.make($0, node: "n1") }.routes.first?.target.isSecured
        }
        for (source, believed) in [(WebCertificateRow.Source.local, false), (.acme, true)] {
            try ground.apply(
                .putWebCertificate(
                    WebCertificateRow(name: "a.example", source: source, sealed: "AA==", triedAt: ground.now)))
            try expectEqual(isSecured(), believed)
        }
    }

    @Test func `a domain gets a certificate of the cluster first, then a public one, renewed in time`() throws {
        let ground = try Self.ground([("a.example.com", WebRouteSpec(app: "shop"))])
        let routes = try ground.state.read { try $0.webRoutes() }
        let now = ground.now
        func next(_ rows: [WebCertificateRow], _ acme: ACMESettings?, after time: Int64 = 0) -> CertificatePlan.Step? {
            CertificatePlan.next(routes, rows, acme, now: now + time)
        }
        let (domain, zero) = ("a.example.com", Timestamp(milliseconds: 0))
        expectEqual(next([], acme), .sign(domain: domain))
        var row = WebCertificateRow(
            name: domain, source: .local, sealed: "AA==", endsAt: now + 90 * Self.day, triedAt: zero)
        expectEqual(next([row], nil), nil)
        expectEqual(next([row], nil, after: 61 * Self.day), .sign(domain: domain))
        expectEqual(next([row], acme), .account)
        let account = WebCertificateRow(name: "account", source: .account, open: "x", triedAt: now)
        expectEqual(next([account, row], acme), nil, "nodes need a moment to answer for it")
        expectEqual(next([account, row], acme, after: 5_000), .ask(domain: domain, acme))
        // No storm of questions to an authority that refuses.
        (row.fault, row.faults, row.triedAt) = ("no", 3, now)
        expectEqual(next([account, row], acme, after: 1_700_000), nil)
        expectEqual(next([account, row], acme, after: 1_800_000), .ask(domain: domain, acme))
        var given = WebCertificateRow(
            name: domain, source: .acme, sealed: "AA==", endsAt: now + 90 * Self.day, triedAt: now)
        given.renewalCheckAt = given.endsAt
        expectEqual(next([account, given], acme, after: 59 * Self.day), nil)
        expectEqual(next([account, given], acme, after: 61 * Self.day), .ask(domain: domain, acme))
    }

    @Test func `namespaces take turns in ordering certificates`() throws {
        let domains = ["a.example.com", "b.example.com", "z.example.com"]
        let ground = try Self.ground(domains.map { ($0, WebRouteSpec(app: "shop")) })
        var routes = try ground.state.read { try $0.webRoutes() }
        for index in routes.indices where routes[index].address.domain == domains[2] {
            routes[index].namespace = "team"
        }
        let (now, zero) = (ground.now, Timestamp(milliseconds: 0))
        var rows = domains.map {
            WebCertificateRow(name: $0, source: .local, sealed: "AA==", endsAt: now + 90 * Self.day, triedAt: zero)
        }
        (rows[0].faults, rows[0].triedAt) = (1, now)
        rows.append(WebCertificateRow(name: "account", source: .account, open: "x", triedAt: zero))
        expectEqual(CertificatePlan.next(routes, rows, acme, now: now), .ask(domain: domains[2], acme))
    }

    /// One route, and what is asked for with a certificate as it is.
    private static func next(
        _ domain: String, _ row: WebCertificateRow, _ acme: ACMESettings, _ account: WebCertificateRow? = nil,
        now: Timestamp
    ) throws -> CertificatePlan.Step? {
        let ground = try Self.ground([(domain, WebRouteSpec(app: "shop"))])
        let routes = try ground.state.read { try $0.webRoutes() }
        let known = WebCertificateRow(
            name: "account", source: .account, open: "x", triedAt: Timestamp(milliseconds: 0))
        // The CA has suggested no time of its own.
        var row = row
        row.renewalCheckAt = now + 1
        return CertificatePlan.next(routes, [account ?? known, row], acme, now: now)
    }

    @Test func `a certificate of a short life is renewed when a third of that is left, not all the time`() throws {
        let start = Timestamp(milliseconds: 1_800_000_000_000), hour: Int64 = 3_600_000
        let ask = CertificatePlan.Step.ask(domain: "a.example.com", acme)
        func next(after time: Int64, of life: Int64) throws -> CertificatePlan.Step? {
            let row = WebCertificateRow(
                name: "a.example.com", source: .acme, sealed: "AA==", startsAt: start, endsAt: start + life,
                triedAt: start)
            return try Self.next("a.example.com", row, acme, now: start + time)
        }
        try expectEqual(next(after: 0, of: 24 * hour), nil)
        try expectEqual(next(after: 15 * hour, of: 24 * hour), nil)
        try expectEqual(next(after: 17 * hour, of: 24 * hour), ask)
        try expectEqual(next(after: hour / 2 + 60_000, of: hour / 4 * 3), ask, "it does not live for an hour")
        try expectEqual(next(after: 24 * hour, of: 24 * hour), .sign(domain: "a.example.com"), "it has ended")
    }

    @Test func `a certificate that lives for minutes is renewed before it ends, without a storm`() throws {
        let start = Timestamp(milliseconds: 1_800_000_000_000)
        let ask = CertificatePlan.Step.ask(domain: "a.example.com", acme)
        // Its beginning is dated back by an hour, so that it is ending as it comes.
        var row = WebCertificateRow(
            name: "a.example.com", source: .acme, sealed: "AA==", startsAt: start + -3_600_000,
            endsAt: start + 600_000, triedAt: start)
        try expectEqual(Self.next("a.example.com", row, acme, now: start + 299_000), nil)
        try expectEqual(Self.next("a.example.com", row, acme, now: start + 300_000), ask)
        row.faults = 1
        row.triedAt = start + 300_000
        try expectEqual(Self.next("a.example.com", row, acme, now: start + 449_000), nil)
        try expectEqual(Self.next("a.example.com", row, acme, now: start + 450_000), ask)
        row.faults = 0
        row.triedAt = start + 580_000
        try expectEqual(Self.next("a.example.com", row, acme, now: start + 599_000), nil)
    }

    @Test func `a certificate is renewed when its authority suggests it, but not too late`() throws {
        let routes = try Self.ground([("a.example.com", WebRouteSpec(app: "shop"))]).state.read { try $0.webRoutes() }
        let start = Timestamp(milliseconds: 1_800_000_000_000)
        let account = WebCertificateRow(name: "account", source: .account, triedAt: Timestamp(milliseconds: 0))
        var row = WebCertificateRow(
            name: "a.example.com", source: .acme, sealed: "AA==", startsAt: start, endsAt: start + 90 * Self.day,
            triedAt: start)
        func next(day: Int64) -> CertificatePlan.Step? {
            CertificatePlan.next(routes, [account, row], acme, now: start + day * Self.day)
        }
        let ask = CertificatePlan.Step.ask(domain: row.name, acme)
        expectEqual(next(day: 0), .checkRenewal(domain: row.name, acme))
        (row.renewAt, row.renewalCheckAt) = (start + 2 * Self.day, start + 90 * Self.day)
        expectEqual(next(day: 1), nil)
        expectEqual(next(day: 2), ask)
        expectEqual(CertificatePlan.firstRenewalCheck(replacing: row, now: start + Self.day), nil)
        #expect(CertificatePlan.firstRenewalCheck(replacing: row, now: start + 2 * Self.day) != nil)
        row.renewAt = start + 89 * Self.day
        expectEqual(next(day: 65), nil)
        expectEqual(next(day: 68), ask)
    }

    @Test func `an authority that refuses the account is asked for no domain, and none before it wants to be`() throws {
        let now = Timestamp(milliseconds: 1_800_000_000_000)
        let ask = CertificatePlan.Step.ask(domain: "a.example.com", acme)
        var row = WebCertificateRow(
            name: "a.example.com", source: .local, sealed: "AA==", endsAt: now + 90 * Self.day,
            triedAt: Timestamp(milliseconds: 0))
        var account = WebCertificateRow(
            name: "account", source: .account, open: "x", fault: "no such mail", faults: 2, triedAt: now)
        try expectEqual(Self.next("a.example.com", row, acme, account, now: now + 60_000), nil)
        try expectEqual(Self.next("a.example.com", row, acme, account, now: now + 300_000), ask)
        account.retryAt = now + 400_000
        try expectEqual(Self.next("a.example.com", row, acme, account, now: now + 300_000), nil)
        account = WebCertificateRow(name: "account", source: .account, open: "x", triedAt: now)
        row.retryAt = now + Self.day
        try expectEqual(Self.next("a.example.com", row, acme, account, now: now + (Self.day - 1)), nil)
        try expectEqual(Self.next("a.example.com", row, acme, account, now: now + Self.day), ask)
    }

    @Test(arguments: ["shop", "a.internal", "*.example.com", "a.example.com"])
    func `an authority of one's own is asked for every name`(domain: String) throws {
        let now = Timestamp(milliseconds: 1_800_000_000_000)
        let row = WebCertificateRow(
            name: domain, source: .local, sealed: "AA==", endsAt: now + 90 * Self.day,
            triedAt: Timestamp(milliseconds: 0))
        for own in [
            ACMESettings(directory: "https://ca.example.com/acme", authority: "PEM"),
            ACMESettings(directory: "https://ca.internal:9000/acme/directory"),
            ACMESettings(directory: "https://10.0.0.5/directory"),
        ] {
            expectEqual(CertificatePlan.refusal(of: domain, by: own), nil)
            try expectEqual(Self.next(domain, row, own, now: now), .ask(domain: domain, own))
            #expect(CertificatePlan.refusal(of: "10.0.0.1", by: own) != nil)
        }
        let isTaken = CertificatePlan.refusal(of: domain, by: acme) == nil
        expectEqual(isTaken, (domain == "a.example.com"), "a public one is not, and it is said why")
    }

    @Test func `given certificates are looked at once for each version, and those without a route go when they end`()
        throws
    {
        let ground = try Self.ground([("a.example.com", WebRouteSpec(app: "shop"))])
        let routes = try ground.state.read { try $0.webRoutes() }
        let now = Timestamp(milliseconds: 1_800_000_000_000)
        let own = WebCertificateRow(
            name: "a.example.com", source: .local, sealed: "AA==", endsAt: now + 90 * Self.day, triedAt: now)
        let given = GivenCertificate(secret: ObjectKey(name: "tls"), version: 7)
        func next(_ row: WebCertificateRow) -> CertificatePlan.Step? {
            CertificatePlan.next(routes, [own, row], nil, given: [given], now: now)
        }
        var row = WebCertificateRow(name: given.name, source: .given, open: "6", endsAt: now, triedAt: now)
        expectEqual(next(row), .examine(given))
        row.open = "7"
        expectEqual(next(row), nil)
        (row.fault, row.faults) = ("it cannot be opened", 1)
        expectEqual(next(row), nil)
        row.triedAt = now + -60_000
        expectEqual(next(row), .examine(given))

        var old = WebCertificateRow(name: "b.example.com", source: .acme, sealed: "AA==", endsAt: now + 1, triedAt: now)
        expectEqual(CertificatePlan.next(routes, [own, old], nil, now: now), nil)
        old.endsAt = now
        expectEqual(CertificatePlan.next(routes, [own, old], nil, now: now), .forget(old))
    }

    @Test func `people are told of certificates of domains that end, whoever made them`() throws {
        var given = WebRouteSpec(app: "shop")
        given.certificate = "tls"
        var ground = try Self.ground([("a.example.com", WebRouteSpec(app: "shop")), ("b.example.com", given)])
        let start = ground.now
        try ground.apply(.putSecret(PutSecret(secret: ObjectKey(name: "tls"), sealedData: "AA==")))
        for (name, source) in [("a.example.com", WebCertificateRow.Source.acme), ("default/tls", .given)] {
            try ground.apply(
                .putWebCertificate(
                    WebCertificateRow(
                        name: name, source: source, sealed: source == .acme ? "AA==" : nil, startsAt: start,
                        endsAt: start + 90 * Self.day, triedAt: start)))
        }
        func found(after days: Int64) throws -> [String] {
            let alerts = try ground.state.read { try AlertPlan.found($0, now: start + days * Self.day) }
            return alerts.filter { $0.kind == "route" }.map(\.id)
        }
        #expect(try found(after: 75).isEmpty)
        try expectEqual(
            found(after: 77), ["certificate_old/default/a.example.com", "certificate_old/default/b.example.com"])
    }

    @Test func `what a name server shows for a proof that broke off is taken away before the next`() throws {
        let ground = try Self.ground([("*.example.com", WebRouteSpec(app: "shop"))])
        let routes = try ground.state.read { try $0.webRoutes() }
        var row = WebCertificateRow(
            name: "*.example.com", source: .local, sealed: "AA==", open: "proof", endsAt: ground.now + 90 * Self.day,
            triedAt: Timestamp(milliseconds: 0))
        let account = WebCertificateRow(
            name: "account", source: .account, open: "x", triedAt: Timestamp(milliseconds: 0))
        var named = acme
        named.dnsHook = "https://dns.example.com"
        func next(_ settings: ACMESettings) -> CertificatePlan.Step? {
            CertificatePlan.next(routes, [row, account], settings, now: ground.now)
        }
        expectEqual(next(named), .withdraw(row, named))
        expectEqual(next(acme), nil, "nobody could be told")
        (row.faults, row.triedAt) = (1, ground.now)
        expectEqual(next(named), nil, "a hook that is silent has time")
        row.open = nil
        row.faults = 0
        expectEqual(next(named), .ask(domain: "*.example.com", named))
    }

    @Test(arguments: ["shop", "shop.local", "*.example.com", "10.0.0.1", "a.internal"])
    func `no public authority is asked for what it cannot find`(domain: String) throws {
        let ground = try Self.ground([(domain, WebRouteSpec(app: "shop"))])
        let row = WebCertificateRow(
            name: domain, source: .local, sealed: "AA==", endsAt: ground.now + 90 * Self.day,
            triedAt: Timestamp(milliseconds: 0))
        let routes = try ground.state.read { try $0.webRoutes() }
        expectEqual(CertificatePlan.next(routes, [row], acme, now: ground.now), nil)
        var named = acme
        named.dnsHook = "https://dns.example.com"
        let next = CertificatePlan.next(routes, [row], named, now: ground.now)
        expectEqual(next, (domain == "*.example.com" ? .account : nil), "its name server can prove a wildcard")
    }

    @Test func `a service that nobody asks for has routes whose requests wait, until it is stopped`() throws {
        var ground = try Self.ground([("a.example.com", WebRouteSpec(app: "shop", service: "web"))])
        let shop = ObjectKey(name: "shop")
        func plan() throws -> WebTarget? {
            try ground.state.read { try WebPlan.make($0, node: Ground.node(1).id) }.routes.first?.target
        }
        try expectEqual(plan()?.maySleep, false)
        var rule = AutoscaleRequest(min: 0, max: 2, cpuPercent: 70)
        rule.idleMilliseconds = 60_000
        try ground.apply(.putAutoscaler(PutAutoscaler(app: shop, service: "web", rule: rule)))
        try expectEqual(plan()?.maySleep, true)
        try expectEqual(plan()?.isOnNodes, false)
        let services = try ground.state.read { try $0.services(of: shop) }
        for service in services {
            try expectEqual(
                ground.state.read { try WebPlan.hasRoute(to: service, $0) }, (service.name == "web"),
                "\(service.name)")
        }
        func asleep() throws -> [String] { try ground.state.read { try SleepingService.all($0) }.map(\.service) }
        #expect(try asleep().isEmpty)
        try ground.apply(.scaleService(ScaleService(app: shop, service: "web", replicas: 0)))
        try expectEqual(asleep(), ["web"])
        try expectEqual(ground.state.read { try AppPicture($0, shop) }?.asleep.keys.sorted(), ["web"])
        try ground.apply(.stopApp(AppChange(app: shop)))
        try expectEqual(plan()?.maySleep, false)
        #expect(try asleep().isEmpty)
    }
}
