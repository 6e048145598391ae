// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Which one of its service a task is, and the volume that belongs to it.
@Suite struct ReplicaTests {
    typealias F = StateFixture
    private let key = ObjectKey(name: "x")

    /// App `x` with one service, at the newest level.
    private func fixture(_ service: ServiceSpec) throws -> F {
        let fixture = try F()
        try fixture.rise()
        for number in 2...3 {
            try fixture.apply(.putNode(F.node("node\(number)", subnet: "10.210.\(number).0/24")))
        }
        try fixture.apply(F.put("x", [service]))
        return fixture
    }

    /// - Returns: whether it was placed.
    private func assign(
        _ fixture: F, _ id: String, replica: Int? = nil, on node: String = "node1"
    ) throws -> Bool {
        let service = try #require(try fixture.services("x").first)
        let task = NewTask(
            id: TaskID(id), app: key, service: service.name, generation: service.generation, node: NodeID(node),
            address: IPv4Address(value: 10 << 24 | UInt32(fixture.log.count)), replica: replica)
        return try fixture.apply(.assignTasks(AssignTasks(tasks: [task]))).outcome == .done(.changed)
    }

    private func stop(_ fixture: F, _ id: String) throws {
        try fixture.apply(.stopTasks(StopTasks(tasks: [TaskID(id)], reason: Reason(.replaced, "test"))))
    }

    /// Of tasks that are wanted.
    private func numbers(_ fixture: F) throws -> [String: Int] {
        var numbers: [String: Int] = [:]
        for task in try fixture.tasks("x") where task.goal == .run { numbers[task.id.raw] = task.replica }
        return numbers
    }

    @Test func `a new task gets the smallest number that is free, else that of one it replaces`() throws {
        let fixture = try fixture(F.service("x", replicas: 3))
        for id in ["a", "b", "c"] { #expect(try assign(fixture, id)) }
        try expectEqual(numbers(fixture), ["a": 1, "b": 2, "c": 3])
        try stop(fixture, "b")
        #expect(try assign(fixture, "d"))
        try expectEqual(numbers(fixture), ["a": 1, "c": 3, "d": 2])
        // A release runs beside the one before.
        try fixture.apply(F.put("x", [F.service("x", image: "web:2", replicas: 3)]))
        for id in ["e", "f", "g"] { #expect(try assign(fixture, id)) }
        try expectEqual(numbers(fixture), ["a": 1, "c": 3, "d": 2, "e": 1, "f": 3, "g": 2])
        for id in ["a", "c", "d"] { try stop(fixture, id) }
        // So does what moves, and what leaves a node that is to be empty.
        try fixture.apply(.moveTasks(MoveTasks(tasks: ["f"], moving: true)))
        #expect(try assign(fixture, "h", on: "node2"))
        try expectEqual(numbers(fixture)["h"], 3)
        try stop(fixture, "f")
        try fixture.apply(.setNode(SetNode(node: "node2", availability: .drained)))
        #expect(try assign(fixture, "i", on: "node3"))
        try expectEqual(numbers(fixture), ["e": 1, "g": 2, "h": 3, "i": 3])
    }

    @Test func `the tasks of each generation get numbers from 1, and lose them with their rows`() async throws {
        let fixture = try F()
        try fixture.apply(F.put("x", [F.service("x", replicas: 2)]))
        for (offset, id) in ["a", "b"].enumerated() { try fixture.assign("x", "x", id: id, offset: offset + 2) }
        try fixture.apply(F.put("x", [F.service("x", image: "web:2", replicas: 2)]))
        try fixture.assign("x", "x", id: "c", offset: 4)
        try expectEqual(numbers(fixture), ["a": 1, "b": 2, "c": 1])
        try await expectEqual(fixture.state.read { try $0.task("b") }?.replica, 2)
        try fixture.record("a", TaskStatus(state: .stopped))
        try fixture.apply(.removeTasks(RemoveTasks(tasks: ["a"])))
        let rows = try await fixture.dump().filter { $0.hasPrefix("task_replicas ") }
        expectEqual(rows.count, 2, "\(rows)")
    }

    @Test func `a global service numbers its nodes`() throws {
        var service = F.service("x")
        service.mode = .global
        let fixture = try fixture(service)
        for number in 1...3 { #expect(try assign(fixture, "a\(number)", on: "node\(number)")) }
        service.image = "web:2"
        try fixture.apply(F.put("x", [service]))
        for number in [3, 1] { #expect(try assign(fixture, "b\(number)", on: "node\(number)")) }
        try expectEqual(numbers(fixture), ["a1": 1, "a2": 2, "a3": 3, "b1": 1, "b3": 3])
        try stop(fixture, "a2")
        try fixture.apply(.putNode(F.node("node4", subnet: "10.210.4.0/24")))
        #expect(try assign(fixture, "b4", on: "node4"))
        #expect(try assign(fixture, "b2", on: "node2"))
        let last = try numbers(fixture)
        #expect(last["b4"] == 2 && last["b2"] == 4, "\(last)")
    }

    // MARK: - Volumes of their own

    private static let database = F.service("x", replicas: 2, volumes: ["data-{replica}"])

    @Test func `a replica has its volume on one node, and one task at a time`() throws {
        let fixture = try fixture(Self.database)
        #expect(try fixture.state.read { try $0.volumes() }.isEmpty, "made when somebody comes to write it")
        #expect(try !assign(fixture, "t"), "nobody said which")
        #expect(try !assign(fixture, "t", replica: 3), "there are two")
        #expect(try assign(fixture, "a", replica: 1))
        #expect(try !assign(fixture, "t", replica: 1), "it is there")
        #expect(try assign(fixture, "b", replica: 2, on: "node2"))
        let volumes = try fixture.state.read { try $0.volumes() }
        expectEqual(volumes.map(\.key.name), ["data-1", "data-2"])
        expectEqual(volumes.map { $0.node?.raw ?? "" }, ["node1", "node2"])
        expectEqual(volumes.map(\.users), [["x"], ["x"]])
        try stop(fixture, "b")
        #expect(try !assign(fixture, "c", replica: 2, on: "node2"), "the one before still runs")
        try fixture.record("b", TaskStatus(state: .stopped))
        #expect(try !assign(fixture, "c", replica: 2), "its volume is on node2")
        #expect(try assign(fixture, "c", replica: 2, on: "node2"))
        try expectEqual(numbers(fixture), ["a": 1, "c": 2])
    }

    @Test func `a volume stays when its replica goes, and may be deleted then`() throws {
        let fixture = try fixture(Self.database)
        #expect(try assign(fixture, "a", replica: 1))
        #expect(try assign(fixture, "b", replica: 2))
        func delete(_ name: String) -> Change { .deleteVolume(VolumeChange(volume: ObjectKey(name: name))) }
        func scale(_ replicas: Int) -> Change {
            .scaleService(ScaleService(app: key, service: "x", replicas: replicas))
        }
        try expectEqual(fixture.apply(scale(1)).outcome, .done(.changed))
        try expectEqual(fixture.refusal(delete("data-2"))?.code, .volumeInUse, "its task runs")
        try stop(fixture, "b")
        try fixture.record("b", TaskStatus(state: .stopped))
        try expectEqual(fixture.state.read { try $0.volumes() }.map(\.key.name), ["data-1", "data-2"])
        try expectEqual(fixture.refusal(delete("data-1"))?.code, .volumeInUse)
        try expectEqual(fixture.refusal(delete("data-2")), nil)
        try expectEqual(fixture.refusal(scale(2))?.code, .conflict, "its data is on the way out")
        try expectEqual(fixture.refusal(F.put("x", [Self.database]))?.code, .conflict)
        try fixture.apply(.removeVolume(VolumeChange(volume: ObjectKey(name: "data-2"))))
        try expectEqual(fixture.apply(scale(2)).outcome, .done(.changed))
        #expect(try assign(fixture, "c", replica: 2, on: "node3"))
    }

    @Test func `a command has a replica only if it names one`() throws {
        func change(_ replica: Int?) -> Change {
            let task = NewTask(
                id: "t", app: key, service: "x", generation: 1, node: "n", address: IPv4Address(value: 9),
                replica: replica)
            return .assignTasks(AssignTasks(tasks: [task]))
        }
        let command = Command(at: Timestamp(milliseconds: 1), change: change(2))
        try expectEqual(Command(decoding: command.encoded()), command)
        let plain = try Command(at: Timestamp(milliseconds: 1), change: change(nil)).encoded()
        #expect(!String(decoding: plain, as: UTF8.self).contains("replica"))
    }
}
