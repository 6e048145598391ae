// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Model
import Testing

/// A deploy prints its address while the release is still watched, and its routes exist by then.
struct EarlyAddressTests {
    private static let deploy = ["app", "deploy", "web", "--image", "nginx", "--port", "8080:80"]
    private static let domain = ["--domain", "a.example.com"]
    private static let putRoute = "PUT /v1/routes/a.example.com"

    private static func route() throws -> WebRouteView {
        WebRouteView(
            address: try WebAddress("a.example.com"), namespace: "default", spec: WebRouteSpec(app: "web"),
            url: "https://a.example.com", state: .ready, reason: nil, certificateSource: nil, certificateEndsAt: nil,
            createdAt: FakeTerminal.now, version: 1)
    }

    /// Its rollout starts, is watched for two polls and then ends.
    private static func daemon(endingAs end: RolloutView.State) -> FakeDaemon {
        var watched = Sample.operation(Sample.rollout(.running, updated: 3))
        watched.watchRemainingMs = 7_400
        return DeployTests.daemon(Sample.rollout(.running, updated: 0))
            .on("GET /v1/operations/op1", .ok(watched), .ok(watched), .ok(Sample.operation(Sample.rollout(end))))
    }

    /// The route does not exist for the first `reads` lists.
    private static func addRoutes(to daemon: FakeDaemon, absentFor reads: Int) throws {
        for _ in 0..<reads { daemon.on("GET /v1/routes", .ok(ItemList<WebRouteView>(items: [], index: 1))) }
        daemon.on("GET /v1/routes", .ok(Sample.list(try route()))).on(putRoute, .ok(try route()))
    }

    @Test func `the address and the remaining time are printed once`() async {
        let result = await hivemind(Self.deploy, daemon: Self.daemon(endingAs: .succeeded))
        let lines = result.err.split(separator: "\n")
        #expect(result.status == 0, "\(result)")
        #expect(result.err.contains("app `web` is ready at:\n  0.0.0.0:8080 -> 80/tcp"), "\(result)")
        #expect(lines.count { $0.hasPrefix("watching release 2 for 8 more seconds; Ctrl-C is safe") } == 1, "\(result)")
    }

    @Test func `a new route exists before Ctrl-C is called safe`() async throws {
        let daemon = Self.daemon(endingAs: .succeeded)
        try Self.addRoutes(to: daemon, absentFor: 4)
        let result = await hivemind(Self.deploy + Self.domain, daemon: daemon)
        #expect(result.status == 0 && result.err.contains("Ctrl-C is safe"), "\(result)")
        #expect(result.err.contains("is ready at:\n  https://a.example.com\n"), "\(result)")
        let written = try #require(daemon.log.firstIndex(of: Self.putRoute))
        #expect(daemon.log[written...].contains("GET /v1/operations/op1"))
        #expect(daemon.log.count { $0 == Self.putRoute } == 1)
    }

    @Test func `Ctrl-C is not called safe while a route is missing`() async {
        let daemon = Self.daemon(endingAs: .succeeded)
            .on("GET /v1/routes", .ok(ItemList<WebRouteView>(items: [], index: 1)))
            .on(Self.putRoute, .problem(Problem(.conflict, "no")))
        let result = await hivemind(Self.deploy + Self.domain, daemon: daemon)
        #expect(result.status == 1 && !result.err.contains("Ctrl-C is safe"), "\(result)")
        #expect(result.err.contains("keep this command running to apply the routes"), "\(result)")
    }

    @Test func `a release that is rolled back leaves no new route`() async throws {
        let daemon = Self.daemon(endingAs: .rolledBack).on("DELETE /v1/routes/a.example.com", .empty)
        try Self.addRoutes(to: daemon, absentFor: 4)
        let result = await hivemind(Self.deploy + Self.domain, daemon: daemon)
        #expect(result.status == 8 && result.err.contains("deleted route `a.example.com`"), "\(result)")
    }

    @Test(arguments: [true, false])
    func `a deploy that only adds a route does not report nothing to change`(isNew: Bool) async throws {
        let daemon = FakeDaemon().on(DeployTests.put, .ok(Sample.app())).on("GET /v1/apps/web", .ok(Sample.app()))
        try Self.addRoutes(to: daemon, absentFor: isNew ? 3 : 0)
        let identity = IdentityView(
            kind: "socket", name: "root", token: nil, role: "admin", namespace: nil, expiresAt: nil, node: "alpha")
        daemon.on("GET /v1/whoami", .ok(identity))
        let result = await hivemind(Self.deploy + Self.domain, daemon: daemon)
        #expect(result.status == 0 && daemon.log.contains(Self.putRoute) == isNew, "\(result)")
        #expect(result.err.contains("nothing to change") == !isNew, "\(result)")
    }
}
