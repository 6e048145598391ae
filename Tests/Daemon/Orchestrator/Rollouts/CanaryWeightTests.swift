// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

/// Who is reached, and by which name, while two releases run.
@Suite struct CanaryWeightTests {
    private let key = ObjectKey(name: "web")

    private func canary(_ text: String, replicas: Int) throws -> Ground {
        var ground = try Ground(nodes: 4)
        try ground.apply(.raiseLevel(RaiseLevel(level: .newest)))
        for image in ["web:1", "web:2"] {
            let spec = ServiceSpec(name: "web", image: image, replicas: replicas)
            let share: CanaryShare? = image == "web:2" ? try CanaryShare(text) : nil
            try ground.apply(.putApp(PutApp(spec: AppSpec(key: key, services: [spec]), canary: share)))
            _ = try ground.settle(key)
        }
        return ground
    }

    private func running(_ ground: Ground) throws -> [TaskRow] {
        let tasks: [TaskRow] = try ground.state.read { try $0.tasks(app: key) }
        return tasks.filter { $0.goal == .run }
    }

    /// Slots of the canary, and all.
    private func slots(_ ground: Ground) throws -> [Int] {
        let table: BalancingTable = try ground.state.read { try Tables.make($0, index: 1).balancing }
        let slots: [IPv4Address] = table.services.flatMap(\.endpoints)
        let new: [IPv4Address] = try running(ground).filter { $0.spec.image == "web:2" }.map(\.address)
        return [slots.filter { new.contains($0) }.count, slots.count]
    }

    @Test func `a percentage is the share of connections, however few replicas there are`() throws {
        try expectEqual(slots(canary("10%", replicas: 2)), [1, 10])
        try expectEqual(slots(canary("10%", replicas: 4)), [1, 10])
        try expectEqual(slots(canary("25%", replicas: 4)), [1, 4])
        try expectEqual(slots(canary("1%", replicas: 2)), [1, 96])
        try expectEqual(slots(canary("90%", replicas: 2)), [9, 10])
    }

    @Test func `replicas count alike where the canary is a number, or promoted`() throws {
        try expectEqual(slots(canary("1", replicas: 2)), [1, 2])
        var ground = try canary("10%", replicas: 2)
        try ground.apply(.guideRollout(GuideRollout(app: key, step: .take(.promote))))
        try expectEqual(slots(ground), [1, 2])
    }

    @Test func `names have each replica once, and the new one has the number of the one it replaced`() throws {
        let ground = try canary("10%", replicas: 2)
        let names: NameTable = try ground.state.read { try Tables.make($0, index: 1).names }
        let service: NamedService = try #require(names.services.first)
        let tasks: [TaskRow] = try running(ground)
        let addresses: [IPv4Address] = tasks.map(\.address).sorted()
        let numbers: [Int] = service.replicas.keys.sorted()
        expectEqual(service.endpoints, addresses)
        expectEqual(numbers, [1, 2])
        for task in tasks {
            let found: IPv4Address? = service.replicas[task.replica ?? 0]
            expectEqual(found, task.address)
        }
    }
}
