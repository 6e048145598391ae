// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// New versions of files for tasks that stay.
@Suite struct ReloadTests {
    private let key = ObjectKey(name: "web")
    private let file = FileSpec(name: "db", target: "/run/secrets/db")

    private func put(_ data: String) -> Change {
        .putSecret(PutSecret(secret: ObjectKey(name: "db"), sealedData: data))
    }

    private func tasks(_ ground: Ground) throws -> [TaskRow] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
    }

    private func pending(_ ground: Ground) throws -> [TaskRow] {
        try tasks(ground).filter { $0.reload != nil && $0.reload?.doneAt == nil }
    }

    private func state(_ ground: Ground) throws -> RolloutView.State? {
        try ground.state.read { try $0.rollout(app: key) }?.state
    }

    private func running(_ files: [FileSpec]) throws -> Ground {
        var ground = try Ground(nodes: 1)
        var node = Ground.node(1)
        node.version = BuildInfo.version
        try ground.apply(.putNode(node))
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try ground.apply(put("1"))
        var service = ServiceSpec(name: "web", image: "web:1", replicas: 2, secrets: files)
        service.reloadSignal = "SIGHUP"
        try ground.deploy(key, [service])
        _ = try ground.settle(key)
        return ground
    }

    /// The one task whose turn it is gets its files.
    private func answer(_ ground: inout Ground, health: TaskHealth = .healthy, restarts: Int = 0) throws {
        _ = try ground.settle(key, steps: 4)
        let due = try pending(ground)
        expectEqual(due.count, 1)
        let task = try #require(due.first)
        var status = task.status
        (status.ready, status.restarts) = (health == .healthy, restarts)
        var report = TaskReport(task: task.id, status: status, health: health)
        report.reloaded = task.reload?.index
        try ground.apply(.recordTasks(RecordTasks(reports: [report])))
    }

    @Test func `tasks stay and get a new version one after the other, and a restart replaces them`() throws {
        var ground = try running([file])
        let before = try tasks(ground)
        try ground.apply(put("2"))
        try answer(&ground)
        try answer(&ground)
        _ = try ground.settle(key)
        let after = try tasks(ground)
        try expectEqual(state(ground), .succeeded)
        #expect(after.map(\.id) == before.map(\.id) && after.allSatisfy { $0.spec.secrets != before[0].spec.secrets })
        try ground.apply(.restartApp(AppChange(app: key)))
        _ = try ground.settle(key)
        #expect(Set(try tasks(ground).map(\.id)).isDisjoint(with: before.map(\.id)))
    }

    @Test(arguments: [true, false]) func `one that ends or gets ill has the old version back`(ends: Bool) throws {
        var ground = try running([file])
        let before = try tasks(ground)
        try ground.apply(put("2"))
        try answer(&ground, health: ends ? .healthy : .unhealthy, restarts: ends ? 1 : 0)
        try answer(&ground)
        _ = try ground.settle(key)
        let after = try tasks(ground)
        try expectEqual(state(ground), .rolledBack)
        expectEqual(after.map(\.id), before.map(\.id))
        expectEqual(after.map(\.spec.secrets), before.map(\.spec.secrets))
        expectEqual(after.filter { $0.reload != nil }.count, 1, "the other one never had it")
    }

    @Test func `a variable takes new tasks`() throws {
        var ground = try running([file, FileSpec(name: "db", variable: "DB")])
        let before = try tasks(ground).map(\.id)
        try ground.apply(put("2"))
        _ = try ground.settle(key)
        #expect(Set(try tasks(ground).map(\.id)).isDisjoint(with: before))
    }

    @Test func `a daemon that starts in the middle does it, again after a failure, and says so`() throws {
        let now = Timestamp(milliseconds: 1_700_000_100_000)
        var row = try TaskRow.sample(
            status: TaskStatus(state: .running, ready: true, container: "t.0", pid: 7, startedAt: now))
        row.reload = TaskReload(index: 9, askedAt: now, restarts: 0, wasReady: true)
        var reconciler = NodeReconciler()
        func asked(_ at: Timestamp) -> [UInt64] {
            reconciler.next(now: at).actions.compactMap { if case .reload(_, let index) = $0 { index } else { nil } }
        }
        _ = reconciler.update([row.id: row], now: now)
        #expect(asked(now).isEmpty)
        let container = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .running(pid: 7), startedAt: now)
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [container], attached: [], logged: [])), now: now)
        expectEqual(asked(now), [9])
        #expect(asked(now).isEmpty, "it is under way")
        _ = reconciler.observe(.reloadFailed("t.0", Reason(.secretUnavailable, "no key")), now: now)
        #expect(asked(now).isEmpty)
        expectEqual(asked(now + 2000), [9])
        _ = reconciler.observe(.reloaded("t.0", index: 9), now: now + 2000)
        let output = reconciler.next(now: now + 2000)
        #expect(output.actions.isEmpty)
        expectEqual(output.reports.last?.reloaded, 9)
    }
}
