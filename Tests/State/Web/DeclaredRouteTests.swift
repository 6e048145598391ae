// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Routes that are part of a release.
@Suite struct DeclaredRouteTests {
    typealias F = StateFixture
    private static let shop = ObjectKey(name: "shop")
    private let fixture: F

    init() throws {
        fixture = try F()
        try fixture.rise()
    }

    /// - Parameter routes: ports by address.
    private static func service(
        _ name: String, _ routes: [String: UInt16]?, image: String = "web:1", app: String = "shop"
    ) -> ServiceSpec {
        var spec = ServiceSpec(name: name, image: image)
        spec.routes = routes?.map { DeclaredRoute(address: $0.key, spec: WebRouteSpec(app: app, port: $0.value)) }
        return spec
    }

    private func up(_ services: ServiceSpec..., app: String = "shop") throws {
        try expectEqual(fixture.refusal(F.put(app, services)), nil)
        try fixture.endRollout(app, .succeeded)
    }

    private func routes() throws -> [String] {
        try fixture.state.read { try $0.webRoutes() }.map { "\($0.address) \($0.spec.goals[0])" }
    }

    private func add(_ address: String, _ spec: WebRouteSpec) throws {
        let change = PutWebRoute(address: try WebAddress(address), namespace: "default", spec: spec)
        try expectEqual(fixture.refusal(.putWebRoute(change)), nil)
    }

    private func rollBack(to release: Int, app: ObjectKey = shop) throws {
        try expectEqual(fixture.refusal(.rollBackApp(RollBackApp(app: app, release: release))), nil)
        try fixture.endRollout(app.name, .succeeded)
    }

    private func start(_ service: String, id: String, offset: Int) throws {
        try fixture.assign("shop", service, id: id, offset: offset)
        try fixture.record(id, TaskStatus(state: .running, ready: true))
    }

    @Test func `routes follow the release and its rollback, and manual routes stay`() throws {
        try up(Self.service("web", ["a.example": 80, "b.example": 80]))
        try add("manual.example", WebRouteSpec(app: "shop", port: 1))
        let first = try routes()
        try up(Self.service("web", ["a.example": 81, "c.example": 80]))
        try expectEqual(routes(), ["a.example shop/web:81", "c.example shop/web:80", "manual.example shop:1"])
        try expectEqual(fixture.services("shop").map(\.generation), [1])
        try rollBack(to: 1)
        try expectEqual(routes(), first)
        try up(Self.service("web", [:]))
        try expectEqual(routes(), ["manual.example shop:1"])
        try rollBack(to: 1)
        try rollBack(to: 4)
        try expectEqual(routes(), ["manual.example shop:1"])
    }

    @Test func `a deploy that states no routes keeps them, also under a new service name`() throws {
        try up(Self.service("web", ["a.example": 80]))
        try expectEqual(fixture.apply(F.put("shop", [Self.service("web", nil)])).outcome, .done(.unchanged))
        try up(Self.service("shop", nil, image: "web:2"))
        try expectEqual(routes(), ["a.example shop/shop:80"])
    }

    @Test func `a route moves only when its new service is ready, and moves back after a failure`() throws {
        try up(Self.service("old", ["a.example": 80, "gone.example": 80]))
        try start("old", id: "t1", offset: 2)
        let first = try routes()
        let next = Self.service("new", ["a.example": 80, "a.example/api": 80, "new.example": 80])
        try fixture.apply(F.put("shop", [Self.service("old", [:]), next]))
        try expectEqual(routes(), first + ["new.example shop/new:80"])
        try start("new", id: "t2", offset: 3)
        try expectEqual(routes(), ["a.example", "a.example/api", "new.example"].map { "\($0) shop/new:80" })
        try fixture.fail("shop")
        try expectEqual(routes(), first)
    }

    @Test func `a canary changes no route until it is promoted`() throws {
        var web = Self.service("web", ["a.example": 80])
        web.replicas = 2
        try up(web)
        try start("web", id: "t1", offset: 2)
        web.routes?[0].spec.port = 81
        let canary = PutApp(spec: AppSpec(key: Self.shop, services: [web]), canary: .replicas(1))
        try expectEqual(fixture.refusal(.putApp(canary)), nil)
        try expectEqual(routes(), ["a.example shop/web:80"])
        try fixture.apply(.guideRollout(GuideRollout(app: Self.shop, step: .take(.promote))))
        try expectEqual(routes(), ["a.example shop/web:81"])
        try fixture.apply(.guideRollout(GuideRollout(app: Self.shop, step: .take(.abort))))
        try expectEqual(routes(), ["a.example shop/web:80"])
    }

    @Test func `a taken address or a full quota rejects the whole deploy`() throws {
        try up(Self.service("web", ["a.example": 80], app: "other"), app: "other")
        try expectEqual(fixture.refusal(F.put("shop", [Self.service("web", ["a.example": 80])]))?.code, .conflict)
        let foreign = AppSpec(
            key: ObjectKey(namespace: "team", name: "shop"), services: [Self.service("web", ["a.example/x": 80])])
        try expectEqual(fixture.refusal(.putApp(PutApp(spec: foreign)))?.code, .conflict)
        var limits = NamespaceQuota()
        limits.routes = 2
        try fixture.apply(.putQuota(PutQuota(namespace: "default", limits: limits)))
        let two = Self.service("web", ["a.example/x": 80, "a.example/y": 80])
        #expect(try fixture.refusal(F.put("shop", [two])) != nil)
        #expect(try fixture.services("shop").isEmpty)
        try up(Self.service("web", ["b.example": 80]))
        try up(Self.service("web", ["c.example": 80]))
        try expectEqual(routes(), ["a.example other/web:80", "c.example shop/web:80"])
    }

    @Test func `an adopted route survives a rollback to a release from before`() throws {
        try up(Self.service("web", nil))
        try add("a.example", WebRouteSpec(app: "shop", service: "web", port: 80))
        try up(Self.service("web", ["a.example": 81]))
        try rollBack(to: 1)
        try expectEqual(routes(), ["a.example shop/web:80"])
        try up(Self.service("web", [:]))
        #expect(try routes().isEmpty)
    }

    @Test func `a manual change stays until a deploy states the route again`() throws {
        let file = Self.service("web", ["a.example": 80, "b.example": 80])
        try up(file)
        try add("a.example", WebRouteSpec(app: "shop", port: 81))
        try fixture.apply(.removeWebRoute(WebRouteChange(address: try WebAddress("b.example"), namespace: "default")))
        try up(Self.service("web", nil, image: "web:2"))
        try expectEqual(routes(), ["a.example shop/web:81"])
        try up(file)
        try expectEqual(routes(), ["a.example shop/web:80", "b.example shop/web:80"])
    }

    @Test func `a manual login outlasts deploys and rollbacks, and a declared one leaves with its file`() throws {
        func users() throws -> String? { try fixture.state.read { try $0.webRoutes() }.first?.spec.users }
        var file = Self.service("web", ["a.example": 80])
        try up(file)
        try up(Self.service("web", ["a.example": 81]))
        var spec = WebRouteSpec(app: "shop", port: 80)
        spec.users = "staff"
        try add("a.example", spec)
        try expectEqual(fixture.apply(F.put("shop", [file])).outcome, .done(.unchanged))
        try rollBack(to: 1)
        try expectEqual(users(), "staff")
        try add("a.example", WebRouteSpec(app: "shop", port: 80))
        try expectEqual(users(), nil)
        file.routes?[0].spec.users = "guests"
        try up(file)
        try up(Self.service("web", ["a.example": 80]))
        try expectEqual(users(), nil)
    }

    @Test func `kept releases follow the rename and the deletion of the apps that their routes name`() throws {
        try up(F.service("next"), app: "next")
        var web = Self.service("web", ["a.example": 80])
        web.routes?[0].spec.weight = 1
        web.routes?[0].spec.shares = [WebShare(app: "next", port: 80, weight: 1)]
        try up(web)
        try up(Self.service("web", [:]))
        let store = ObjectKey(name: "store")
        try fixture.apply(.renameApp(RenameApp(app: Self.shop, name: "store")))
        try fixture.apply(.renameApp(RenameApp(app: ObjectKey(name: "next"), name: "beta")))
        try rollBack(to: 1, app: store)
        try expectEqual(fixture.state.read { try $0.webRoutes() }.first?.spec.goals.map(\.app), ["store", "beta"])
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "beta"))))
        try expectEqual(fixture.services("store").first?.spec.routes?.first?.spec.goals.map(\.app), ["store"])
        try fixture.apply(.deleteApp(AppChange(app: store)))
        #expect(try routes().isEmpty)
        #expect(try fixture.state.read { try $0.ownedRoutes(of: store) }.isEmpty)
    }

    @Test func `validation rejects a route to another app and an address that is listed twice`() throws {
        for services in [
            [Self.service("web", ["a.example": 80], app: "other")],
            [Self.service("a", ["a.example": 80]), Self.service("b", ["A.example/": 80])],
            [Self.service("web", ["no domain": 80])],
        ] {
            let problem = #expect(throws: Problem.self) {
                try Validation.app(AppSpec(key: Self.shop, services: services))
            }
            expectEqual(problem?.detail.contains(".routes"), true)
        }
    }
}
