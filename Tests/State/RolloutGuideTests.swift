// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// What people say about a release that is coming in, as the state keeps and refuses it.
@Suite struct RolloutGuideTests {
    typealias F = StateFixture
    private let key = ObjectKey(name: "web")

    private func fixture(replicas: Int = 4) throws -> F {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(F.put("web", [F.service("web", replicas: replicas)]))
        return fixture
    }

    private func put(_ image: String, replicas: Int = 4, canary: String? = nil) throws -> Change {
        let spec = AppSpec(key: key, services: [F.service("web", image: image, replicas: replicas)])
        return .putApp(PutApp(spec: spec, canary: try canary.map { try CanaryShare($0) }))
    }

    private func take(_ step: RolloutRequest.Step) -> Change {
        .guideRollout(GuideRollout(app: key, step: .take(step)))
    }
    private func guide(_ fixture: F) throws -> RolloutGuideRow? {
        try fixture.state.read { try $0.rolloutGuide(of: key) }
    }

    @Test func `a canary needs a release that works and replicas beside it`() throws {
        let fixture = try fixture()
        try expectEqual(fixture.refusal(try put("web:2", canary: "10%"))?.code, .conflict, "none has worked yet")
        try fixture.endRollout("web", .succeeded)
        try expectEqual(fixture.refusal(try put("web:2", canary: "4"))?.detail.contains("all 4 replicas"), true)
        try expectEqual(
            fixture.refusal(try put("web:2", replicas: 1, canary: "10%"))?.detail.contains("needs at least two"),
            true)
        try expectEqual(fixture.refusal(try put("web:2", canary: "3")), nil)
        try expectEqual(guide(fixture)?.canary, .replicas(3))
    }

    @Test func `a canary listens where the others do`() throws {
        let fixture = try F()
        try fixture.rise()
        func put(_ service: ServiceSpec, canary: String? = nil) throws -> Change {
            .putApp(
                PutApp(spec: AppSpec(key: key, services: [service]), canary: try canary.map { try CanaryShare($0) }))
        }
        func model(port: Int) throws -> ServiceSpec {
            var model = ServedModelDefinition()
            (model.name, model.runtime, model.image, model.port, model.health) = ("web", "custom", "x:1", port, "/")
            model.replicas = 2
            return try model.service()
        }
        try fixture.apply(try put(try model(port: 8000)))
        try fixture.endRollout("web", .succeeded)
        let refusal = try fixture.refusal(try put(try model(port: 9000), canary: "1"))
        expectEqual(refusal?.detail.contains("port from 8000 to 9000"), true, "\(String(describing: refusal))")
        try fixture.apply(try put(F.service("web", replicas: 2, ports: [F.port(8080, 80)])))
        try fixture.endRollout("web", .succeeded)
        let moved = F.service("web", image: "web:2", replicas: 2, ports: [F.port(8080, 81)])
        try expectEqual(fixture.refusal(try put(moved, canary: "1"))?.detail.contains("port from 80 to 81"), true)
        let more = F.service("web", image: "web:2", replicas: 2, ports: [F.port(8080, 80), F.port(8081, 81)])
        try expectEqual(fixture.refusal(try put(more, canary: "1")), nil)
        // What mends a canary is one, too.
        try expectEqual(fixture.refusal(try put(moved))?.hint?.contains("rollout promote web"), true)
        try fixture.apply(take(.promote))
        try fixture.endRollout("web", .succeeded)
        try expectEqual(fixture.refusal(try put(moved)), nil)
    }

    @Test func `only what is coming in can rest, go on or go back`() throws {
        let fixture = try fixture()
        try expectEqual(fixture.refusal(take(.pause))?.code, .conflict, "there is no release before it")
        try expectEqual(fixture.refusal(take(.abort))?.code, .conflict)
        try fixture.endRollout("web", .succeeded)
        for step in RolloutRequest.Step.allCases {
            try expectEqual(fixture.refusal(take(step))?.code, .conflict, "\(step)")
        }
        try fixture.apply(try put("web:2"))
        try expectEqual(fixture.apply(take(.pause)).outcome, .done(.changed))
        try expectEqual(fixture.apply(take(.pause)).outcome, .done(.unchanged))
        try expectEqual(guide(fixture)?.rest, .paused)
        try expectEqual(fixture.refusal(.restartApp(AppChange(app: key)))?.code, .conflict)
        try fixture.apply(take(.abort))
        try expectEqual(fixture.rollout("web")?.rollingBack, true)
        try expectEqual(guide(fixture), nil)
        try expectEqual(fixture.refusal(take(.promote))?.code, .conflict, "it is going back")
        try expectEqual(fixture.services("web").first?.spec.image, "web:1")
    }

    @Test func `a release that mends a canary is one, and so is one that was stopped`() throws {
        let fixture = try fixture()
        try fixture.endRollout("web", .succeeded)
        try fixture.apply(try put("web:2", canary: "1"))
        try fixture.apply(try put("web:3"))
        try expectEqual(guide(fixture)?.canary, .replicas(1))
        try fixture.apply(.stopApp(AppChange(app: key)))
        try fixture.apply(.startApp(AppChange(app: key)))
        let rollout = try #require(try fixture.rollout("web"))
        #expect(try guide(fixture)?.canary == .replicas(1) && guide(fixture)?.rollout == rollout.id)
        // The same again with another share goes on with the same tasks.
        try fixture.apply(try put("web:3", canary: "50%"))
        try expectEqual(guide(fixture)?.canary, .percent(50))
        try expectEqual(fixture.rollout("web")?.id, rollout.id)
        // Going back on purpose is for all.
        try fixture.apply(.rollBackApp(RollBackApp(app: key, release: 1)))
        try expectEqual(guide(fixture), nil)
    }

    @Test func `stopping an app does not let its canary to all replicas`() throws {
        for next in [Change.restartApp(AppChange(app: key)), try put("web:3")] {
            let fixture = try fixture()
            try fixture.endRollout("web", .succeeded)
            try fixture.apply(try put("web:2", canary: "1"))
            try fixture.apply(.stopApp(AppChange(app: key)))
            try fixture.apply(next)
            let rollout = try #require(try fixture.rollout("web"))
            expectEqual(rollout.state, .running)
            #expect(try guide(fixture)?.canary == .replicas(1) && guide(fixture)?.rollout == rollout.id)
        }
    }

    @Test func `a new version of a file does not have a paused release go on`() throws {
        let fixture = try F()
        try fixture.rise()
        try fixture.apply(.putConfig(PutConfig(config: ObjectKey(name: "c"), data: "1", condition: .none)))
        var service = F.service("web", replicas: 4)
        service.configs = [FileSpec(name: "c", target: "/c")]
        try fixture.apply(F.put("web", [service]))
        try fixture.endRollout("web", .succeeded)
        service.image = "web:2"
        try fixture.apply(F.put("web", [service]))
        try fixture.apply(take(.pause))
        let before = try #require(try fixture.rollout("web")?.id)
        try fixture.apply(.putConfig(PutConfig(config: ObjectKey(name: "c"), data: "2", condition: .none)))
        let rollout = try #require(try fixture.rollout("web"))
        #expect(rollout.id != before && rollout.state == .running)
        #expect(try guide(fixture)?.rest == .paused && guide(fixture)?.rollout == rollout.id)
    }

    @Test(arguments: [(1, [String](), true), (5, [], false), (1, ["data"], false)])
    func `a canary of one replica offers to scale only where that is safe`(
        replicas: Int, volumes: [String], isOffered: Bool
    ) throws {
        let (fixture, key) = (try F(), ObjectKey(namespace: "staging", name: "web"))
        let old = F.service("web", replicas: replicas, volumes: volumes)
        try fixture.apply(.putApp(PutApp(spec: AppSpec(key: key, services: [old]))))
        let id = try #require(try fixture.state.read { try $0.rollout(app: key) }?.id)
        try fixture.apply(.endRollout(EndRollout(id: id, outcome: .succeeded)))
        let new = AppSpec(key: key, services: [F.service("web", image: "web:2", volumes: volumes)])
        let problem = try fixture.refusal(.putApp(PutApp(spec: new, canary: try CanaryShare("1"))))
        expectEqual(problem?.cause, .tooFewReplicas)
        expectEqual(
            problem?.actions?.map(\.command), isOffered ? ["hivemind app scale web 2 --namespace staging"] : nil)
    }

    @Test(arguments: [
        ("10%", 10, 1), ("10%", 11, 2), ("99%", 3, 2), ("1%", 1, 0), ("5", 3, 2), ("2", 10, 2), ("1", 0, 0),
    ])
    func `a share is rounded up and leaves one replica out`(text: String, replicas: Int, expected: Int) throws {
        try expectEqual(CanaryShare(text).count(of: replicas), expected)
        try expectEqual(CanaryShare(text).description, text)
    }

    @Test(arguments: ["0", "0%", "100%", "-1", "x", "", "%", "1.5%", "99999999999999999999"])
    func `what is no share is refused with what to write`(text: String) {
        let problem = #expect(throws: Problem.self) { try CanaryShare(text) }
        #expect(problem?.hint != nil)
    }
}
