// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Releases that go to a share of the replicas, or rest on the way. `Ground` reads the state anew for each step, as a new leader
/// does: none of it may hang on who decided before.
@Suite struct RestingRolloutTests {
    private let key = ObjectKey(name: "web")

    private func spec(_ image: String, _ replicas: Int = 4, _ update: UpdateRules? = nil) -> ServiceSpec {
        ServiceSpec(name: "web", image: image, replicas: replicas, update: update)
    }

    private func put(_ spec: ServiceSpec, canary: String? = nil) throws -> Change {
        .putApp(PutApp(spec: AppSpec(key: key, services: [spec]), canary: try canary.map { try CanaryShare($0) }))
    }

    /// Release 1 runs on all replicas.
    private func begun(_ spec: ServiceSpec) throws -> Ground {
        var ground = try Ground(nodes: 4)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(try put(spec))
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).state, .succeeded)
        return ground
    }

    /// And release 2 on one of four, which is well.
    private func canary() throws -> Ground {
        var ground = try begun(spec("web:1"))
        try ground.apply(try put(spec("web:2"), canary: "25%"))
        let seen = try ground.settle(key)
        expectEqual(seen.fewest, 4)
        expectEqual(seen.most, 5)
        try expectEqual(images(ground), ["web:1": 3, "web:2": 1])
        try expectEqual(guide(ground)?.rest, .canary)
        return ground
    }

    private func take(_ step: RolloutRequest.Step, _ ground: inout Ground) throws {
        try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(step))))
    }

    private func rollout(_ ground: Ground) throws -> RolloutRow {
        try #require(try ground.state.read { try $0.rollout(app: key) })
    }

    private func guide(_ ground: Ground) throws -> RolloutGuideRow? {
        try ground.state.read { try $0.rolloutGuide(of: key) }
    }

    private func tasks(_ ground: Ground) throws -> [TaskRow] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
    }

    private func images(_ ground: Ground) throws -> [String: Int] {
        Dictionary(try tasks(ground).map { ($0.spec.image, 1) }, uniquingKeysWith: +)
    }

    @Test func `a canary goes on with all when it is promoted`() throws {
        var ground = try canary()
        // However long it took to decide.
        ground.now = ground.now + 86_400_000
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).state, .running)
        try take(.promote, &ground)
        let seen = try ground.settle(key)
        expectEqual(seen.fewest, 4)
        expectEqual(seen.most, 5)
        try expectEqual(images(ground), ["web:2": 4])
        try expectEqual(rollout(ground).state, .succeeded)
        try expectEqual(guide(ground), nil)
    }

    @Test func `a canary that is taken back leaves those alone that never had it`() throws {
        var ground = try canary()
        let old = Set(try tasks(ground).filter { $0.spec.image == "web:1" }.map(\.id))
        try take(.abort, &ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 4])
        #expect(Set(try tasks(ground).map(\.id)).isSuperset(of: old))
        try expectEqual(rollout(ground).state, .rolledBack)
    }

    @Test func `a canary whose task keeps ending goes back by itself, also after days`() throws {
        var ground = try canary()
        ground.now = ground.now + 86_400_000
        let task = try #require(try tasks(ground).first { $0.spec.image == "web:2" })
        let status = TaskStatus(state: .running, restarts: Rollout.restartsUntilCrashLoop, startedAt: ground.now)
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: status)])))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 4])
        try expectEqual(rollout(ground).reason?.code, .crashLoop)
    }

    @Test func `both releases grow and shrink with the service`() throws {
        var ground = try canary()
        for (replicas, expected) in [
            (12, ["web:1": 9, "web:2": 3]), (2, ["web:1": 1, "web:2": 1]), (1, ["web:1": 1]),
        ] {
            try ground.apply(.scaleService(ScaleService(app: key, service: "web", replicas: replicas)))
            _ = try ground.settle(key)
            try expectEqual(images(ground), expected)
        }
    }

    @Test func `scaling a canary to nothing does not bring it to all`() throws {
        var ground = try canary()
        try ground.apply(.scaleService(ScaleService(app: key, service: "web", replicas: 0)))
        _ = try ground.settle(key)
        #expect(try tasks(ground).isEmpty)
        try expectEqual(rollout(ground).state, .running)
        try ground.apply(.scaleService(ScaleService(app: key, service: "web", replicas: 4)))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 3, "web:2": 1])
    }

    @Test func `what a canary's release leaves out runs until it is promoted`() throws {
        var ground = try Ground(nodes: 4)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let db = ServiceSpec(name: "db", image: "db:1", mounts: [MountSpec(source: .volume("data"), target: "/data")])
        try ground.deploy(key, [db, spec("web:1")])
        _ = try ground.settle(key)
        try ground.apply(try put(spec("web:2"), canary: "1"))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["db:1": 1, "web:1": 3, "web:2": 1])
        try take(.promote, &ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 4])
    }

    @Test func `what a canary's release leaves out is made up for when its node dies`() throws {
        var ground = try Ground(nodes: 4)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, [ServiceSpec(name: "cache", image: "cache:1", replicas: 2), spec("web:1")])
        _ = try ground.settle(key)
        try ground.apply(try put(spec("web:2"), canary: "1"))
        _ = try ground.settle(key)
        let lost = try #require(try tasks(ground).first { $0.service == "cache" })
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: lost.node, liveness: .down)])))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["cache:1": 2, "web:1": 3, "web:2": 1])
        #expect(try !ground.places(key).contains(lost.node.raw))
        try take(.promote, &ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 4])
    }

    @Test func `what a node takes with it comes back as the release it was`() throws {
        for image in ["web:1", "web:2"] {
            var ground = try canary()
            let node = try #require(try tasks(ground).first { $0.spec.image == image }?.node)
            try ground.apply(.setLiveness(SetLiveness(items: [.init(node: node, liveness: .down)])))
            _ = try ground.settle(key)
            try expectEqual(images(ground), ["web:1": 3, "web:2": 1])
            #expect(try !ground.places(key).contains(node.raw))
        }
    }

    @Test func `a paused release rests where it is and then goes on`() throws {
        var ground = try begun(spec("web:1"))
        try ground.apply(try put(spec("web:2")))
        // One is replaced, and the next has begun.
        _ = try ground.settle(key, steps: 3)
        try take(.pause, &ground)
        let seen = try ground.settle(key)
        #expect(seen.fewest >= 4)
        let resting = try images(ground)
        expectEqual(resting.count, 2)
        expectEqual(resting.values.reduce(0, +), 4)
        ground.now = ground.now + 86_400_000
        _ = try ground.settle(key)
        try expectEqual(images(ground), resting)
        try take(.resume, &ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 4])
    }

    @Test func `a failure pauses where the rules say so, and is tried again when it goes on`() throws {
        let rules = UpdateRules(failureAction: .pause)
        var ground = try begun(spec("web:1", 4, rules))
        try ground.apply(try put(spec("web:2", 4, rules)))
        _ = try ground.settle(key, steps: 1)
        let task = try #require(try tasks(ground).first { $0.spec.image == "web:2" })
        let status = TaskStatus(state: .failed, reason: Reason(.startFailed, "no such file"))
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: status)])))
        _ = try ground.settle(key, steps: 1)
        try expectEqual(guide(ground)?.reason?.message, "no such file")
        try expectEqual(rollout(ground).state, .running)
        try take(.resume, &ground)
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 4])
        #expect(try !tasks(ground).map(\.id).contains(task.id))
    }

    @Test func `a release that finds no node pauses where the rules say so`() throws {
        let rules = UpdateRules(failureAction: .pause)
        var ground = try begun(spec("web:1", 4, rules))
        var next = spec("web:2", 4, rules)
        next.placement = Placement(constraints: ["node.id == n9"])
        try ground.apply(try put(next))
        _ = try ground.settle(key, steps: 1)
        ground.now = ground.now + 3_600_000
        _ = try ground.settle(key)
        try expectEqual(guide(ground)?.reason?.code, .deadlineExceeded)
        try expectEqual(rollout(ground).state, .running)
        try expectEqual(images(ground), ["web:1": 4])
    }

    @Test func `a release goes past as many failures as its rules allow`() throws {
        for (rules, state) in [
            (UpdateRules(maxFailurePermille: 250), RolloutView.State.succeeded),
            (UpdateRules(failureAction: .continue), .succeeded), (UpdateRules(maxFailurePermille: 249), .rolledBack),
        ] {
            var ground = try begun(spec("web:1", 4, rules))
            try ground.apply(try put(spec("web:2", 4, rules)))
            _ = try ground.settle(key, steps: 1)
            let task = try #require(try tasks(ground).first { $0.spec.image == "web:2" })
            let status = TaskStatus(state: .failed, reason: Reason(.startFailed, "no such file"))
            try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: status)])))
            _ = try ground.settle(key)
            try expectEqual(rollout(ground).state, state, "\(rules)")
        }
    }

    @Test func `so many are replaced at a time, in the order that was asked for`() throws {
        for (rules, fewest, most) in [
            (UpdateRules(parallelism: 2), 4, 6), (UpdateRules(parallelism: 0), 4, 8),
            (UpdateRules(order: .stopFirst), 3, 4), (UpdateRules(parallelism: 3, order: .stopFirst), 1, 4),
        ] {
            var ground = try begun(spec("web:1", 4, rules))
            try ground.apply(try put(spec("web:2", 4, rules)))
            let seen = try ground.settle(key)
            #expect(seen.fewest == fewest && seen.most == most, "\(rules): \(seen)")
            try expectEqual(images(ground), ["web:2": 4])
        }
    }

    @Test func `the next replicas wait for the delay`() throws {
        let rules = UpdateRules(delayMilliseconds: 60_000)
        var ground = try begun(spec("web:1", 2, rules))
        try ground.apply(try put(spec("web:2", 2, rules)))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 1, "web:2": 1])
        ground.now = ground.now + 60_000
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 2])
        try expectEqual(rollout(ground).state, .succeeded)
    }

    @Test(arguments: UInt64(1)...30)
    func `whatever people do on the way, each release has its share in the end`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var ground = try begun(spec("web:1"))
        var image = 1
        for _ in 0..<8 {
            let replicas = try #require(try ground.state.read { try $0.services(of: key) }.first?.replicas)
            image += 1
            let change: Change =
                switch Int.random(in: 0..<6, using: &random) {
                case 0:
                    .scaleService(
                        ScaleService(app: key, service: "web", replicas: Int.random(in: 2...9, using: &random)))
                case 1: .guideRollout(GuideRollout(app: key, step: .take(.pause)))
                case 2: .guideRollout(GuideRollout(app: key, step: .take(.resume)))
                case 3:
                    .setNode(SetNode(node: "n1", availability: Bool.random(using: &random) ? .drained : .active))
                default: try put(spec("web:\(image)", replicas), canary: Bool.random(using: &random) ? "30%" : "1")
                }
            // Such as to pause what is not under way.
            do { try ground.apply(change) } catch is Problem {}
            _ = try ground.settle(key, steps: Int.random(in: 1...6, using: &random))
        }
        _ = try ground.settle(key)
        let service = try #require(try ground.state.read { try $0.services(of: key) }.first)
        try expectEqual(tasks(ground).count, service.replicas, "seed \(seed)")
        if let guide = try guide(ground), let canary = guide.canary, guide.pausedAt == nil {
            let new = try tasks(ground).count { $0.generation == service.generation }
            expectEqual(new, canary.count(of: service.replicas), "seed \(seed)")
        }
        if try rollout(ground).state == .running { try take(.promote, &ground) }
        _ = try ground.settle(key)
        #expect(try tasks(ground).allSatisfy { $0.generation == service.generation }, "seed \(seed)")
        try expectEqual(rollout(ground).state, .succeeded, "seed \(seed)")
    }
}
