// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// What runs once, as the migration of a database, when an app goes back to an earlier release.
@Suite struct FinishedWorkTests {
    private let key = ObjectKey(name: "shop")

    private func services(_ version: Int, database: String = "db:1") -> [ServiceSpec] {
        var migrate = ServiceSpec(name: "migrate", image: "shop:\(version)")
        (migrate.restart, migrate.dependsOn) = (.no, [ServiceDependency(service: "db", condition: .healthy)])
        var page = ServiceSpec(name: "page", image: "shop:\(version)")
        page.dependsOn = [ServiceDependency(service: "migrate", condition: .completed)]
        return [ServiceSpec(name: "db", image: database), migrate, page]
    }

    private func migrations(_ ground: Ground) throws -> [TaskRow] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.service == "migrate" }
    }

    private func rollout(_ ground: Ground) throws -> RolloutRow {
        try #require(try ground.state.read { try $0.rollout(app: key) })
    }

    /// Deploys, and has the migration end.
    private func release(_ ground: inout Ground, _ services: [ServiceSpec], code: Int = 0) throws {
        try ground.deploy(key, services)
        _ = try ground.settle(key, steps: 6)
        let task = try #require(try migrations(ground).last { $0.goal == .run && !$0.status.state.isTerminal })
        let reason = ExitStatus(code: code, outOfMemory: false, at: ground.now).reason
        let status = TaskStatus(state: code == 0 ? .stopped : .failed, exitCode: code, reason: reason)
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: status)])))
        _ = try ground.settle(key)
    }

    private func ground() throws -> Ground {
        var ground = try Ground(nodes: 2)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        try release(&ground, services(1))
        try expectEqual(rollout(ground).state, .succeeded)
        return ground
    }

    private func images(_ ground: Ground) throws -> [String] {
        try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }.map(\.spec.image).sorted()
    }

    @Test func `going back on purpose does no work again, whatever else changes with it`() throws {
        var ground = try ground()
        let first = try #require(try migrations(ground).first)
        try release(&ground, services(2, database: "db:2"))
        try expectEqual(images(ground), ["db:2", "shop:2", "shop:2"])
        try ground.apply(.rollBackApp(RollBackApp(app: key, release: 1)))
        _ = try ground.settle(key)
        #expect(try images(ground) == ["db:1", "shop:1", "shop:1"] && rollout(ground).state == .succeeded)
        try expectEqual(migrations(ground).count, 2, "none was made")
        try expectEqual(migrations(ground).filter { $0.goal == .run }.map(\.id), [first.id])
        // Forward again it is a change like any other.
        try release(&ground, services(2, database: "db:2"))
        try expectEqual(migrations(ground).count, 3)
    }

    @Test func `a release that fails leaves the work of the one before done`() throws {
        var ground = try ground()
        let first = try #require(try migrations(ground).first)
        try release(&ground, services(2), code: 1)
        try expectEqual(rollout(ground).state, .rolledBack)
        try expectEqual(images(ground), ["db:1", "shop:1", "shop:1"])
        try expectEqual(migrations(ground).filter { $0.goal == .run }.map(\.id), [first.id])
        try expectEqual(migrations(ground).count, 2)
    }

    @Test func `a release that was given up does its own work when it is tried again`() throws {
        var ground = try ground()
        try release(&ground, services(2), code: 1)
        try ground.apply(.rollBackApp(RollBackApp(app: key, release: 2)))
        _ = try ground.settle(key, steps: 6)
        let task = try #require(try migrations(ground).last)
        expectEqual(task.spec.image, "shop:2")
        expectEqual(task.status.state, .running)
        try expectEqual(images(ground), ["db:1", "shop:1", "shop:2"], "the page waits for it")
    }

    @Test func `the work of a release is known after many others, and what was stopped in the middle is not done`()
        throws
    {
        var ground = try ground()
        for version in 2...8 { try release(&ground, services(version)) }
        try ground.apply(.rollBackApp(RollBackApp(app: key, release: 1)))
        _ = try ground.settle(key)
        #expect(try migrations(ground).count == 8 && images(ground) == ["db:1", "shop:1", "shop:1"])

        try ground.deploy(key, services(9))
        _ = try ground.settle(key, steps: 6)
        try expectEqual(migrations(ground).last?.status.state, .running)
        try release(&ground, services(10))
        let count = try migrations(ground).count
        try ground.apply(.rollBackApp(RollBackApp(app: key, release: 10)))
        _ = try ground.settle(key, steps: 6)
        #expect(
            try migrations(ground).count { $0.spec.image == "shop:9" } == 2 && migrations(ground).count == count + 1)
    }
}
