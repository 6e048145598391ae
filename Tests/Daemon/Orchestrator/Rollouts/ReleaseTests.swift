// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// A task is stopped after the last rule that sends anything to it is gone, on any node.
@Suite struct ReleaseTests {
    private let now = Timestamp(milliseconds: 1_700_000_100_000)

    /// A reconciler whose one task runs, and the task's row once it is to stop.
    private func running() throws -> (NodeReconciler, stopped: TaskRow) {
        let state = try StateMachine(path: nil)
        let key = ObjectKey(name: "x")
        let status = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7)
        var index: UInt64 = 0
        func apply(_ change: Change) throws -> TaskRow? {
            index += 1
            _ = try state.apply([.init(index: index, term: 1, command: Command(at: now, change: change))])
            return try state.read { try $0.task("t") }
        }
        let node = NodeRow(
            id: "n", name: "n", address: "10.0.0.1",
            subnet: IPv4Subnet(IPv4Address(value: 10 << 24 | 210 << 16), prefix: 24), cpuMillis: 1000,
            memoryBytes: 1 << 30, version: "1")
        _ = try apply(.putNode(node))
        _ = try apply(.putApp(PutApp(spec: AppSpec(key: key, services: [ServiceSpec(name: "x", image: "x:1")]))))
        _ = try apply(
            .assignTasks(
                AssignTasks(tasks: [
                    NewTask(
                        id: "t", app: key, service: "x", generation: 1, node: "n", address: IPv4Address(value: 9))
                ])))
        let row = try #require(
            try apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t", status: status)]))))
        let stopped = try #require(
            try apply(.stopTasks(StopTasks(tasks: ["t"], reason: Reason(.replaced, "fewer are wanted")))))
        expectEqual(stopped.goal, .stop)
        expectEqual(stopped.version, 5)

        var reconciler = NodeReconciler()
        _ = reconciler.update(["t": row], now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(
            .inventory(
                Inventory(
                    token: 0,
                    containers: [
                        ObservedContainer(
                            id: "t.0", task: "t", attempt: 0, state: .running(pid: 7), startedAt: now)
                    ], attached: ["t"], logged: ["t"])), now: now)
        expectEqual(stops(reconciler.next(now: now)), false)
        return (reconciler, stopped)
    }

    /// Nobody sends anything to it any more: it is asked whether it has answered everything.
    private func stops(_ output: NodeReconciler.Output) -> Bool {
        output.actions.contains { if case .probe(_, let request) = $0 { request.question == .idle } else { false } }
    }

    private func isTold(_ actions: [Action]) -> Bool {
        actions.contains { if case .stop = $0 { true } else { false } }
    }

    @Test func `it waits for the rules of this node and then for those of all others`() throws {
        var (reconciler, row) = try running()
        _ = reconciler.update(["t": row], now: now)
        var output = reconciler.next(now: now)
        #expect(!stops(output) && output.awaited == nil, "the own rules first")
        reconciler.programmed(5)
        output = reconciler.next(now: now)
        #expect(!stops(output))
        expectEqual(output.awaited, 5)
        reconciler.released(4)
        #expect(!stops(reconciler.next(now: now)))
        // That it is stopping is recorded meanwhile: a newer row, and no other question.
        row.version = 9
        _ = reconciler.update(["t": row], now: now)
        output = reconciler.next(now: now)
        #expect(!stops(output))
        expectEqual(output.awaited, 5)
        reconciler.released(5)
        output = reconciler.next(now: now)
        #expect(stops(output))
        expectEqual(output.awaited, nil)
        #expect(!stops(reconciler.next(now: now)), "once")
    }

    @Test func `what the others say before the own rules are right stops nothing`() throws {
        var (reconciler, row) = try running()
        _ = reconciler.update(["t": row], now: now)
        reconciler.released(5)
        #expect(!stops(reconciler.next(now: now)))
        reconciler.programmed(5)
        #expect(stops(reconciler.next(now: now)))
    }

    @Test func `it gets its signal when it has answered what it was asked, or after its time`() throws {
        for isSilent in [false, true] {
            var (reconciler, row) = try running()
            _ = reconciler.update(["t": row], now: now)
            reconciler.programmed(5)
            reconciler.released(5)
            let output = reconciler.next(now: now)
            #expect(stops(output) && !isTold(output.actions))
            // The answer to a check of before says nothing of it.
            #expect(reconciler.observe(.probed("t.0", ProbeResult(.passed)), now: now).isEmpty)
            let actions =
                isSilent
                ? reconciler.next(now: try #require(output.wakeAt ?? reconciler.next(now: now).wakeAt)).actions
                : reconciler.observe(.idle("t.0"), now: now)
            #expect(isTold(actions))
            #expect(!isTold(reconciler.next(now: now + 60_000).actions), "once")
        }
    }

    @Test(arguments: [
        Reason(.replaced, "replaced by release 2"), Reason(.stopped, "the service was scaled down", cause: .scaledDown),
    ])
    func `a task with Traefik labels serves for five seconds after every node knows of its drain`(
        reason: Reason
    ) throws {
        var (reconciler, row) = try running()
        row.spec.labels["traefik.enable"] = "true"
        row.status.reason = reason
        _ = reconciler.update(["t": row], now: now)
        reconciler.programmed(5)
        #expect(!stops(reconciler.next(now: now)))
        let released: Timestamp = now + 10_000
        reconciler.released(5)
        let output = reconciler.next(now: released)
        #expect(!stops(output))
        expectEqual(output.wakeAt, released + 5_000)
        #expect(!stops(reconciler.next(now: released + 4_999)))
        #expect(stops(reconciler.next(now: released + 5_000)))
    }

    @Test func `a late report and a clock that is set back do not change the delay for Traefik`() throws {
        var (reconciler, row) = try running()
        row.spec.labels["traefik.enable"] = "true"
        _ = reconciler.update(["t": row], now: now)
        row.status.reason = nil
        _ = reconciler.update(["t": row], now: now)
        reconciler.programmed(5)
        reconciler.released(5)
        #expect(!stops(reconciler.next(now: now)))
        reconciler.clockWasSetBack(by: 3_600_000)
        let earlier = now + -3_600_000
        #expect(!stops(reconciler.next(now: earlier + 4_999)))
        #expect(stops(reconciler.next(now: earlier + 5_000)))
    }

    @Test func `whatever the others say, it ends`() throws {
        var (reconciler, row) = try running()
        _ = reconciler.update(["t": row], now: now)
        reconciler.programmed(5)
        let output = reconciler.next(now: now)
        let end = now + NodeReconciler.drainMillisecondsMax
        #expect(!stops(output))
        expectEqual(output.wakeAt.map { $0 <= end }, true)
        #expect(!stops(reconciler.next(now: now + (NodeReconciler.drainMillisecondsMax - 1))))
        #expect(stops(reconciler.next(now: end)))
    }
}
