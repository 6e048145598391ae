// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import NetworkCommands
@testable import Projects

struct RouteListTests {
    @Test func `a list of domains says until when their certificates are good, and why none is better`() async {
        var spec = WebRouteSpec(app: "web")
        spec.certificate = "tls"
        let given = WebRouteView(
            address: WebAddress(domain: "a.example", path: "/"), namespace: "default", spec: spec,
            url: "https://a.example", state: .ready, reason: nil, certificateSource: "given",
            certificateEndsAt: FakeTerminal.now + 86_400_000, createdAt: FakeTerminal.now, version: 1)
        var own = WebRouteView(
            address: WebAddress(domain: "b.internal", path: "/"), namespace: "default", spec: WebRouteSpec(app: "web"),
            url: "https://b.internal", state: .ready, reason: nil, certificateSource: "local",
            certificateEndsAt: nil, createdAt: FakeTerminal.now, version: 1)
        own.certificateReason = Reason(.waiting, "no public authority vouches for it", hint: "use another name")
        let daemon = FakeDaemon().on("GET /v1/routes", .ok(Sample.list(given, own)))
        let result = await hivemind("route", "ls", daemon: daemon)
        #expect(result.out.contains("given, until 2026-03-02"), "\(result)")
        #expect(result.err.contains("note: no public authority vouches for it"), "\(result)")
    }

    /// What `route add` makes of a route that is there.
    private func added(_ words: [String], to known: WebRouteSpec) async throws -> (path: String, spec: WebRouteSpec)? {
        let view = WebRouteView(
            address: WebAddress(domain: "a.example", path: "/"), namespace: "default", spec: known,
            url: "https://a.example", state: .ready, reason: nil, certificateSource: nil, certificateEndsAt: nil,
            createdAt: FakeTerminal.now, version: 1)
        let daemon = FakeDaemon().on("GET /v1/routes", .ok(Sample.list(view)))
            .on("PUT /v1/routes/a.example", .ok(view)).on("PUT /v1/routes/a.example%23x-canary%3Dalways", .ok(view))
        let result = await hivemind(["route", "add", "a.example"] + words, daemon: daemon)
        guard let request = daemon.requests.first(where: { $0.method == "PUT" }) else {
            expectEqual(result.status, 2, "\(words): \(result)")
            return nil
        }
        expectEqual(result.status, 0, "\(result)")
        guard case .bytes(let bytes) = request.body else { throw CLIError(.general, "no body was sent") }
        return (request.path, try JSON.decode(WebRouteSpec.self, from: Data(bytes)))
    }

    @Test func `apps share a route by weight until one has it for itself`() async throws {
        var known = WebRouteSpec(app: "web", port: 80)
        known.sticky = true
        let shared = try #require(
            try await added(["--app", "web", "--weight", "web=80", "--weight", "next/api:8080=20"], to: known)?.spec)
        expectEqual(shared.weight, 80)
        expectEqual(shared.shares, [WebShare(app: "next", service: "api", port: 8080, weight: 20)])
        expectEqual(shared.sticky, true)
        expectEqual(shared.port, 80)
        try await expectEqual(added(["--app", "web", "--weight", "web=1"], to: shared)?.spec, known)
        for words in ["next=20", "web", "web=many", "web=1=2", "a/b/c=1"] {
            #expect(try await added(["--app", "web", "--weight", words], to: known) == nil, "\(words)")
        }
    }

    @Test func `a route for requests with a header is another one`() async throws {
        let known = WebRouteSpec(app: "web", port: 80)
        let words = ["--match-header", "X-Canary: always", "--app", "next"]
        let canary = try #require(try await added(words, to: known))
        #expect(canary.path.hasSuffix("/a.example%23x-canary%3Dalways"))
        expectEqual(canary.spec, WebRouteSpec(app: "next"))
        #expect(try await added(["--match-header", "X Canary: a", "--app", "next"], to: known) == nil)
    }

    @Test func `a redirect to itself is warned of`() async throws {
        let open = WebRouteSpec(app: "web")
        var moved = open
        moved.redirect = "https://a.example"
        expectEqual(RouteWarnings.all(try WebAddress("a.example"), moved, among: []).count, 1)
        #expect(try await added(["--app", "web", "--redirect", "https://b.example/?a=1"], to: open) == nil)
    }

    @Test func `who is believed changes by what is named, and the rest stays`() async throws {
        let current = WebFronts(trustedIps: [try #require(IPSubnet("10.0.0.0/8"))])
        let daemon = FakeDaemon().on("GET /v1/route-fronts", .ok(current)).on("PUT /v1/route-fronts", .ok(current))
        let result = await hivemind(
            "route", "trusted-proxies", "--proxy-protocol", "10.0.6.7,2001:db8::/32", daemon: daemon)
        #expect(result.status == 0 && result.out.contains("10.0.0.0/8"), "\(result)")
        let request = try #require(daemon.requests.first { $0.method == "PUT" })
        guard case .bytes(let bytes) = request.body else { throw CLIError(.general, "no body was sent") }
        let sent = try JSON.decode(WebFronts.self, from: Data(bytes))
        expectEqual(sent.trustedIps, current.trustedIps)
        expectEqual(sent.proxyProtocol?.map(\.description), ["10.0.6.7/32", "2001:db8::/32"])
        await expectEqual(
            hivemind("route", "trusted-proxies", "--off", "--trusted-ips", "10.0.0.1", daemon: daemon).status, 2)
        await expectEqual(hivemind("route", "trusted-proxies", "--trusted-ips", "lb.example", daemon: daemon).status, 2)
    }

    @Test func `redirects that end somewhere are not warned of`() throws {
        let open = WebRouteSpec(app: "web")
        var guarded = open
        guarded.users = "staff"
        var moved = open
        moved.redirect = "https://a.example/shop"
        let root = try WebAddress("a.example")
        let shop = try WebAddress("a.example/shop")
        let old = try WebAddress("a.example/old")
        let leading: [DeclaredRoute] = [
            DeclaredRoute(address: root.description, spec: moved), DeclaredRoute(address: shop.description, spec: open),
        ]
        #expect(RouteWarnings.all(of: leading, among: []).isEmpty)
        expectEqual(RouteWarnings.all(root, moved, among: []).count, 1)
        let renamed: [DeclaredRoute] = [
            DeclaredRoute(address: root.description, spec: guarded),
            DeclaredRoute(address: old.description, spec: moved),
        ]
        #expect(RouteWarnings.all(of: renamed, among: []).isEmpty)
    }

    @Test func `a route that is there is changed without naming its app`() async throws {
        let known = WebRouteSpec(app: "web", port: 80)
        var closed = known
        closed.maintenance = true
        try await expectEqual(added(["--maintenance"], to: known)?.spec, closed)
        #expect(try await added(["--reset"], to: known) == nil)
        #expect(try await added(["--match-header", "X-Canary: always"], to: known) == nil)
    }
}
