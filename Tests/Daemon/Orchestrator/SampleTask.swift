// SPDX-License-Identifier: Apache-2.0
import Model
import Store
import Testing

extension TaskRow {
    /// Task `t` of a service with this policy, recorded as `status`.
    static func sample(
        restart: RestartPolicy = .always, status: TaskStatus = TaskStatus(state: .pending)
    ) throws -> TaskRow {
        let state = try StateMachine(path: nil)
        let key = ObjectKey(name: "x")
        let spec = ServiceSpec(name: "x", image: "x:1", restart: restart)
        let node = NodeRow(
            id: "n", name: "n", address: "10.0.0.1",
            subnet: IPv4Subnet(IPv4Address(value: 10 << 24 | 210 << 16), prefix: 24), cpuMillis: 1000,
            memoryBytes: 1 << 30, version: "1")
        let changes: [Change] = [
            .putNode(node),
            .putApp(PutApp(spec: AppSpec(key: key, services: [spec]))),
            .assignTasks(
                AssignTasks(tasks: [
                    NewTask(
                        id: "t", app: key, service: "x", generation: 1, node: "n", address: IPv4Address(value: 9))
                ])),
            .recordTasks(RecordTasks(reports: [TaskReport(task: "t", status: status)])),
        ]
        for (offset, change) in changes.enumerated() {
            _ = try state.apply([
                .init(
                    index: UInt64(offset) + 1, term: 1, command: Command(at: Timestamp(milliseconds: 1), change: change)
                )
            ])
        }
        return try #require(try state.read { try $0.task("t") })
    }
}
