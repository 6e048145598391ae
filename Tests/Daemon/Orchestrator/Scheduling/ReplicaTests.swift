// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// Numbers of replicas, and volumes that go with them, through scaling, releases and the loss of nodes.
@Suite struct ReplicaTests {
    private let key = ObjectKey(name: "db")

    private func ground(_ spec: ServiceSpec, nodes: Int = 3) throws -> Ground {
        var ground = try Ground(nodes: nodes)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.deploy(key, [spec])
        _ = try ground.settle(key)
        return ground
    }

    private func spec(_ image: String = "db:1", replicas: Int = 3, volume: String? = "data-{replica}") -> ServiceSpec {
        ServiceSpec(
            name: "db", image: image, replicas: replicas,
            mounts: volume.map { [MountSpec(source: .volume($0), target: "/data")] } ?? [])
    }

    private func scale(_ replicas: Int) -> Change {
        .scaleService(ScaleService(app: key, service: "db", replicas: replicas))
    }

    private func liveness(_ liveness: NodeRow.Liveness, of node: NodeID) -> Change {
        .setLiveness(SetLiveness(items: [SetLiveness.Item(node: node, liveness: liveness)]))
    }

    private func wanted(_ ground: Ground) throws -> [TaskRow] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
    }

    private func numbers(_ ground: Ground) throws -> [Int] { try wanted(ground).compactMap(\.replica).sorted() }

    /// Node and image of each replica.
    private func replicas(_ ground: Ground) throws -> [Int: String] {
        Dictionary(
            try wanted(ground).map { ($0.replica ?? 0, "\($0.node) \($0.image)") }, uniquingKeysWith: { "\($0), \($1)" }
        )
    }

    private func home(of replica: Int, _ ground: Ground) throws -> NodeID {
        try #require(try wanted(ground).first { $0.replica == replica }).node
    }

    // MARK: - Numbers

    @Test func `numbers are the smallest ones: the highest go first, and what is lost is numbered again`() throws {
        var ground = try ground(spec(replicas: 5, volume: nil))
        try expectEqual(numbers(ground), [1, 2, 3, 4, 5])
        for (replicas, expected) in [(2, [1, 2]), (4, [1, 2, 3, 4])] {
            try ground.apply(scale(replicas))
            _ = try ground.settle(key)
            try expectEqual(numbers(ground), expected)
        }
        let lost = try home(of: 2, ground)
        try ground.apply(liveness(.down, of: lost))
        _ = try ground.settle(key)
        try expectEqual(numbers(ground), [1, 2, 3, 4])
        #expect(try home(of: 2, ground) != lost)
    }

    @Test func `a task hands its number to the next one without a gap`() throws {
        var ground = try ground(spec(replicas: 4, volume: nil))
        func isWhole(_ tasks: [TaskRow]) {
            let numbers = tasks.filter { $0.goal == .run }.compactMap(\.replica)
            expectEqual(Set(numbers), [1, 2, 3, 4], "\(numbers)")
        }
        try ground.deploy(key, [spec("db:2", replicas: 4, volume: nil)])
        try expectEqual(ground.settle(key, check: isWhole).fewest, 4)
        try expectEqual(numbers(ground), [1, 2, 3, 4])
        let node = try home(of: 3, ground)
        try ground.apply(.setNode(SetNode(node: node, availability: .drained)))
        try expectEqual(ground.settle(key, check: isWhole).fewest, 4)
        try expectEqual(numbers(ground), [1, 2, 3, 4])
        #expect(try home(of: 3, ground) != node)
    }

    @Test func `of two tasks with one number one goes, and one with a number that is missing comes`() throws {
        var ground = try ground(spec(volume: nil))
        let node = try home(of: 1, ground)
        // Its node was to be empty, and then was not.
        try ground.apply(.setNode(SetNode(node: node, availability: .drained)))
        let second = NewTask(
            id: "second", app: key, service: "db", generation: 1, node: try home(of: 2, ground),
            address: IPv4Address(value: 7))
        try ground.apply(.assignTasks(AssignTasks(tasks: [second])))
        try expectEqual(numbers(ground), [1, 1, 2, 3])
        try ground.apply(.setNode(SetNode(node: node, availability: .active)))
        let third = try #require(try wanted(ground).first { $0.replica == 3 })
        try ground.apply(.stopTasks(StopTasks(tasks: [third.id], reason: Reason(.stopped, "test"))))
        #expect(try ground.settle(key).fewest >= 2)
        try expectEqual(numbers(ground), [1, 2, 3])
    }

    // MARK: - Volumes

    /// Of a replica only one task at a time has not ended.
    private func oneEach(_ tasks: [TaskRow]) {
        let living = tasks.filter { !$0.status.state.isTerminal }.compactMap(\.replica)
        expectEqual(Set(living).count, living.count, "\(living)")
    }

    @Test func `a canary has the highest numbers, each with its volume, until somebody decides`() throws {
        var ground = try ground(spec())
        let homes = try (1...3).map { try home(of: $0, ground) }
        func images() throws -> [String] {
            try wanted(ground).sorted { ($0.replica ?? 0) < ($1.replica ?? 0) }.map(\.image)
        }
        func put(_ image: String, volume: String = "data-{replica}") throws -> Change {
            .putApp(
                PutApp(
                    spec: AppSpec(key: key, services: [spec(image, volume: volume)]), canary: try CanaryShare("1")))
        }
        #expect(throws: Problem.self) { try ground.apply(try put("db:2", volume: "other-{replica}")) }
        try ground.apply(try put("db:2"))
        try expectEqual(ground.settle(key, check: oneEach).fewest, 2, "one at a time")
        try expectEqual(images(), ["db:1", "db:1", "db:2"])
        try expectEqual(ground.state.read { try $0.rolloutGuide(of: key) }?.rest, .canary)
        // Without --canary, this deploy would inherit the canary and still replace every replica.
        let moved = AppSpec(key: key, services: [spec("db:3", volume: "other-{replica}")])
        #expect(throws: Problem.self) { try ground.apply(.putApp(PutApp(spec: moved))) }
        for (replicas, expected) in [(4, ["db:1", "db:1", "db:2", "db:1"]), (2, ["db:1", "db:2"])] {
            try ground.apply(scale(replicas))
            _ = try ground.settle(key, check: oneEach)
            try expectEqual(images().sorted(), expected.sorted())
        }
        try ground.apply(scale(3))
        _ = try ground.settle(key, check: oneEach)
        try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(.promote))))
        _ = try ground.settle(key, check: oneEach)
        try expectEqual(images(), ["db:2", "db:2", "db:2"])
        try expectEqual((1...3).map { try home(of: $0, ground) }, homes)
    }

    @Test func `each replica finds its own volume again, after scaling and in a new release`() throws {
        var ground = try ground(spec())
        let before = try replicas(ground)
        expectEqual(Set(before.values).count, 3, "one on each node: \(before)")
        for replicas in [1, 3] {
            try ground.apply(scale(replicas))
            _ = try ground.settle(key, check: oneEach)
            try expectEqual(numbers(ground), Array(1...replicas))
            try expectEqual(ground.state.read { try $0.volumes() }.map(\.key.name), ["data-1", "data-2", "data-3"])
        }
        try expectEqual(replicas(ground), before)
        try ground.deploy(key, [spec("db:2")])
        let seen = try ground.settle(key, check: oneEach)
        #expect((seen.fewest, seen.most) == (2, 3), "one number at a time")
        try expectEqual(replicas(ground), before.mapValues { $0.replacing("db:1", with: "db:2") })
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
        // A new one goes anywhere.
        try ground.apply(scale(4))
        try expectEqual(ground.settle(key, check: oneEach).refusal, nil)
        try expectEqual(numbers(ground), [1, 2, 3, 4])
    }

    @Test func `a replica whose node is away is not started elsewhere, and gets the release when it is back`() throws {
        var ground = try ground(spec())
        let before = try replicas(ground), away = try home(of: 2, ground)
        try ground.apply(liveness(.down, of: away))
        _ = try ground.settle(key, check: oneEach)
        try expectEqual(replicas(ground), before)
        try ground.deploy(key, [spec("db:2")])
        _ = try ground.settle(key, check: oneEach)
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
        try expectEqual(wanted(ground).filter { $0.image == "db:1" }.map(\.replica), [2])
        try ground.apply(liveness(.ready, of: away))
        _ = try ground.settle(key, check: oneEach)
        try expectEqual(replicas(ground), before.mapValues { $0.replacing("db:1", with: "db:2") })
    }

    @Test func `a volume that had a plain name is another replica's only when its task has ended`() throws {
        var ground = try ground(spec(replicas: 1, volume: "data-2"))
        try ground.deploy(key, [spec("db:2", replicas: 3)])
        _ = try ground.settle(key) { tasks in
            let living = tasks.filter { !$0.status.state.isTerminal }.flatMap { $0.ownSpec.volumes(of: [Int]()) }
            expectEqual(Set(living).count, living.count, "\(living)")
        }
        try expectEqual(numbers(ground), [1, 2, 3])
    }

    @Test func `a replica that is missing with its node holds up no release of the others`() throws {
        var ground = try ground(spec())
        let away = try home(of: 3, ground)
        try ground.apply(scale(2))
        _ = try ground.settle(key, check: oneEach)
        try ground.apply(liveness(.down, of: away))
        try ground.apply(scale(3))
        _ = try ground.settle(key, check: oneEach)
        try ground.deploy(key, [spec("db:2")])
        _ = try ground.settle(key, check: oneEach)
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
        try expectEqual(Set(wanted(ground).map(\.image)), ["db:2"])
        try expectEqual(numbers(ground), [1, 2])
    }

    @Test func `one that has no task yet says which node it waits for`() throws {
        var ground = try ground(spec())
        let before = try replicas(ground), away = try home(of: 2, ground)
        try ground.apply(liveness(.down, of: away))
        try ground.apply(scale(1))
        _ = try ground.settle(key, check: oneEach)
        try ground.apply(scale(3))
        let refusal = try #require(try ground.settle(key, check: oneEach).refusal)
        try expectEqual(numbers(ground), [1, 3])
        expectEqual(refusal.code, .nodeDown)
        #expect(refusal.message.hasPrefix("replica 2 is waiting for node `node-"))
        #expect(refusal.message.contains("`data-2` (is down)"), "\(refusal)")
        // Back again, its old task has yet to end.
        try ground.apply(liveness(.ready, of: away))
        let left = try #require(
            try ground.state.read { try $0.livingTasks(node: away) }.first { $0.replica == 2 && $0.goal == .stop })
        try expectEqual(ground.settle(key).refusal, nil)
        try expectEqual(numbers(ground), [1, 3])
        let ended = TaskReport(task: left.id, status: TaskStatus(state: .stopped))
        try ground.apply(.recordTasks(RecordTasks(reports: [ended])))
        try expectEqual(ground.settle(key, check: oneEach).refusal, nil)
        try expectEqual(replicas(ground), before)
        // Gone for good, it is said how to go on.
        try ground.apply(.removeNode(NodeChange(node: away)))
        let lost = try #require(try ground.settle(key, check: oneEach).refusal)
        expectEqual(lost.code, .volumeElsewhere)
        expectEqual(lost.hint?.contains("hivemind volume restore data-2 --from latest"), true)
    }

    @Test func `a release stops nothing on a node that takes no new tasks`() throws {
        var ground = try ground(spec())
        let node = try home(of: 3, ground)
        try ground.apply(.setNode(SetNode(node: node, availability: .cordoned)))
        try ground.deploy(key, [spec("db:2")])
        _ = try ground.settle(key, check: oneEach)
        try expectEqual(wanted(ground).filter { $0.image == "db:1" }.map(\.replica), [3])
        try ground.apply(.setNode(SetNode(node: node, availability: .active)))
        _ = try ground.settle(key, check: oneEach)
        #expect(try wanted(ground).allSatisfy { $0.image == "db:2" })
    }

    @Test func `a service under a new name waits for the volumes of the old one`() throws {
        var ground = try ground(spec())
        var renamed = spec()
        renamed.name = "store"
        try ground.deploy(key, [renamed])
        _ = try ground.settle(key) { tasks in
            let writers = tasks.filter { !$0.status.state.isTerminal }.map(\.ownSpec.mounts)
            expectEqual(Set(writers).count, writers.count, "\(writers)")
        }
        try expectEqual(wanted(ground).map(\.service), ["store", "store", "store"])
    }

    @Test func `a container gets the volume of its replica and knows its number`() throws {
        let ground = try ground(spec(replicas: 1), nodes: 1)
        let rows = try ground.state.read { try $0.livingTasks(node: "n1") }
        var reconciler = NodeReconciler()
        var desired: [TaskID: TaskRow?] = [:]
        for row in rows { desired[row.id] = .some(row) }
        _ = reconciler.update(desired, now: ground.now)
        _ = reconciler.next(now: ground.now)
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [], attached: [], logged: [])), now: ground.now)
        let starts = reconciler.next(now: ground.now).actions.compactMap { action in
            if case .start(let request) = action { request.service } else { nil }
        }
        expectEqual(starts.map(\.environment), [["HIVEMIND_REPLICA": "1"]])
        expectEqual(starts.first?.mounts, [MountSpec(source: .volume("data-1"), target: "/data")])
    }
}
