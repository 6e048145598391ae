// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Services that begin anew because others do.
@Suite struct FollowerTests {
    typealias F = StateFixture
    private static let app = ObjectKey(name: "shop")

    /// A database, a migration that has ended, a page that restarts with the database, and one that does not.
    private static func services(_ database: String, page: String = "page:1") -> [ServiceSpec] {
        var migrate = F.service("migrate", image: "tools:1"), page = F.service("page", image: page)
        (migrate.restart, migrate.dependsOn) = (.no, [ServiceDependency(service: "db", condition: .healthy)])
        page.dependsOn = [ServiceDependency(service: "db", restart: true)]
        var other = F.service("other", image: "other:1")
        (other.restart, other.dependsOn) = (.no, [ServiceDependency(service: "db")])
        return [F.service("db", image: database), migrate, page, other]
    }

    private func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(F.put("shop", Self.services("db:1")))
        for (offset, name) in ["db", "migrate", "page", "other"].enumerated() {
            try fixture.assign("shop", name, id: "t\(offset)", offset: offset + 2)
            let state = name == "migrate" ? TaskState.stopped : .running
            try fixture.record("t\(offset)", TaskStatus(state: state, ready: name != "migrate", exitCode: 0))
        }
        try fixture.endRollout("shop", .succeeded)
        return fixture
    }

    private func generations(_ fixture: F) throws -> [String: Int] {
        Dictionary(try fixture.services("shop").map { ($0.name, $0.generation) }, uniquingKeysWith: { $1 })
    }

    /// As with `docker compose up`, which starts again what has ended.
    @Test func `what has ended runs again with what it depends on, and what asks for it restarts`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("shop", Self.services("db:2")))
        try expectEqual(generations(fixture), ["db": 2, "migrate": 2, "page": 2, "other": 1])
        try fixture.endRollout("shop", .succeeded)
        try fixture.apply(F.put("shop", Self.services("db:2", page: "page:2")))
        try expectEqual(generations(fixture), ["db": 2, "migrate": 2, "page": 3, "other": 1])
        try expectEqual(fixture.apply(F.put("shop", Self.services("db:2", page: "page:2"))).outcome, .done(.unchanged))
    }

    @Test(arguments: [true, false])
    func `a new config takes along what restarts with its user, unless that goes on`(reloads: Bool) throws {
        let fixture = try fixture()
        let config = ObjectKey(name: "settings")
        try fixture.apply(.putConfig(PutConfig(config: config, data: "a", condition: .none)))
        var services = Self.services("db:1")
        services[0].configs = [FileSpec(name: "settings", target: "/settings")]
        services[0].reloadSignal = reloads ? "SIGHUP" : nil
        try fixture.apply(F.put("shop", services))
        try fixture.endRollout("shop", .succeeded)
        try fixture.apply(.putConfig(PutConfig(config: config, data: "b", condition: .none)))
        try expectEqual(generations(fixture), ["db": 3, "migrate": 2, "page": reloads ? 2 : 3, "other": 1])
    }

    @Test func `a restart takes along what asks for it, and nothing else`() throws {
        let fixture = try fixture()
        try fixture.apply(.changeService(ChangeService(app: Self.app, service: "db", action: .restart)))
        try expectEqual(generations(fixture), ["db": 2, "migrate": 1, "page": 2, "other": 1])
        try fixture.apply(.changeService(ChangeService(app: Self.app, service: "page", action: .restart)))
        try expectEqual(generations(fixture), ["db": 2, "migrate": 1, "page": 3, "other": 1])
    }
}
