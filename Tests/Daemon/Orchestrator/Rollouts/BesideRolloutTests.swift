// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Releases that run whole beside the one before until all traffic goes over.
@Suite struct BesideRolloutTests {
    private let key = ObjectKey(name: "web")

    private func spec(_ image: String, _ replicas: Int = 3, keep: Int64? = 60_000) -> ServiceSpec {
        ServiceSpec(
            name: "web", image: image, replicas: replicas,
            update: UpdateRules(mode: .blueGreen, keepOldMilliseconds: keep))
    }

    /// Release 1 runs, and release 2 has been asked for.
    private func updating(_ next: ServiceSpec? = nil, from first: ServiceSpec? = nil) throws -> Ground {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, [first ?? spec("web:1")])
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).state, .succeeded)
        try ground.deploy(key, [next ?? spec("web:2")])
        return ground
    }

    private func rollout(_ ground: Ground) throws -> RolloutRow {
        try #require(try ground.state.read { try $0.rollout(app: key) })
    }

    private func images(_ ground: Ground) throws -> [String: Int] {
        let wanted = try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
        return Dictionary(wanted.map { ($0.spec.image, 1) }, uniquingKeysWith: +)
    }

    /// What requests reach, by the tables that every node makes.
    private func answering(_ ground: Ground) throws -> [String: Int] {
        try ground.state.read { state in
            let reached = Set(try Tables.make(state, index: 1).balancing.services.flatMap(\.endpoints))
            let tasks = try state.tasks(app: key).filter { reached.contains($0.address) }
            return Dictionary(tasks.map { ($0.spec.image, 1) }, uniquingKeysWith: +)
        }
    }

    @Test func `all traffic goes over in one step, once all new tasks are well`() throws {
        var ground = try updating()
        var seen: Set<[String: Int]> = []
        for _ in 0..<30 {
            _ = try ground.settle(key, steps: 1)
            seen.insert(try answering(ground))
        }
        expectEqual(seen, [["web:1": 3], ["web:2": 3]])
        try expectEqual(rollout(ground).state, .succeeded)
    }

    @Test func `a release that interrupts a rolling update finishes`() throws {
        let rolling = { (image: String) in ServiceSpec(name: "web", image: image, replicas: 8) }
        var ground = try updating(rolling("web:2"), from: rolling("web:1"))
        _ = try ground.settle(key, steps: 12)
        try expectEqual(images(ground).count, 2)
        try ground.deploy(key, [spec("web:3", 8)])
        _ = try ground.settle(key)
        try expectEqual(rollout(ground).state, .succeeded)
        try expectEqual(answering(ground), ["web:3": 8])
    }

    @Test func `the old tasks are kept for a while and then end`() throws {
        var ground = try updating()
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 3, "web:2": 3])
        let picture = try #require(try ground.state.read { try AppPicture($0, key) })
        #expect(picture.keptUntil != nil)
        let wake = try #require(Rollout.next(picture, now: ground.now).wakeAt)
        #expect(wake > ground.now && wake - ground.now <= 60_001)
        ground.now = wake
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:2": 3])
        try expectEqual(answering(ground), ["web:2": 3])
    }

    @Test func `going back while they are kept gives them the traffic at once`() throws {
        for change in [
            Change.rollBackApp(RollBackApp(app: key, release: 1)),
            .guideRollout(GuideRollout(app: key, step: .take(.abort))),
        ] {
            var ground = try updating()
            _ = try ground.settle(key)
            let kept = try ground.state.read { try $0.tasks(app: key) }.filter { $0.spec.image == "web:1" }.map(\.id)
            try ground.apply(change)
            try expectEqual(answering(ground), ["web:1": 3], "before anybody did anything")
            _ = try ground.settle(key)
            try expectEqual(images(ground), ["web:1": 3])
            try expectEqual(ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }.map(\.id), kept)
            try expectEqual(rollout(ground).state, .succeeded)
            try expectEqual(ground.state.read { try $0.releases(of: key) }.first?.rollbackTo, 1)
        }
    }

    @Test func `nobody goes back at once to tasks whose nodes are down`() throws {
        var ground = try updating()
        _ = try ground.settle(key)
        let nodes = ["n1", "n2", "n3"] as [NodeID]
        try ground.apply(.setLiveness(SetLiveness(items: nodes.map { .init(node: $0, liveness: .down) })))
        #expect(throws: Problem.self) { try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(.abort)))) }
    }

    @Test func `what is kept leaves a node that is to be empty`() throws {
        var ground = try updating(spec("web:2", keep: 3_600_000))
        _ = try ground.settle(key)
        try ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        _ = try ground.settle(key)
        #expect(try !ground.places(key).contains("n1"))
        try expectEqual(images(ground), ["web:1": 2, "web:2": 3])
    }

    @Test func `what is kept has no traffic under another name of the app either`() throws {
        var ground = try updating()
        _ = try ground.settle(key)
        try ground.apply(.renameApp(RenameApp(app: key, name: "shop")))
        let tasks = try ground.state.read { try $0.tasks(app: ObjectKey(name: "shop")) }.filter { $0.goal == .run }
        expectEqual(tasks.filter(\.isQuiet).map(\.spec.image), ["web:1", "web:1", "web:1"])
    }

    @Test func `a pause right after the switch has nothing made up for that was left`() throws {
        var ground = try Ground(nodes: 3)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, [spec("web:1"), ServiceSpec(name: "log", image: "log:1")])
        _ = try ground.settle(key)
        try ground.deploy(key, [spec("web:2")])
        for _ in 0..<30 where try answering(ground)["web:2"] == nil { _ = try ground.settle(key, steps: 1) }
        try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(.pause))))
        _ = try ground.settle(key, steps: 5)
        try expectEqual(images(ground), ["log:1": 1, "web:1": 3, "web:2": 3])
    }

    @Test func `a release that does not get well never had any traffic`() throws {
        var ground = try updating()
        _ = try ground.settle(key, steps: 1)
        let task = try #require(try ground.state.read { try $0.tasks(app: key) }.first { $0.spec.image == "web:2" })
        let status = TaskStatus(state: .failed, reason: Reason(.startFailed, "no such file"))
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: status)])))
        for _ in 0..<20 {
            _ = try ground.settle(key, steps: 1)
            try expectEqual(answering(ground), ["web:1": 3])
        }
        try expectEqual(rollout(ground).state, .rolledBack)
        try expectEqual(images(ground), ["web:1": 3])
    }

    @Test func `both releases make up for a node, and follow the number of replicas`() throws {
        var ground = try updating()
        _ = try ground.settle(key, steps: 1)
        try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(.pause))))
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: "n1", liveness: .down)])))
        try ground.apply(.scaleService(ScaleService(app: key, service: "web", replicas: 4)))
        _ = try ground.settle(key)
        try expectEqual(images(ground), ["web:1": 4, "web:2": 4])
        #expect(try !ground.places(key).contains("n1"))
        try expectEqual(answering(ground), ["web:1": 4])
        try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(.resume))))
        _ = try ground.settle(key)
        try expectEqual(answering(ground), ["web:2": 4])
    }

    @Test func `the next release takes the place of one that has yet to get its traffic`() throws {
        for next in [spec("web:3"), ServiceSpec(name: "web", image: "web:3", replicas: 3)] {
            var ground = try updating()
            _ = try ground.settle(key, steps: 1)
            try ground.deploy(key, [next])
            _ = try ground.settle(key) { tasks in
                #expect(tasks.filter { $0.goal == .run && $0.status.ready && !$0.isQuiet }.count >= 3)
            }
            ground.now = ground.now + 60_000
            _ = try ground.settle(key)
            try expectEqual(images(ground), ["web:3": 3])
            try expectEqual(answering(ground), ["web:3": 3])
        }
    }

    @Test func `what writes a volume or has a port of its node is refused`() throws {
        var volume = spec("web:2")
        volume.mounts = [MountSpec(source: .volume("data"), target: "/data")]
        var port = spec("web:2")
        port.ports = [PortSpec(hostPort: 80, containerPort: 80, mode: .host)]
        for service in [volume, port] {
            #expect(throws: Problem.self) { try Validation.service(service) }
            var ground = try updating()
            #expect(throws: Problem.self) { try ground.deploy(key, [service]) }
        }
    }

    @Test(arguments: [(400, 600, 0), (500, 600, 3)])
    func `a forecast knows that both need room`(old: Int, new: Int, unplaced: Int) throws {
        var first = spec("web:1"), next = spec("web:2")
        first.resources.reservedCpuMillis = old
        next.resources.reservedCpuMillis = new
        let ground = try updating(next, from: first)
        let forecast = try ground.state.read { state in
            let picture = try #require(try AppPicture(state, key))
            let scheduler = Scheduler(try ClusterPicture(state), now: ground.now)
            return try DeployForecast(picture, scheduler) { try state.addresses(in: $0.subnet) }
        }
        expectEqual(forecast.services.first?.unplaced, unplaced)
        expectEqual(forecast.services.first?.interruption, ServicePlanView.Interruption.none)
    }
}
