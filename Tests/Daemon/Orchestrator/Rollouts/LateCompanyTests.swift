// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

/// Programs that end when they do not find what they need, beside what is slow to begin.
@Suite struct LateCompanyTests {
    private static let key = ObjectKey(name: "shop")

    /// An app of `db`, whose task is `t1`, and `web` with `t2`.
    private func ground(dependsOn: [ServiceDependency]?) throws -> Ground {
        var ground = try Ground(nodes: 1)
        try ground.deploy(
            Self.key,
            [ServiceSpec(name: "db", image: "db"), ServiceSpec(name: "web", image: "web", dependsOn: dependsOn)])
        let tasks = [("t1", "db"), ("t2", "web")].enumerated().map { number, task in
            NewTask(
                id: TaskID(task.0), app: Self.key, service: task.1, generation: 1, node: "n1",
                address: IPv4Address(value: UInt32(9 + number)))
        }
        try ground.apply(.assignTasks(AssignTasks(tasks: tasks)))
        return ground
    }

    private func report(_ task: TaskID, _ status: TaskStatus, _ ground: inout Ground) throws {
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task, status: status)])))
    }

    /// It ended once more.
    private func end(_ task: TaskID, restarts: Int, _ ground: inout Ground) throws {
        try report(task, TaskStatus(state: .running, restarts: restarts, startedAt: ground.now), &ground)
    }

    /// The task that ends the release, as it keeps ending; nil while nothing does.
    private func culprit(_ ground: Ground) throws -> TaskID? {
        let picture = try #require(try ground.state.read { try AppPicture($0, Self.key) })
        for change in Rollout.next(picture, now: ground.now).changes {
            guard case .endRollout(let end) = change, case .failed(let reason, let task) = end.outcome else { continue }
            expectEqual(reason.code, .crashLoop)
            return task
        }
        return nil
    }

    @Test(arguments: [nil, [ServiceDependency(service: "db", condition: .started)]] as [[ServiceDependency]?])
    func `what keeps ending is judged by a try that had the others`(dependsOn: [ServiceDependency]?) throws {
        var ground = try ground(dependsOn: dependsOn)
        try report("t1", TaskStatus(state: .running, pid: 7, startedAt: ground.now), &ground)
        try end("t2", restarts: 5, &ground)
        try expectEqual(culprit(ground), nil)
        // The database answers, and nothing was tried since.
        ground.now = ground.now + 5_000
        try report("t1", TaskStatus(state: .running, ready: true, pid: 7, startedAt: ground.now), &ground)
        ground.now = ground.now + 11_000
        try expectEqual(culprit(ground), nil)
        // This try may be the one.
        try report("t2", TaskStatus(state: .running, pid: 8, restarts: 6, startedAt: ground.now), &ground)
        try expectEqual(culprit(ground), nil)
        try end("t2", restarts: 7, &ground)
        try expectEqual(culprit(ground), "t2")
    }

    @Test func `of two that are broken the one that the other needs is named`() throws {
        var ground = try ground(dependsOn: [ServiceDependency(service: "db", condition: .started)])
        for task in ["t1", "t2"] as [TaskID] { try end(task, restarts: 4, &ground) }
        try expectEqual(culprit(ground), "t1")
    }

    @Test func `who names nobody is not excused for long`() throws {
        var ground = try ground(dependsOn: nil)
        try report("t1", TaskStatus(state: .running, pid: 7, startedAt: ground.now), &ground)
        ground.now = ground.now + (Rollout.companyMilliseconds + 1)
        try end("t2", restarts: 6, &ground)
        try expectEqual(culprit(ground), "t2")
    }
}
