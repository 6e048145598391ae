// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct WebRouteTests {
    private static func route(_ text: String, _ app: String, in namespace: String = "default") throws -> Change {
        .putWebRoute(
            PutWebRoute(address: try WebAddress(text), namespace: namespace, spec: WebRouteSpec(app: app, port: 80)))
    }

    private static func fixture() throws -> StateFixture {
        let fixture = try StateFixture()
        try fixture.rise()
        for key in [ObjectKey(name: "web"), ObjectKey(namespace: "team", name: "web")] {
            try fixture.apply(
                .putApp(PutApp(spec: AppSpec(key: key, services: [ServiceSpec(name: "web", image: "web:1")]))))
        }
        return fixture
    }

    @Test func `a second namespace is not told to delete the routes of the first`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.route("a.example", "web"))
        let refusal: Problem? = try fixture.refusal(Self.route("a.example", "web", in: "team"))
        expectEqual(refusal?.hint, "choose another domain for namespace `team`")
    }

    @Test func `the name of the web UI is reserved, and keeps its certificate without a route`() throws {
        let fixture = try Self.fixture()
        let host: String = "hivemind.a.example"
        try fixture.apply(Self.route(host, "web", in: "team"))
        try fixture.apply(.setDomain(SetDomain(name: "a.example")))
        try expectEqual(fixture.refusal(.setDomain(SetDomain(servesUI: true)))?.code, .conflict)
        try fixture.apply(.removeWebRoute(WebRouteChange(address: WebAddress(host), namespace: "team")))
        try expectEqual(fixture.refusal(Self.route("\(host)/a", "web"))?.code, .conflict)

        try fixture.apply(.setDomain(SetDomain(servesUI: true)))
        var row = WebCertificateRow(name: host, source: .local, sealed: "AA==", triedAt: fixture.now)
        (row.fault, row.faults) = ("no DNS record", 4)
        try fixture.apply(.putWebCertificate(row))
        try fixture.apply(Self.route("b.example", "web"))
        try fixture.apply(.removeWebRoute(WebRouteChange(address: WebAddress("b.example"), namespace: "default")))
        try expectEqual(fixture.state.read { try $0.webCertificates().map(\.faults) }, [4])
        try fixture.apply(.setDomain(SetDomain()))
        try expectEqual(fixture.state.read { try $0.webCertificates().map(\.faults) }, [0])
        try fixture.apply(.setDomain(SetDomain(name: "")))
        try expectEqual(fixture.state.read { try $0.webCertificates().count + $0.servedRoutes().count }, 0)
    }

    @Test func `the timeline tells what is new about a certificate, once`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.route("a.example", "web"))
        var row = WebCertificateRow(name: "a.example", source: .local, sealed: "AA==", triedAt: fixture.now)
        try fixture.apply(.putWebCertificate(row))
        row.fault = "too many"
        for faults in 1...2 {
            row.faults = faults
            try fixture.apply(.putWebCertificate(row))
        }
        for sealed in ["AQ==", "Ag==", "Ag=="] {
            row = WebCertificateRow(name: "a.example", source: .acme, sealed: sealed, triedAt: fixture.now)
            try fixture.apply(.putWebCertificate(row))
        }
        let lines = try fixture.state.read { try $0.timeline(TimelineFilter(namespace: "default", app: "web")) }
        let told: [String] = lines.filter { $0.kind == "certificate" }.sorted { $0.index < $1.index }.map(\.what)
        expectEqual(told, ["issued", "refused", "issued", "renewed"])
    }

    @Test func `a domain leads to an app that is there, stays with its namespace, and goes with the app`() throws {
        let fixture = try Self.fixture()
        try expectEqual(fixture.apply(Self.route("a.example", "web")).outcome, .done(.created))
        try expectEqual(fixture.apply(Self.route("a.example", "web")).outcome, .done(.unchanged))
        try expectEqual(fixture.refusal(Self.route("b.example", "none"))?.code, .notFound)
        try expectEqual(fixture.refusal(Self.route("a.example/team", "web", in: "team"))?.code, .conflict)
        try expectEqual(fixture.apply(Self.route("a.example/api", "web")).outcome, .done(.created))
        let made = WebCertificateRow(name: "a.example", source: .local, sealed: "AA==", triedAt: fixture.now)
        try fixture.apply(.putWebCertificate(made))
        func certificates() throws -> [String] { try fixture.state.read { try $0.webCertificates() }.map(\.name) }
        let api = WebRouteChange(address: try WebAddress("a.example/api"), namespace: "default")
        try fixture.apply(.removeWebRoute(api))
        try expectEqual(fixture.refusal(.removeWebRoute(api))?.code, .notFound)
        try expectEqual(certificates(), ["a.example"])
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "web"))))
        #expect(try fixture.state.read { try $0.webRoutes() }.isEmpty)
        #expect(try certificates().isEmpty)
        // One that was made meanwhile is for nobody.
        try expectEqual(fixture.apply(.putWebCertificate(made)).outcome, .done(.unchanged))
        #expect(try certificates().isEmpty)
    }

    @Test func `routes for requests with certain headers stand beside the one for the rest`() throws {
        let fixture = try Self.fixture()
        let addresses = ["a.example", "a.example#x-canary=always", "a.example/api"]
        for address in addresses.reversed() {
            try expectEqual(fixture.apply(Self.route(address, "web")).outcome, .done(.created))
        }
        try expectEqual(fixture.state.read { try $0.webRoutes() }.map(\.address.description), addresses)
        let canary = try WebAddress(addresses[1])
        try expectEqual(fixture.state.read { try $0.webRoute(canary) }?.address, canary)
        try expectEqual(fixture.refusal(Self.route("a.example#x", "web", in: "team"))?.code, .conflict)
        try fixture.apply(.removeWebRoute(WebRouteChange(address: canary, namespace: "default")))
        try expectEqual(fixture.state.read { try $0.webRoutes() }.map(\.address.path), ["/", "/api"])
    }

    @Test func `a route that apps share outlives each of them, and follows their names`() throws {
        let fixture = try Self.fixture()
        for name in ["next", "other"] {
            try fixture.apply(
                .putApp(
                    PutApp(
                        spec: AppSpec(key: ObjectKey(name: name), services: [ServiceSpec(name: name, image: "web:1")])))
            )
        }
        var spec = WebRouteSpec(app: "web", port: 80)
        (spec.weight, spec.shares) = (80, [WebShare(app: "next", weight: 15), WebShare(app: "none", weight: 5)])
        let address = try WebAddress("a.example")
        func put() -> Change { .putWebRoute(PutWebRoute(address: address, namespace: "default", spec: spec)) }
        try expectEqual(fixture.refusal(put())?.code, .notFound, "all of them must be there")
        spec.shares?[1].app = "other"
        try fixture.apply(put())
        func goals() throws -> [String: Int] {
            let route = try fixture.state.read { try $0.webRoute(address) }
            return Dictionary((route?.spec.goals ?? []).map { ($0.app, $0.weight) }, uniquingKeysWith: +)
        }
        try fixture.endRollout("next", .succeeded)
        try fixture.apply(.renameApp(RenameApp(app: ObjectKey(name: "next"), name: "later")))
        try expectEqual(goals(), ["web": 80, "later": 15, "other": 5])
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "web"))))
        try expectEqual(goals(), ["later": 15, "other": 5])
        try expectEqual(fixture.state.read { try $0.webRoutes() }.map(\.app.name), ["later"])
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "other"))))
        try expectEqual(goals(), ["later": 1], "who is left has it all")
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "later"))))
        #expect(try goals().isEmpty)
    }

    @Test func `the trusted proxies are set and reset`() throws {
        let fixture = try StateFixture()
        let fronts = WebFronts(trustedIps: [try #require(IPSubnet("10.0.0.0/8"))])
        try fixture.rise()
        for (wanted, outcome) in [
            (fronts, .changed), (fronts, .unchanged), (nil, .changed), (WebFronts(), .unchanged),
        ] as [(WebFronts?, Applied.Effect)] {
            try expectEqual(fixture.apply(.setWebFronts(SetWebFronts(fronts: wanted))).outcome, .done(outcome))
            try expectEqual(fixture.state.read { try $0.webFronts() }, wanted ?? WebFronts())
        }
    }

    @Test func `what a name server shows for a domain outlives its route until it is taken away`() throws {
        let fixture = try Self.fixture()
        func certificates() throws -> [String] { try fixture.state.read { try $0.webCertificates() }.map(\.name) }
        let removal = Change.removeWebRoute(
            WebRouteChange(address: try WebAddress("a.example"), namespace: "default"))
        var settings = ACMESettings(email: "a@example.com")
        settings.dnsHook = "https://dns.example.com"
        var row = WebCertificateRow(name: "a.example", source: .local, sealed: "AA==", triedAt: fixture.now)
        for isAnswered in [true, false] {
            try fixture.apply(.setACME(SetACME(settings: settings)))
            try fixture.apply(Self.route("a.example", "web"))
            row.open = "proof"
            try fixture.apply(.putWebCertificate(row))
            try fixture.apply(removal)
            try expectEqual(certificates(), ["a.example"])
            row.open = nil
            // Without a hook nobody could be told.
            try fixture.apply(isAnswered ? .putWebCertificate(row) : .setACME(SetACME(settings: nil)))
            #expect(try certificates().isEmpty)
        }
    }

    @Test func `what an authority gave outlives its route until it ends, and few of many do`() throws {
        let fixture = try Self.fixture()
        func certificates() throws -> [WebCertificateRow] { try fixture.state.read { try $0.webCertificates() } }
        let hour: Int64 = 3_600_000
        let removal = Change.removeWebRoute(
            WebRouteChange(address: try WebAddress("a.example"), namespace: "default"))
        try fixture.apply(Self.route("a.example", "web"))
        var row = WebCertificateRow(
            name: "a.example", source: .acme, sealed: "AA==", startsAt: fixture.now, endsAt: fixture.now + hour,
            triedAt: fixture.now)
        try fixture.apply(.putWebCertificate(row))
        try fixture.apply(removal)
        try expectEqual(certificates(), [row], "`up` after `down` asks for none")
        try fixture.apply(Self.route("a.example", "web"))
        try expectEqual(certificates(), [row])
        try fixture.apply(removal)
        try expectEqual(fixture.apply(.putWebCertificate(row), after: hour).outcome, .done(.changed))
        #expect(try certificates().isEmpty)
        try expectEqual(fixture.apply(.putWebCertificate(row)).outcome, .done(.unchanged))

        let end = fixture.now + 1000 * hour
        for number in 1...205 {
            (row.name, row.endsAt) = ("a\(number).example", end + Int64(number))
            try fixture.apply(.putWebCertificate(row))
        }
        let left = try certificates()
        expectEqual(left.count, 200)
        #expect(!left.contains { ["a1.example", "a5.example"].contains($0.name) })
    }

    @Test func `below a wildcard, and above its names, another namespace gets no domain`() throws {
        let fixture = try Self.fixture()
        func isRefused(_ domain: String, in namespace: String) throws -> Bool {
            try fixture.refusal(Self.route(domain, "web", in: namespace))?.code == .conflict
        }
        #expect(try !isRefused("*.a.example", in: "default"))
        #expect(try isRefused("login.a.example", in: "team"))
        #expect(try isRefused("login.a.example/api", in: "team"))
        let conflict = try fixture.refusal(Self.route("login.a.example", "web", in: "team"))
        expectEqual(conflict?.owner, Problem.Subject.namespace("default"))
        #expect(try !isRefused("login.a.example", in: "default"), "its own it may lead elsewhere")
        #expect(try !isRefused("a.example", in: "team"), "a wildcard is for names below")
        #expect(try !isRefused("x.y.a.example", in: "team"), "and only for those right below")
        #expect(try isRefused("*.y.a.example", in: "default"), "it would have what that name has no route for")
        #expect(try !isRefused("*.y.a.example", in: "team"))
    }

    @Test func `when a given certificate ends is known as long as a route shows it`() throws {
        let fixture = try Self.fixture()
        let key = ObjectKey(name: "tls")
        try fixture.apply(.putSecret(PutSecret(secret: key, sealedData: "AA==")))
        #expect(try fixture.state.read { try $0.givenCertificates() }.isEmpty)
        var spec = WebRouteSpec(app: "web", port: 80)
        spec.certificate = "tls"
        let address = try WebAddress("a.example")
        try fixture.apply(.putWebRoute(PutWebRoute(address: address, namespace: "default", spec: spec)))
        let given = try #require(try fixture.state.read { try $0.givenCertificates() }.first)
        #expect(given.secret == key && given.version > 0)
        let row = WebCertificateRow(
            name: given.name, source: .given, open: "\(given.version)", endsAt: fixture.now, triedAt: fixture.now)
        try fixture.apply(.putWebCertificate(row))
        try expectEqual(fixture.state.read { try $0.webCertificates() }, [row])
        spec.certificate = nil
        try fixture.apply(.putWebRoute(PutWebRoute(address: address, namespace: "default", spec: spec)))
        #expect(try fixture.state.read { try $0.webCertificates() }.isEmpty)
    }

    @Test func `a secret stays while a route shows it`() throws {
        let fixture = try Self.fixture()
        let key = ObjectKey(name: "tls")
        try fixture.apply(.putSecret(PutSecret(secret: key, sealedData: "AA==")))
        var spec = WebRouteSpec(app: "web", port: 80)
        spec.certificate = "tls"
        try fixture.apply(
            .putWebRoute(PutWebRoute(address: try WebAddress("a.example"), namespace: "default", spec: spec)))
        try expectEqual(fixture.refusal(.deleteSecret(SecretChange(secret: key)))?.detail.contains("a.example"), true)
    }

    @Test func `another public authority is told of a new account, and asked at once`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.route("a.example", "web"))
        var row = WebCertificateRow(name: "a.example", source: .local, sealed: "AA==", triedAt: fixture.now)
        (row.fault, row.faults) = ("no", 4)
        try fixture.apply(.putWebCertificate(row))
        try fixture.apply(
            .putWebCertificate(WebCertificateRow(name: "account", source: .account, triedAt: fixture.now)))
        let settings = ACMESettings(email: "a@example.com")
        try fixture.apply(.setACME(SetACME(settings: settings)))
        let (acme, rows) = try fixture.state.read { (try $0.acme(), try $0.webCertificates()) }
        expectEqual(acme, settings)
        expectEqual(rows.map(\.name), ["a.example", "account"])
        expectEqual(rows.first?.faults, 0)
        // Of one that was tried out browsers may believe nothing.
        row = WebCertificateRow(
            name: "a.example", source: .acme, sealed: "AA==", endsAt: fixture.now + 86_400_000, triedAt: fixture.now,
            retryAt: fixture.now)
        for directory in [settings.directory, "https://other.example/directory"] {
            try fixture.apply(.putWebCertificate(row))
            try fixture.apply(.setACME(SetACME(settings: ACMESettings(directory: directory))))
            let left = try #require(try fixture.state.read { try $0.webCertificates() }.first)
            #expect(left.sealed != nil && left.retryAt == nil)
            expectEqual((left.triedAt.milliseconds == 0), (directory != settings.directory))
        }
        try fixture.apply(.setACME(SetACME(settings: nil)))
        try expectEqual(fixture.state.read { try $0.acme() }, nil)
    }

    @Test func `the ACME account is kept until the authority or the external account changes`() throws {
        let fixture = try Self.fixture()
        var settings = ACMESettings(email: "a@example.com")
        var account = WebCertificateRow(name: "account", source: .account, triedAt: fixture.now)
        try fixture.apply(.setACME(SetACME(settings: settings)))
        func isKept(_ new: ACMESettings?) throws -> Bool {
            try fixture.apply(.putWebCertificate(account))
            try fixture.apply(.setACME(SetACME(settings: new)))
            return try !fixture.state.read { try $0.webCertificates() }.isEmpty
        }
        (settings.email, settings.dnsHook, settings.dnsWaitMilliseconds) = ("b@example.com", "https://dns.example", 1)
        #expect(try isKept(settings))
        #expect(try isKept(nil))
        #expect(try isKept(settings))
        (settings.eabKeyId, settings.eabSecret) = ("one", "eab")
        #expect(try !isKept(settings))
        #expect(try isKept(settings))
        (settings.eabKeyId, settings.eabSecret) = (nil, nil)
        #expect(try isKept(settings), "the credentials are needed only once")
        settings.directory = "https://other.example/directory"
        #expect(try !isKept(settings))
        account.fault = "the account is deactivated"
        #expect(try isKept(settings))
        #expect(try !isKept(nil))
    }

    @Test func `an unfinished order and the renewal times are stored with their certificate`() throws {
        let fixture = try Self.fixture()
        try fixture.apply(Self.route("a.example", "web"))
        let plain = WebCertificateRow(name: "a.example", source: .local, sealed: "AA==", triedAt: fixture.now)
        var row = plain
        (row.sealedOrder, row.renewAt, row.renewalCheckAt) = ("AQ==", fixture.now + 2, fixture.now + 1)
        for stored in [row, plain] {
            try fixture.apply(.putWebCertificate(stored))
            try expectEqual(fixture.state.read { try $0.webCertificates() }, [stored])
        }
    }
}
