// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Tasks, addresses, volumes, configs: what each command does and what it leaves alone.
@Suite struct ApplyTaskTests {
    typealias F = StateFixture

    private func app(_ services: [ServiceSpec] = [F.service("x")]) throws -> F {
        let fixture = try F()
        try fixture.apply(F.put("x", services))
        return fixture
    }

    @Test func `a task is placed once and only for the generation that is wanted`() throws {
        let fixture = try app()
        try expectEqual(fixture.assign("x", "x", id: "t", offset: 2).outcome, .done(.changed))
        try expectEqual(fixture.assign("x", "x", id: "t", offset: 3).outcome, .done(.unchanged), "same id")
        try expectEqual(fixture.assign("x", "x", id: "u", offset: 2).outcome, .done(.unchanged), "address in use")
        let stale = Change.assignTasks(
            AssignTasks(tasks: [
                NewTask(
                    id: "s", app: ObjectKey(name: "x"), service: "x", generation: 9, node: fixture.node,
                    address: IPv4Address(value: 77))
            ]))
        try expectEqual(fixture.apply(stale).outcome, .done(.unchanged))
        try fixture.apply(.deleteApp(AppChange(app: ObjectKey(name: "x"))))
        try expectEqual(fixture.assign("x", "x", id: "v", offset: 4).outcome, .done(.unchanged), "deleting")
    }

    @Test func `a task is not placed on a node that changed since its place was found`() throws {
        let fixture = try app()
        let subnet = try #require(IPv4Subnet("10.210.0.0/24"))
        let decidedAt = try fixture.state.read { try $0.meta() }.appliedIndex
        func assign(decidedAt: UInt64) throws -> Applied.Outcome {
            let task = NewTask(
                id: "t", app: ObjectKey(name: "x"), service: "x", generation: 1, node: fixture.node, address: subnet[2])
            return try fixture.apply(.assignTasks(AssignTasks(tasks: [task], decidedAt: decidedAt))).outcome
        }
        let changed = try fixture.apply(.setNode(SetNode(node: fixture.node, addTaints: ["gpu"])))
        try expectEqual(assign(decidedAt: decidedAt), .done(.unchanged))
        try expectEqual(assign(decidedAt: changed.index), .done(.changed))
    }

    @Test func `an address rests for a minute after its task has ended`() throws {
        let fixture = try app()
        try fixture.assign("x", "x", id: "t", offset: 2)
        try fixture.record("t", TaskStatus(state: .stopped))
        try expectEqual(fixture.assign("x", "x", id: "u", offset: 2).outcome, .done(.unchanged))
        try fixture.apply(.putVolume(PutVolume(volume: ObjectKey(name: "later"), node: nil)), after: 60_000)
        try expectEqual(fixture.assign("x", "x", id: "u", offset: 2).outcome, .done(.changed))
    }

    @Test func `that a task lends its device is not lost to what its node wrote before it heard of that`() throws {
        let fixture = try app()
        try fixture.rise()
        try fixture.assign("x", "x", id: "t", offset: 2)
        try fixture.record("t", TaskStatus(state: .running, ready: true, container: "t.0"))
        let lent = Reason(.deviceLent, "its device is lent to job `train-5`")
        try fixture.apply(.stopTasks(StopTasks(tasks: ["t"], reason: lent)))
        let exit = Reason(.exited, "exited with code 1")
        try fixture.record("t", TaskStatus(state: .failed, container: "t.0", exitCode: 1, reason: exit))
        try expectEqual(
            fixture.tasks("x").first?.status,
            TaskStatus(
                state: .failed, container: "t.0", exitCode: 1, reason: lent))
    }

    @Test func `states only advance and what has ended stays as it ended`() throws {
        let fixture = try app()
        try fixture.assign("x", "x", id: "t", offset: 2)
        try fixture.record("t", TaskStatus(state: .running, ready: true, container: "t.0"))
        try fixture.record("t", TaskStatus(state: .preparing))
        try expectEqual(fixture.tasks("x").first?.status.state, .running)
        try fixture.record("t", TaskStatus(state: .failed, exitCode: 3))
        try fixture.record("t", TaskStatus(state: .stopped, exitCode: 0))
        try expectEqual(fixture.tasks("x").first?.status.state, .failed)
        try expectEqual(fixture.tasks("x").first?.status.exitCode, 3)
        try fixture.record("unknown", TaskStatus(state: .running))
    }

    @Test func `a task to be stopped is out of service whatever its node says`() throws {
        let fixture = try app()
        try fixture.assign("x", "x", id: "t", offset: 2)
        try fixture.record("t", TaskStatus(state: .running, ready: true, container: "t.0"))
        try fixture.apply(.stopTasks(StopTasks(tasks: ["t", "none"], reason: Reason(.replaced, "newer"))))
        try fixture.record("t", TaskStatus(state: .running, ready: true, container: "t.0", pid: 4))
        let task = try #require(try fixture.tasks("x").first)
        expectEqual(task.goal, .stop)
        #expect(!task.status.ready)
    }

    @Test func `only ended tasks are removed`() throws {
        let fixture = try app()
        try fixture.assign("x", "x", id: "t", offset: 2)
        try fixture.apply(.removeTasks(RemoveTasks(tasks: ["t", "none"])))
        try expectEqual(fixture.tasks("x").count, 1)
        try fixture.record("t", TaskStatus(state: .stopped))
        try fixture.apply(.removeTasks(RemoveTasks(tasks: ["t"])))
        #expect(try fixture.tasks("x").isEmpty)
    }

    @Test func `an app is removed only after its last task has ended, and then wholly`() async throws {
        let fixture = try app([F.service("x", ports: [F.port(8080)], volumes: ["v"])])
        try fixture.assign("x", "x", id: "t", offset: 2)
        let key = ObjectKey(name: "x")
        try expectEqual(fixture.apply(.removeApp(AppChange(app: key))).outcome, .done(.unchanged), "not deleted")
        try fixture.apply(.deleteApp(AppChange(app: key)))
        try expectEqual(fixture.apply(.deleteApp(AppChange(app: key))).outcome, .done(.unchanged))
        try expectEqual(fixture.apply(.removeApp(AppChange(app: key))).outcome, .done(.unchanged), "a task lives")
        try expectEqual(fixture.refusal(F.put("x", [F.service("x")]))?.code, .conflict)
        try expectEqual(
            fixture.refusal(.scaleService(ScaleService(app: key, service: "x", replicas: 2)))?.code, .notFound)
        try fixture.record("t", TaskStatus(state: .stopped))
        try fixture.apply(.removeApp(AppChange(app: key)))
        let left = try await fixture.dump().filter { $0.contains("\"x\"") && !$0.hasPrefix("events") }
        #expect(left.isEmpty)
        try expectEqual(fixture.refusal(.deleteVolume(VolumeChange(volume: ObjectKey(name: "v")))), nil)
    }

    @Test func `a volume is deleted only when no app uses it, and the refusal names the apps`() throws {
        let fixture = try app([F.service("x", volumes: ["v"])])
        try fixture.apply(F.put("y", [F.service("y", volumes: ["v"])]))
        let delete = Change.deleteVolume(VolumeChange(volume: ObjectKey(name: "v")))
        let problem = try fixture.refusal(delete)
        expectEqual(problem?.code, .volumeInUse)
        expectEqual(problem?.detail, "volume `v` is used by app `x`, app `y`")
        try expectEqual(fixture.refusal(.deleteVolume(VolumeChange(volume: ObjectKey(name: "w"))))?.code, .notFound)
    }

    @Test func `a volume stays used while a task of an older release still runs on it`() throws {
        let fixture = try app([F.service("x", volumes: ["v"])])
        try fixture.assign("x", "x", id: "t", offset: 2)
        try fixture.endRollout("x", .succeeded)
        try fixture.apply(F.put("x", [F.service("x")]))
        try fixture.endRollout("x", .succeeded)
        let delete = Change.deleteVolume(VolumeChange(volume: ObjectKey(name: "v")))
        try expectEqual(fixture.refusal(delete)?.code, .volumeInUse)
        try fixture.record("t", TaskStatus(state: .stopped))
        try expectEqual(fixture.refusal(delete), nil)
        try expectEqual(
            fixture.refusal(.putVolume(PutVolume(volume: ObjectKey(name: "v"), node: nil)))?.code, .conflict)
        try expectEqual(fixture.refusal(F.put("z", [F.service("z", volumes: ["v"])]))?.code, .conflict)
        try fixture.apply(.removeVolume(VolumeChange(volume: ObjectKey(name: "v"))))
        try expectEqual(fixture.refusal(delete)?.code, .notFound)
    }

    @Test func `preconditions decide whether a write happens`() throws {
        let fixture = try F()
        let key = ObjectKey(name: "c")
        func put(_ condition: Precondition) throws -> Applied {
            try fixture.apply(.putConfig(PutConfig(config: key, data: "d", condition: condition)))
        }
        func isRefused(_ applied: Applied) -> Bool {
            if case .refused(let problem) = applied.outcome { return problem.code == .preconditionFailed }
            return false
        }
        #expect(isRefused(try put(.version(1))))
        let created = try put(.absent)
        expectEqual(created.outcome, .done(.created))
        #expect(isRefused(try put(.absent)))
        let changed = try put(.version(created.index))
        expectEqual(changed.outcome, .done(.changed))
        #expect(isRefused(try put(.version(created.index))))
        try expectEqual(fixture.state.read { try $0.config(key) }?.version, changed.index)
        let delete = Change.deleteConfig(DeleteConfig(config: key, condition: .version(created.index)))
        #expect(isRefused(try fixture.apply(delete)))
        try fixture.apply(.deleteConfig(DeleteConfig(config: key, condition: .version(changed.index))))
        try expectEqual(fixture.refusal(.deleteConfig(DeleteConfig(config: key, condition: .none)))?.code, .notFound)
        #expect(isRefused(try fixture.apply(F.put("x", [F.service("x")], .version(3)))))
        #expect(!isRefused(try fixture.apply(F.put("x", [F.service("x")], .absent))))
        #expect(isRefused(try fixture.apply(F.put("x", [F.service("x")], .absent))))
    }

    @Test func `a pool gives the lowest unused address first, then the one that has rested longest`() throws {
        let subnet = try #require(IPv4Subnet("10.0.0.0/29"))
        let now = Timestamp(milliseconds: 1_000_000)
        func next(used: [Int], released: [Int: Int64]) -> IPv4Address? {
            AddressPool.next(
                in: subnet, usable: AddressPool.containerOffsets(of: subnet), used: Set(used.map { subnet[$0] }),
                released: Dictionary(uniqueKeysWithValues: released.map { (subnet[$0.key], now + -$0.value) }), now: now
            )
        }
        expectEqual(next(used: [2], released: [:]), subnet[3])
        expectEqual(next(used: [2, 3, 4], released: [5: 61_000, 6: 90_000]), subnet[6])
        expectEqual(next(used: [2, 3, 4], released: [5: 59_999, 6: 10]), nil)
        expectEqual(next(used: [2, 3, 4, 5, 6], released: [:]), nil)
    }
}
