// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Raft
import Store
import Testing

@Suite struct ManyServicesTests {
    /// A core that counts the tables it hands out.
    private struct Rig {
        var core: NodeCore
        var now = Timestamp(milliseconds: 1_000_000)
        var tables: [NameTable] = []
        var inForce: UInt64 = 0

        init() throws {
            let state = try StateMachine(path: nil)
            core = NodeCore(node: "n1", state: state, seed: 1, meta: try state.read { try $0.meta() })
            try step(.current(at: 0))
            try apply(.putNode(Ground.node(1)))
        }

        mutating func step(_ event: NodeCore.Event) throws {
            for effect in try core.step(event, now: now) {
                if case .inForce(let index) = effect { inForce = index }
                guard case .publish(let names, _) = effect else { continue }
                tables.append(names)
                try step(.programmed(names.index))
            }
        }

        mutating func apply(_ change: Change) throws {
            let payload = try Command(at: now, change: change).encoded()
            try step(.committed([Entry(index: core.appliedIndex + 1, term: 1, kind: .command, payload: payload)]))
        }

        mutating func put(_ app: String, services: Int, replicas: Int = 0) throws {
            let specs = (0..<services).map { ServiceSpec(name: "s\($0)", image: "web:1", replicas: replicas) }
            try apply(.putApp(PutApp(spec: AppSpec(key: ObjectKey(name: app), services: specs))))
        }
    }

    @Test func `a burst of new services rebuilds small tables each time, and large ones a few times`() throws {
        var rig = try Rig()
        rig.tables = []
        for number in 0..<20 { try rig.put("small\(number)", services: 1) }
        expectEqual(rig.tables.count, 20)
        for number in 0..<5 { try rig.put("large\(number)", services: 100) }
        rig.tables = []
        for number in 0..<50 { try rig.put("late\(number)", services: 1) }
        #expect((1...10).contains(rig.tables.count))

        // A write that changes no table must not report the waiting ones as in force.
        try rig.apply(.scaleService(ScaleService(app: ObjectKey(name: "late0"), service: "s0", replicas: 1)))
        #expect(rig.inForce < rig.core.appliedIndex)
        let wake = try #require(rig.core.wakeAt)
        #expect(wake - rig.now <= 100)
        rig.now = wake
        try rig.step(.tick)
        expectEqual(rig.tables.last?.services.count, 570)
        expectEqual(rig.tables.last?.index, rig.core.appliedIndex)
    }

    @Test func `a new task is published immediately during a burst`() throws {
        var rig = try Rig()
        for number in 0..<5 { try rig.put("large\(number)", services: 100) }
        for number in 0..<20 { try rig.put("late\(number)", services: 1, replicas: 1) }
        let address = Ground.node(1).subnet[2]
        let task = NewTask(
            id: TaskID("t"), app: ObjectKey(name: "late19"), service: "s0", generation: 1, node: "n1", address: address)
        try rig.apply(.assignTasks(AssignTasks(tasks: [task])))
        expectEqual(rig.tables.last?.clients.map(\.address), [address])
        expectEqual(rig.tables.last?.services.count, 520)
    }
}
