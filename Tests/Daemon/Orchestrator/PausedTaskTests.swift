// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Tasks whose processes are frozen, as their node and the cluster treat them.
@Suite struct PausedTaskTests {
    private let now = Timestamp(milliseconds: 1_700_000_100_000)
    private let key = ObjectKey(name: "web")

    /// A node with one task that runs and answers.
    private func running(isFrozen: Bool = false) throws -> (NodeReconciler, TaskRow) {
        let status = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7, startedAt: now)
        let row = try TaskRow.sample(status: status)
        var reconciler = NodeReconciler()
        _ = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        var container = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .running(pid: 7), startedAt: now)
        container.isPaused = isFrozen
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [container], attached: [], logged: [])), now: now)
        return (reconciler, row)
    }

    private func pauses(_ actions: [Action]) -> [Bool] {
        actions.compactMap { if case .pause(_, _, let isFrozen) = $0 { isFrozen } else { nil } }
    }

    @Test func `a task is frozen once, says so, and goes on when it may`() throws {
        var (reconciler, row) = try running()
        #expect(pauses(reconciler.next(now: now).actions).isEmpty)
        row.isPaused = true
        row.status.ready = false
        _ = reconciler.update([row.id: row], now: now)
        expectEqual(pauses(reconciler.next(now: now).actions), [true])
        #expect(pauses(reconciler.next(now: now).actions).isEmpty, "it is under way")
        _ = reconciler.observe(.paused("t.0", true), now: now)
        let report = try #require(reconciler.next(now: now).reports.last)
        expectEqual(report.status.reason?.code, .paused)
        #expect(!report.status.ready)
        expectEqual(report.status.state, .running)

        row.isPaused = false
        row.status = report.status
        _ = reconciler.update([row.id: row], now: now)
        expectEqual(pauses(reconciler.next(now: now).actions), [false])
        _ = reconciler.observe(.paused("t.0", false), now: now)
        let awake = try #require(reconciler.next(now: now).reports.last)
        #expect(awake.status.ready)
        expectEqual(awake.status.reason, nil)
    }

    @Test func `what cannot be frozen says why and is tried again later`() throws {
        var (reconciler, row) = try running()
        row.isPaused = true
        row.status.ready = false
        _ = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(.pauseFailed("t.0", true, Reason(.internal, "no freezer")), now: now)
        let output = reconciler.next(now: now)
        #expect(pauses(output.actions).isEmpty)
        expectEqual(output.reports.last?.status.reason?.message.contains("no freezer"), true)
        expectEqual(pauses(reconciler.next(now: now + 10_000).actions), [true])
    }

    @Test(arguments: [true, false])
    func `a daemon that starts again finds it as it was and makes it as it is wanted`(isWanted: Bool) throws {
        var (reconciler, row) = try running(isFrozen: true)
        row.isPaused = isWanted
        _ = reconciler.update([row.id: row], now: now)
        expectEqual(pauses(reconciler.next(now: now).actions), (isWanted ? [] : [false]))
    }

    @Test func `a frozen task that is to stop goes on first, to answer and to hear of it`() throws {
        var (reconciler, row) = try running(isFrozen: true)
        row.isPaused = true
        _ = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        row.goal = .stop
        row.isPaused = false
        _ = reconciler.update([row.id: row], now: now)
        expectEqual(pauses(reconciler.next(now: now).actions), [false])
    }

    private func ground() throws -> Ground {
        var ground = try Ground(nodes: 2)
        for number in 1...2 {
            var node = Ground.node(number)
            node.version = BuildInfo.version
            try ground.apply(.putNode(node))
        }
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        return ground
    }

    private func tasks(_ ground: Ground) throws -> [TaskRow] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
    }

    @Test func `a container frozen from outside is reported as paused`() throws {
        var cluster: Ground = try ground()
        try cluster.deploy(key, [ServiceSpec(name: "web", image: "web:1")])
        _ = try cluster.settle(key)
        let task: TaskRow = try #require(try tasks(cluster).first)
        let meta: MetaRow = try cluster.state.read { try $0.meta() }
        var core = NodeCore(node: task.node, state: cluster.state, seed: 1, meta: meta)
        _ = try core.step(.leadership(NodeCore.Leadership(isReady: false, hasLeader: true)), now: now)
        _ = try core.step(.current(at: meta.appliedIndex), now: now)
        var container = ObservedContainer(
            id: ContainerID(task: task.id, attempt: 0), task: task.id, attempt: 0, state: .running(pid: 7),
            startedAt: now)
        container.isPaused = true
        let inventory = Inventory(token: 0, containers: [container], attached: [], logged: [])
        let effects: [NodeCore.Effect] = try core.step(.observed(.inventory(inventory)), now: now)
        var codes: [Reason.Code] = []
        for case .propose(let proposals) in effects {
            for proposal in proposals {
                let command: Command = try Command(decoding: proposal.payload)
                guard case .recordTasks(let body) = command.change else { continue }
                for report in body.reports {
                    if let reason = report.status.reason { codes.append(reason.code) }
                }
            }
        }
        expectEqual(codes, [.paused])
    }

    @Test func `nothing is started in place of a paused task, and nothing leads to it`() throws {
        var ground = try ground()
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:1", replicas: 2)])
        _ = try ground.settle(key)
        let before = try tasks(ground)
        let paused = try #require(before.first)
        try ground.apply(.pauseTasks(PauseTasks(tasks: [paused.id], paused: true)))
        let served = try ground.state.read { try Tables.make($0, index: 1) }.balancing.services.first?.endpoints
        expectEqual(served, before.dropFirst().map(\.address))
        _ = try ground.settle(key)
        try expectEqual(tasks(ground).map(\.id), before.map(\.id))
        // A new release takes its place like any other's.
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:2", replicas: 2)])
        _ = try ground.settle(key)
        #expect(try tasks(ground).allSatisfy { $0.image == "web:2" && !$0.isPaused })
        try expectEqual(ground.state.read { try $0.rollout(app: key) }?.state, .succeeded)
    }

    @Test func `a new task that is paused before it answered does not take another's place`() throws {
        var ground = try ground()
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:1")])
        _ = try ground.settle(key)
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:2")])
        _ = try ground.settle(key, steps: 1)
        let new = try #require(try tasks(ground).first { $0.image == "web:2" })
        func report(_ ready: Bool, _ health: TaskHealth) -> Change {
            let status = TaskStatus(state: .running, ready: ready, pid: 7, startedAt: ground.now)
            return .recordTasks(RecordTasks(reports: [TaskReport(task: new.id, status: status, health: health)]))
        }
        try ground.apply(report(false, .starting))
        try ground.apply(.pauseTasks(PauseTasks(tasks: [new.id], paused: true)))
        _ = try ground.settle(key)
        try expectEqual(tasks(ground).map(\.image).sorted(), ["web:1", "web:2"])
        try ground.apply(.pauseTasks(PauseTasks(tasks: [new.id], paused: false)))
        try ground.apply(report(true, .none))
        _ = try ground.settle(key)
        try expectEqual(tasks(ground).map(\.image), ["web:2"])
    }

    @Test func `one service stops and starts while the others go on`() throws {
        var ground = try ground()
        let services = [
            ServiceSpec(name: "db", image: "db:1"), ServiceSpec(name: "web", image: "web:1", replicas: 2),
        ]
        try ground.deploy(key, services)
        _ = try ground.settle(key)
        let web = try tasks(ground).filter { $0.service == "web" }.map(\.id)
        try ground.apply(.changeService(ChangeService(app: key, service: "db", action: .stop)))
        _ = try ground.settle(key)
        try expectEqual(tasks(ground).map(\.id), web)
        try ground.apply(.changeService(ChangeService(app: key, service: "db", action: .start)))
        _ = try ground.settle(key)
        try expectEqual(tasks(ground).count { $0.service == "db" }, 1)
        try ground.apply(.changeService(ChangeService(app: key, service: "db", action: .restart)))
        _ = try ground.settle(key)
        try expectEqual(
            tasks(ground).filter { $0.service == "web" }.map(\.id), web,
            "a restart of the other is none of theirs")
    }
}
