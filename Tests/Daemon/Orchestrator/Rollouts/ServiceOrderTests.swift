// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import Orchestrator

/// Services that wait for others of their app.
@Suite struct ServiceOrderTests {
    private static let key = ObjectKey(name: "shop")

    private static func services(_ condition: ServiceDependency.Condition, version: Int = 1) -> [ServiceSpec] {
        [
            ServiceSpec(name: "db", image: "db:\(version)", restart: condition == .completed ? .no : .always),
            ServiceSpec(
                name: "web", image: "web:\(version)",
                dependsOn: [ServiceDependency(service: "db", condition: condition)]),
        ]
    }

    /// Services whose tasks are made next.
    private func next(_ ground: Ground) throws -> [String] {
        let picture = try #require(try ground.state.read { try AppPicture($0, Self.key) })
        return Rollout.next(picture, now: ground.now).create.map(\.service.name)
    }

    private func report(_ ground: inout Ground, _ status: TaskStatus) throws {
        let task = try #require(try ground.state.read { try $0.tasks(app: Self.key) }.last { $0.service == "db" })
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task.id, status: status)])))
    }

    private func assign(_ ground: inout Ground, _ id: TaskID, generation: Int = 1) throws {
        try ground.apply(
            .assignTasks(
                AssignTasks(tasks: [
                    NewTask(
                        id: id, app: Self.key, service: "db", generation: generation, node: "n1",
                        address: IPv4Address(value: 9))
                ])))
    }

    @Test(arguments: ServiceDependency.Condition.allCases)
    func `a service begins when the one it waits for is as far as it has to be`(
        condition: ServiceDependency.Condition
    ) throws {
        var ground = try Ground(nodes: 1)
        try ground.deploy(Self.key, Self.services(condition))
        try expectEqual(next(ground), ["db"])
        try assign(&ground, "t1")
        #expect(try next(ground).isEmpty)
        let started = ground.now
        try report(&ground, TaskStatus(state: .running, ready: false, pid: 7, startedAt: started))
        try expectEqual(next(ground), (condition == .started ? ["web"] : []))
        try report(&ground, TaskStatus(state: .running, ready: true, pid: 7, startedAt: started))
        try expectEqual(next(ground), (condition == .completed ? [] : ["web"]))
        try report(&ground, TaskStatus(state: .stopped, ready: false, startedAt: started))
        #expect(try next(ground).contains("web"))
    }

    @Test(arguments: [true, false])
    func `a failed dependency ends the release only if it is required`(isRequired: Bool) throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        var services = Self.services(.completed)
        services[1].dependsOn?[0].required = isRequired ? nil : false
        try ground.deploy(Self.key, services)
        try assign(&ground, "t1")
        #expect(try next(ground).isEmpty)
        try report(&ground, TaskStatus(state: .failed, ready: false, startedAt: ground.now))
        try expectEqual(next(ground), (isRequired ? [] : ["web"]))
        _ = try ground.settle(Self.key)
        try expectEqual(ground.state.read { try $0.rollout(app: Self.key) }?.state, (isRequired ? .failed : .succeeded))
    }

    @Test func `what has to end may take its time, what does not answer may not`() throws {
        for condition in [ServiceDependency.Condition.completed, .healthy] {
            var ground = try Ground(nodes: 1)
            try ground.deploy(Self.key, Self.services(condition))
            try assign(&ground, "t1")
            try report(&ground, TaskStatus(state: .running, ready: false, pid: 7, startedAt: ground.now))
            ground.now = ground.now + 3_600_000
            let picture = try #require(try ground.state.read { try AppPicture($0, Self.key) })
            let step = Rollout.next(picture, now: ground.now)
            let hasFailed = step.changes.contains { if case .endRollout = $0 { true } else { false } }
            expectEqual(hasFailed, (condition == .healthy))
            // Nobody is woken for a time that is over.
            #expect(step.wakeAt.map { $0 > ground.now } ?? true)
        }
    }

    @Test func `an earlier release serves until the next one may begin, and all comes to rest`() throws {
        var ground = try Ground(nodes: 3)
        try ground.deploy(Self.key, Self.services(.healthy))
        _ = try ground.settle(Self.key)
        try ground.deploy(Self.key, Self.services(.healthy, version: 2))
        var fewest = Int.max
        _ = try ground.settle(Self.key) { tasks in
            fewest = min(fewest, tasks.count { $0.service == "web" && $0.goal == .run })
        }
        expectEqual(fewest, 1)
        let tasks = try ground.state.read { try $0.tasks(app: Self.key) }.filter { $0.goal == .run }
        expectEqual(tasks.map(\.spec.image).sorted(), ["db:2", "web:2"])
    }

    @Test func `a deploy after a failed one leaves alone what runs well`() throws {
        var ground = try Ground(nodes: 1)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        let services = ["db", "web"].map { ServiceSpec(name: $0, image: "\($0):1") }
        try ground.deploy(Self.key, services)
        _ = try ground.settle(Self.key)
        var broken = services
        broken[1].image = "web:2"
        try ground.deploy(Self.key, broken)
        let rollout = try #require(try ground.state.read { try AppPicture($0, Self.key) }?.rollout)
        try ground.apply(
            .endRollout(EndRollout(id: rollout.id, outcome: .failed(Reason(.startFailed, "no"), task: nil))))
        _ = try ground.settle(Self.key)
        let before = Set(try ground.state.read { try $0.tasks(app: Self.key) }.filter { $0.goal == .run }.map(\.id))
        try ground.deploy(Self.key, services)
        _ = try ground.settle(Self.key)
        let after = Set(try ground.state.read { try $0.tasks(app: Self.key) }.filter { $0.goal == .run }.map(\.id))
        expectEqual(before, after)
        expectEqual(before.count, 2)
    }
}
