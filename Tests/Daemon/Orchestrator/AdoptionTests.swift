// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// What a node does with what it finds after a start of the daemon.
@Suite struct AdoptionTests {
    private let now = Timestamp(milliseconds: 1_700_000_100_000)

    private func row(_ restart: RestartPolicy, _ status: TaskStatus) throws -> TaskRow {
        try TaskRow.sample(restart: restart, status: status)
    }

    private func actions(_ row: TaskRow, _ containers: [ObservedContainer]) -> [Action] {
        var reconciler = NodeReconciler()
        var actions = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        actions += reconciler.observe(
            .inventory(Inventory(token: 0, containers: containers, attached: [], logged: [])), now: now)
        actions += reconciler.next(now: now).actions
        return actions
    }

    private func starts(_ actions: [Action]) -> [Int] {
        actions.compactMap { if case .start(let request) = $0 { request.attempt } else { nil } }
    }

    private let wasRunning = TaskStatus(state: .running, ready: true, container: "t.0", pid: 7)

    @Test func `a finished one-shot task whose container was removed already is not started again`() throws {
        let ended = TaskStatus(state: .stopping, container: "t.0", exitCode: 0)
        let found = actions(try row(.no, ended), [])
        #expect(starts(found).isEmpty)
        #expect(found.contains(.clean("t", ["t.0"])))
    }

    @Test(arguments: [(RestartPolicy.always, [1]), (.onFailure, [1]), (.no, [])])
    func `a container that vanished runs again only as its policy says`(policy: RestartPolicy, attempts: [Int]) throws {
        expectEqual(starts(actions(try row(policy, wasRunning), [])), attempts)
    }

    @Test func `what must not run twice is not begun again where nobody knows whether it began`() throws {
        var made = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .created, startedAt: now)
        var command = try row(.no, TaskStatus(state: .starting))
        expectEqual(starts(actions(command, [made])), [0], "a job is: only the daemon had ended")
        made.isOfEarlierBoot = true
        #expect(starts(actions(command, [made])).isEmpty, "it may have run when the power went")
        expectEqual(starts(actions(try row(.always, TaskStatus(state: .starting)), [made])), [0])
        made.isOfEarlierBoot = false
        command.service = ReleaseCommand.taskName(of: command.service)
        #expect(starts(actions(command, [made])).isEmpty)
        expectEqual(starts(actions(command, [])), [0], "it never was")
    }

    @Test func `a running container goes on as it is`() throws {
        let container = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .running(pid: 7), startedAt: now)
        #expect(actions(try row(.always, wasRunning), [container]).isEmpty)
    }

    @Test func `an exit the log knows already is not counted as another restart`() throws {
        let known = TaskStatus(state: .running, container: "t.0", restarts: 1, exitCode: 1)
        let exit = ExitStatus(code: 1, outOfMemory: false, at: now)
        let container = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .exited(exit), startedAt: now)
        var reconciler = NodeReconciler()
        _ = reconciler.update(["t": try row(.always, known)], now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [container], attached: [], logged: [])), now: now)
        #expect(reconciler.next(now: now).reports.allSatisfy { $0.status.restarts == 1 })
    }

    @Test(arguments: [(Int32(7), false), (8, true)])
    func `the end of a half made container is not that of the one made after it`(pid: Int32, runs: Bool) throws {
        let created = ObservedContainer(id: "t.0", task: "t", attempt: 0, state: .created, startedAt: now)
        var reconciler = NodeReconciler()
        _ = reconciler.update(["t": try row(.no, TaskStatus(state: .preparing))], now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [created], attached: [], logged: [])), now: now)
        _ = reconciler.next(now: now)
        let killed = ExitStatus(code: 137, outOfMemory: false, at: now, pid: 7)
        _ = reconciler.observe(.exited("t.0", killed), now: now)
        _ = reconciler.observe(.started("t", attempt: 0, StartedContainer(pid: pid, startedAt: now)), now: now)
        expectEqual(reconciler.next(now: now).reports.last?.status.state, (runs ? .running : .stopping))
    }

    @Test func `waits grow from nothing to a minute`() {
        expectEqual(
            [1, 2, 3, 4, 8, 9, 50].map { Backoff.milliseconds(afterFailures: $0) },
            [0, 500, 1000, 2000, 32_000, 60_000, 60_000])
    }
}
