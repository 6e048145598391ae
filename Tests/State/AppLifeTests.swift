// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Apps that are stopped, started and taken back to earlier releases, as the state keeps them.
@Suite struct AppLifeTests {
    typealias F = StateFixture
    private let key = ObjectKey(name: "web")

    private func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        return fixture
    }

    private func stop(_ fixture: F) throws -> Applied.Outcome {
        try fixture.apply(.stopApp(AppChange(app: key))).outcome
    }
    private func start(_ fixture: F) throws -> Applied.Outcome {
        try fixture.apply(.startApp(AppChange(app: key))).outcome
    }
    private static func isRollout(_ outcome: Applied.Outcome) -> Bool {
        if case .done(.rollout) = outcome { true } else { false }
    }
    private func isStopped(_ fixture: F) throws -> Bool { try fixture.state.read { try $0.stopTime(of: key) } != nil }
    private func releases(_ fixture: F) throws -> [ReleaseRow] { try fixture.state.read { try $0.releases(of: key) } }

    @Test func `a stopped app keeps its definition, address and ports, and takes no tasks`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web", replicas: 3, ports: [F.port(8080)], volumes: ["data"])]))
        try fixture.endRollout("web", .succeeded)
        let before = try fixture.services("web")
        try expectEqual(stop(fixture), .done(.changed))
        try expectEqual(stop(fixture), .done(.unchanged))
        try expectEqual(fixture.services("web"), before)
        try expectEqual(fixture.ports(), ["web/web 8080"])
        try expectEqual(
            fixture.refusal(F.put("other", [F.service("other", ports: [F.port(8080)])]))?.code, .portConflict)
        // Chosen before it was stopped, and agreed on after.
        try expectEqual(fixture.assign("web", "web", id: "t1", offset: 2).outcome, .done(.unchanged))
        try fixture.apply(.scaleService(ScaleService(app: key, service: "web", replicas: 5)))
        #expect(try isStopped(fixture))
        try expectEqual(start(fixture), .done(.changed), "its release has worked: there is nothing to roll out")
        try expectEqual(start(fixture), .done(.unchanged))
        try expectEqual(fixture.services("web").first?.replicas, 5)
        try expectEqual(fixture.assign("web", "web", id: "t2", offset: 3).outcome, .done(.changed))
    }

    @Test func `a release that was stopped half way is rolled out again by the start, and may still go back`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [F.service("web", image: "web:2")]))
        _ = try stop(fixture)
        try expectEqual(fixture.rollout("web")?.state, .superseded)
        for _ in 0..<12 {
            #expect(Self.isRollout(try start(fixture)))
            _ = try stop(fixture)
        }
        _ = try start(fixture)
        try expectEqual(fixture.rollout("web")?.release, 2)
        try expectEqual(fixture.rollout("web")?.previousRelease, 1, "also after many attempts")
        try fixture.fail("web")
        try expectEqual(fixture.services("web").first?.spec.image, "web:1")
    }

    @Test func `an app that is stopped while it goes back starts as what it went back to`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [F.service("web", image: "web:2")]))
        try fixture.fail("web")
        _ = try stop(fixture)
        try expectEqual(fixture.rollout("web")?.state, .rolledBack)
        try expectEqual(start(fixture), .done(.changed))
        try expectEqual(fixture.services("web").first?.spec.image, "web:1")
    }

    @Test func `deploying, restarting and rolling back a stopped app start it, also with nothing new`() throws {
        let fixture = try fixture()
        let put = F.put("web", [F.service("web")])
        try fixture.apply(put)
        try fixture.endRollout("web", .succeeded)
        for change in [put, .restartApp(AppChange(app: key)), .rollBackApp(RollBackApp(app: key, release: 1))] {
            _ = try stop(fixture)
            #expect(Self.isRollout(try fixture.apply(change).outcome), "\(change)")
            #expect(try !isStopped(fixture))
            try fixture.endRollout("web", .succeeded)
        }
        _ = try stop(fixture)
        // A refusal leaves it as it was.
        try fixture.apply(F.put("other", [F.service("other", ports: [F.port(80)])]))
        try expectEqual(fixture.refusal(F.put("web", [F.service("web", ports: [F.port(80)])]))?.code, .portConflict)
        #expect(try isStopped(fixture))
    }

    @Test func `going back brings image and settings of a release, keeps the replicas and is a release of its own`()
        throws
    {
        let fixture = try fixture()
        var first = F.service("web", replicas: 2, ports: [F.port(8080)])
        first.environment = ["A": "1"]
        try fixture.apply(F.put("web", [first]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [F.service("web", image: "web:2", replicas: 2)]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(.scaleService(ScaleService(app: key, service: "web", replicas: 7)))
        try fixture.apply(.rollBackApp(RollBackApp(app: key, release: 1)))
        let now = try #require(try fixture.services("web").first)
        expectEqual(now.spec.imageDigest, "sha256:web:1")
        expectEqual(now.spec.environment, ["A": "1"])
        expectEqual(now.replicas, 7)
        try expectEqual(releases(fixture).map(\.number), [3, 2, 1])
        try expectEqual(releases(fixture).map(\.rollbackTo), [1, nil, nil])
        try expectEqual(fixture.refusal(.rollBackApp(RollBackApp(app: key, release: 9)))?.code, .notFound)
    }

    @Test func `a port that another app has by now is refused by name before anything changes`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web", ports: [F.port(8080)])]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [F.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("thief", [F.service("thief", ports: [F.port(8080)])]))
        let before = try fixture.services("web")
        let refusal = try fixture.refusal(.rollBackApp(RollBackApp(app: key, release: 1)))
        expectEqual(refusal?.detail, "port 8080/tcp is published by app `thief`")
        try expectEqual(fixture.services("web"), before)
    }

    @Test func `a release that was given up is remembered as it was, and what ran after it too`() throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [F.service("web", image: "web:2")]))
        try fixture.fail("web")
        try fixture.endRollout("web", .rolledBack)
        let newest = try #require(try releases(fixture).first)
        expectEqual(newest.services.map(\.image), ["web:2"])
        expectEqual(newest.inForce.map(\.image), ["web:1"])
        expectEqual(newest.rollout?.state, .rolledBack)
        expectEqual(newest.rollout?.reason?.message, "keeps ending")
    }

    @Test func `a release says who asked for it, whatever the app is called since`() throws {
        let fixture = try fixture()
        func record(_ actor: String, _ index: UInt64) throws {
            var act = Act(at: fixture.now, actor: actor, what: "put", kind: "app", namespace: "default", name: "web")
            act.writes = [index]
            try fixture.apply(.recordActs(RecordActs(acts: [act])))
        }
        let first = try fixture.apply(F.put("web", [F.service("web")])).index
        _ = try stop(fixture)
        let started = try fixture.apply(.startApp(AppChange(app: key))).index
        try record("bob", started)
        try expectEqual(releases(fixture).map(\.author), [nil], "who starts it did not make it")
        try record("ann", first)
        try expectEqual(releases(fixture).map(\.author), ["ann"])
        try fixture.endRollout("web", .succeeded)
        let second = try fixture.apply(F.put("web", [F.service("web", image: "web:2")])).index
        try expectEqual(releases(fixture).map(\.author), [nil, "ann"])
        try record("ci", second)
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(.renameApp(RenameApp(app: key, name: "shop")))
        let renamed = try fixture.state.read { try $0.releases(of: ObjectKey(name: "shop")) }
        expectEqual(renamed.map(\.author), ["ci", "ann"])
    }

    @Test func `nothing is left of a deleted app, and notes go with their releases`() async throws {
        let fixture = try fixture()
        try fixture.apply(F.put("web", [F.service("web")]))
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(F.put("web", [F.service("web", image: "web:2")]))
        try fixture.endRollout("web", .succeeded)
        for number in 0..<12 {
            try fixture.apply(.rollBackApp(RollBackApp(app: key, release: number + 1)))
            try fixture.endRollout("web", .succeeded)
        }
        try expectEqual(releases(fixture).count, 10)
        try await expectEqual(fixture.state.query("SELECT count(*) FROM release_notes").rows, [[.integer(10)]])
        _ = try stop(fixture)
        try fixture.apply(.deleteApp(AppChange(app: key)))
        try fixture.apply(.removeApp(AppChange(app: key)))
        #expect(try await !fixture.dump().contains { $0.hasPrefix("release_notes") || $0.hasPrefix("stopped_apps") })
    }
}
