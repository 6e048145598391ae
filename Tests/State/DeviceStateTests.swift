// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// Devices of nodes and tasks as the state keeps them.
@Suite struct DeviceStateTests {
    typealias F = StateFixture
    private static let kind = DeviceReservation.gpuKind
    private static let cards = [
        NodeDevice(
            name: "\(kind)=0", aliases: ["\(kind)=GPU-a"], model: "Tesla T4", memoryBytes: 16 << 30),
        NodeDevice(name: "\(kind)=10"), NodeDevice(name: "\(kind)=2"),
    ]

    private func fixture() throws -> F {
        let fixture = try F()
        try fixture.rise()
        try expectEqual(record(fixture, Self.cards), .done(.changed))
        var spec = F.service("web", replicas: 3)
        spec.resources.reservedDevices = [DeviceReservation(kind: Self.kind, count: 1)]
        try fixture.apply(F.put("web", [spec, F.service("plain")]))
        return fixture
    }

    private func devices(_ fixture: F) throws -> [NodeDevice]? {
        try fixture.state.read { try $0.devices() }[fixture.node]
    }

    private func gone(_ fixture: F) throws -> [TaskID] { try fixture.state.read { try $0.goneDevices() }.map(\.task) }

    private func record(_ fixture: F, _ devices: [NodeDevice]) throws -> Applied.Outcome {
        try fixture.apply(.recordDevices(RecordDevices(node: fixture.node, devices: devices))).outcome
    }

    private func assign(_ fixture: F, _ id: String, _ devices: [String]?, service: String = "web") throws -> Bool {
        let tasks = try fixture.tasks("web").count
        let subnet = try #require(IPv4Subnet("10.210.0.0/24"))
        let generation = try #require(try fixture.services("web").first { $0.name == service }?.generation)
        let task = NewTask(
            id: TaskID(id), app: ObjectKey(name: "web"), service: service, generation: generation, node: fixture.node,
            address: subnet[10 + tasks], devices: devices?.map { "\(Self.kind)=\($0)" })
        return try fixture.apply(.assignTasks(AssignTasks(tasks: [task]))).outcome == .done(.changed)
    }

    @Test func `what a node has comes back as it was, numbers in their order, and goes with the node`() async throws {
        let fixture = try fixture()
        let devices = try devices(fixture)
        expectEqual(devices?.map(\.name), ["\(Self.kind)=0", "\(Self.kind)=2", "\(Self.kind)=10"])
        expectEqual(devices?.first, Self.cards[0])
        try expectEqual(record(fixture, Self.cards.reversed()), .done(.unchanged))
        try fixture.apply(.putNode(F.node("node2", subnet: "10.210.1.0/24")))
        try fixture.apply(.recordDevices(RecordDevices(node: "node2", devices: Self.cards)))
        try fixture.apply(.removeNode(NodeChange(node: "node2")))
        #expect(try await !fixture.dump().contains { $0.hasPrefix("node_devices") && $0.contains("node2") })
    }

    @Test func `a platform stays through other reports, and goes with the node`() async throws {
        let fixture = try fixture()
        try fixture.apply(.putNode(F.node("node2", subnet: "10.210.1.0/24")))
        let report = RecordDevices(node: "node2", devices: [], platform: "linux/arm64")
        try expectEqual(fixture.apply(.recordDevices(report)).outcome, .done(.changed))
        try expectEqual(fixture.apply(.recordDevices(report)).outcome, .done(.unchanged))
        try fixture.apply(.recordDevices(RecordDevices(node: "node2", devices: Self.cards)))
        try expectEqual(platforms(fixture), ["linux/arm64"])
        try fixture.apply(.removeNode(NodeChange(node: "node2")))
        #expect(try await !fixture.dump().contains { $0.hasPrefix("node_platforms") })
    }

    private func platforms(_ fixture: F) throws -> [String] {
        try fixture.state.read { try $0.nodes() }.compactMap(\.platform)
    }

    @Test func `a device is given once, by whatever name, and only to those that reserve one`() throws {
        let fixture = try fixture()
        #expect(try assign(fixture, "t1", ["0"]))
        #expect(try !assign(fixture, "t2", ["0"]), "it is taken")
        #expect(try !assign(fixture, "t2", ["GPU-a"]), "it is the same")
        #expect(try !assign(fixture, "t2", ["7"]), "it is not there")
        #expect(try !assign(fixture, "t2", ["2", "2"]))
        #expect(try !assign(fixture, "t2", nil), "its service reserves one")
        #expect(try !assign(fixture, "t2", ["2"], service: "plain"), "its service reserves none")
        #expect(try assign(fixture, "t2", ["2"]))
        #expect(try assign(fixture, "t3", nil, service: "plain"))
        try expectEqual(fixture.tasks("web").map(\.devices), [["\(Self.kind)=0"], ["\(Self.kind)=2"], []])
    }

    @Test func `a device is free when its task has ended, which is remembered with it`() async throws {
        let fixture = try fixture()
        #expect(try assign(fixture, "t1", ["0"]))
        try fixture.apply(.stopTasks(StopTasks(tasks: ["t1"], reason: Reason(.stopped, "enough"))))
        #expect(try !assign(fixture, "t2", ["0"]), "it is still ending")
        try fixture.record("t1", TaskStatus(state: .stopped))
        #expect(try assign(fixture, "t2", ["0"]))
        try expectEqual(fixture.tasks("web").map(\.devices), [["\(Self.kind)=0"], ["\(Self.kind)=0"]])
        try fixture.apply(.removeTasks(RemoveTasks(tasks: ["t1"])))
        try await expectEqual(fixture.dump().filter { $0.hasPrefix("task_devices") }.count, 1)
    }

    @Test func `a device that goes while a task has it is told of, and so is its return`() async throws {
        let fixture = try fixture()
        #expect(try assign(fixture, "t1", ["0"]))
        _ = try record(fixture, Array(Self.cards.dropFirst()))
        try expectEqual(gone(fixture), ["t1"])
        _ = try record(fixture, Self.cards)
        try expectEqual(gone(fixture), [])
        let told = try await fixture.state.query(
            "SELECT what, detail FROM timeline WHERE kind = 'node' AND what LIKE 'device_%' ORDER BY log_index")
        let words = told.rows.map { row in row.map { if case .text(let text) = $0 { text } else { "?" } } }
        let detail = "nvidia.com/gpu=0, used by task t1 of app `web`"
        expectEqual(words, [["device_gone", detail], ["device_back", detail]])
    }
}
