// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// A clock that is set back by hours, as after a boot with a wrong one, or that differs from the leader's, holds up nothing.
@Suite struct ClockTests {
    private static let hour: Int64 = 3_600_000
    private let now = Timestamp(milliseconds: 1_700_000_000_000)

    @Test func `what is to happen after a while happens after that while`() throws {
        let state = try StateMachine(path: nil)
        var core = NodeCore(node: "n", state: state, seed: 1, meta: try state.read { try $0.meta() })
        _ = try core.step(.current(at: 0), now: now)
        let inventory = Inventory(token: 0, containers: [], attached: [], logged: [])
        _ = try core.step(.observed(.inventory(inventory)), now: now)
        let interval = NodeReconciler.inventoryIntervalMilliseconds
        expectEqual(core.wakeAt, now + interval)
        #expect(!core.isDue(at: now) && core.isDue(at: now + interval))

        let earlier = now + -Self.hour
        #expect(core.isDue(at: earlier), "nobody knows any more when it is time")
        _ = try core.step(.tick, now: earlier)
        expectEqual(core.wakeAt, earlier + interval)
        #expect(!core.isDue(at: earlier))
    }

    @Test(arguments: [Readiness.listening(Listening([.init(80)])), .healthy(HealthCheck(.tcp(port: 80)))])
    func `a container goes on to be asked, and one that ended to be started`(_ readiness: Readiness) throws {
        let row = try TaskRow.sample()
        var reconciler = NodeReconciler()
        _ = reconciler.update([row.id: row], now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(
            .inventory(Inventory(token: 0, containers: [], attached: [], logged: [])), now: now)
        _ = reconciler.next(now: now)
        let started = StartedContainer(pid: 7, startedAt: now, readiness: readiness)
        _ = reconciler.observe(.started(row.id, attempt: 0, started), now: now)
        _ = reconciler.next(now: now)
        _ = reconciler.observe(.probed("t.0", ProbeResult(.failed, "not yet")), now: now)

        var earlier = now + -Self.hour
        reconciler.clockWasSetBack(by: Self.hour)
        func asks(_ output: NodeReconciler.Output) -> Bool {
            output.actions.contains { if case .probe = $0 { true } else { false } }
        }
        #expect(asks(reconciler.next(now: earlier + 10_000)))

        // The second end in a row has the next start wait.
        for attempt in 0...1 {
            let exit = ExitStatus(code: 1, outOfMemory: false, at: earlier)
            _ = reconciler.observe(.exited(ContainerID(task: row.id, attempt: attempt), exit), now: earlier)
            if attempt == 1 {
                reconciler.clockWasSetBack(by: Self.hour)
                earlier = earlier + -Self.hour
            }
            let output = reconciler.next(now: earlier + 1000)
            #expect(output.actions.contains { if case .start = $0 { true } else { false } }, "attempt \(attempt + 1)")
            let next = StartedContainer(pid: 8, startedAt: earlier, readiness: .running)
            _ = reconciler.observe(.started(row.id, attempt: attempt + 1, next), now: earlier)
        }
    }

    /// Of an app whose one task runs while its release is under way.
    private func picture(_ change: (inout ServiceSpec) -> Void = { _ in }) throws -> AppPicture {
        var ground = try Ground(nodes: 1)
        let key = ObjectKey(name: "web")
        var service = ServiceSpec(name: "web", image: "web:1")
        change(&service)
        try ground.deploy(key, [service])
        _ = try ground.settle(key)
        var picture = try #require(try ground.state.read { try AppPicture($0, key) })
        picture.rollout?.state = .running
        picture.rollout?.progressAt = now
        picture.tasks[0].status.startedAt = now
        picture.tasks[0].status.pid = 7
        return picture
    }

    private func end(_ step: Rollout.Step) -> EndRollout.Outcome? {
        for case .endRollout(let end) in step.changes { return end.outcome }
        return nil
    }

    @Test func `a release counts though its tasks have told of themselves in the future`() throws {
        var picture = try picture()
        let task = picture.tasks[0].id
        picture.health[task] = TaskHealthRow(state: .none, since: now + Self.hour)
        expectEqual(end(Rollout.next(picture, now: now + 5000)), nil, "not before its time")
        expectEqual(end(Rollout.next(picture, now: now + 11_000)), .succeeded)
        picture.tasks[0].status.startedAt = now + Self.hour
        expectEqual(end(Rollout.next(picture, now: now + 11_000)), .succeeded)
    }

    @Test func `a task on a node whose clock is behind has its time to get well`() throws {
        var picture = try picture { $0.health = HealthCheck(.tcp(port: 80)) }
        picture.tasks[0].status.ready = false
        picture.tasks[0].status.startedAt = now + -Self.hour
        picture.health[picture.tasks[0].id] = TaskHealthRow(state: .starting, since: now)
        expectEqual(end(Rollout.next(picture, now: now + 5000)), nil)
        guard case .failed = end(Rollout.next(picture, now: now + 200_000)) else {
            Issue.record("it has no end")
            return
        }
    }
}
