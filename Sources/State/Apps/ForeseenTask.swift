// SPDX-License-Identifier: Apache-2.0
internal import Model

extension TaskRow {
    /// A task as it would be once it runs, for whoever looks ahead: the state has no such row.
    public init(foreseen task: NewTask, of service: ServiceRow) {
        self.init(
            id: task.id, app: task.app, service: task.service, generation: task.generation, release: 0,
            node: task.node, goal: .run, address: task.address, image: service.spec.image,
            status: TaskStatus(state: .running, ready: true), createdAt: Timestamp(milliseconds: 0), endedAt: nil,
            sequence: UInt64.max, version: 0, replica: task.replica, devices: task.devices ?? [],
            sharedSpec: service.sharedSpec)
    }
}
