// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

/// Services whose containers are not started again, and nodes that are to be empty.
@Suite struct RunOnceTests {
    private let key = ObjectKey(name: "once")

    private func wanted(_ ground: Ground) throws -> [TaskID: NodeID] {
        let tasks = try ground.state.read { try $0.tasks(app: key) }.filter { $0.goal == .run }
        return Dictionary(tasks.map { ($0.id, $0.node) }, uniquingKeysWith: { first, _ in first })
    }

    @Test(arguments: [TaskState.running, .stopped, .failed], [nil, ServiceMode.global])
    func `what runs once is not begun again when its node is drained, nor when it takes tasks again`(
        state: TaskState, mode: ServiceMode?
    ) throws {
        var ground = try Ground(nodes: 3)
        try ground.deploy(key, [ServiceSpec(name: "once", image: "once:1", restart: .no, mode: mode)])
        _ = try ground.settle(key)
        let before = try wanted(ground)
        let (task, node) = try #require(before.first)
        if state.isTerminal {
            let status = TaskStatus(state: state, exitCode: state == .failed ? 1 : 0)
            try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task, status: status)])))
        }
        for availability in [NodeRow.Availability.drained, .active] {
            try ground.apply(.setNode(SetNode(node: node, availability: availability)))
            _ = try ground.settle(key)
            try expectEqual(wanted(ground), before)
        }
    }

    @Test func `one that its node is about to begin has no second beside it`() throws {
        var ground = try Ground(nodes: 2)
        try ground.deploy(key, [ServiceSpec(name: "once", image: "once:1", restart: .no)])
        let task = NewTask(
            id: "t1", app: key, service: "once", generation: 1, node: "n1",
            address: IPv4Address(value: 10 << 24 | 210 << 16 | 1 << 8 | 5))
        try ground.apply(.assignTasks(AssignTasks(tasks: [task])))
        try ground.apply(.setNode(SetNode(node: "n1", availability: .drained)))
        let picture = try #require(try ground.state.read { try AppPicture($0, key) })
        #expect(Rollout.next(picture, now: ground.now).isEmpty)
    }

    @Test func `one that has ended is not begun again when its node is lost`() throws {
        var ground = try Ground(nodes: 2)
        try ground.deploy(key, [ServiceSpec(name: "once", image: "once:1", restart: .no)])
        _ = try ground.settle(key)
        let before = try wanted(ground)
        let (task, node) = try #require(before.first)
        let status = TaskStatus(state: .failed, exitCode: 1)
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task, status: status)])))
        try ground.apply(.setLiveness(SetLiveness(items: [.init(node: node, liveness: .down)])))
        _ = try ground.settle(key)
        try expectEqual(wanted(ground), before)
    }

    @Test func `what others call moves, whether it is started again or not`() throws {
        var ground = try Ground(nodes: 2)
        let port = PortSpec(hostPort: 8080, containerPort: 80)
        try ground.deploy(key, [ServiceSpec(name: "once", image: "web:1", ports: [port], restart: .no)])
        _ = try ground.settle(key)
        let (_, node) = try #require(try wanted(ground).first)
        try ground.apply(.setNode(SetNode(node: node, availability: .drained)))
        try expectEqual(ground.settle(key).fewest, 1)
        #expect(try wanted(ground).values.first != node)
    }

    /// `docker run -d --rm`: nobody waits for its end but the leader.
    @Test(arguments: [TaskState.stopped, .failed], [0, 1, nil])
    func `what is to leave nothing behind is deleted once it has ended`(state: TaskState, code: Int?) throws {
        var ground = try Ground(nodes: 2)
        var spec = ServiceSpec(name: "once", image: "once:1", restart: .no)
        RunRemoval.label(&spec)
        try ground.deploy(key, [spec])
        _ = try ground.settle(key)
        let task = try #require(try wanted(ground).keys.first)
        func next() throws -> [Change] {
            let picture = try #require(try ground.state.read { try AppPicture($0, key) })
            return Rollout.next(picture, now: ground.now).changes
        }
        let deletion = Change.deleteApp(AppChange(app: key))
        #expect(try !next().contains(deletion))
        let status = TaskStatus(state: state, exitCode: code)
        try ground.apply(.recordTasks(RecordTasks(reports: [TaskReport(task: task, status: status)])))
        // One that never began stays, and says why.
        try expectEqual(next().contains(deletion), (code != nil))
    }
}
