// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// Devices of nodes, each of one task at a time.
extension Applier {
    /// A device that is gone stays its task's, which runs on; nobody else gets it.
    func recordDevices(_ change: RecordDevices) throws -> Applied.Outcome {
        let view = StateView(db: db)
        guard let node = try view.node(change.node) else { return .refused(Self.noNode(change.node)) }
        let before = try view.devices(of: node.id)[node.id] ?? []
        let after = Array(change.devices.sorted().prefix(RecordDevices.devicesMax))
        let platform = change.platform ?? node.platform
        guard before != after || platform != node.platform else { return .done(.unchanged) }
        try forgetDevices(of: node.id)
        if let platform { try db.run("INSERT INTO node_platforms VALUES (?, ?)", [node.id.raw, platform]) }
        for device in after {
            try db.run(
                "INSERT OR REPLACE INTO node_devices VALUES (?, ?, ?, ?, ?)",
                [
                    node.id.raw, device.name, try device.aliases.map(encodeText), device.model, device.memoryBytes,
                ])
        }
        let (had, has) = (Set(before.flatMap(\.names)), Set(after.flatMap(\.names)))
        for held in try view.heldDevices(on: node.id) where had.contains(held.device) != has.contains(held.device) {
            try happened(
                .node, ObjectKey(namespace: "", name: node.name),
                has.contains(held.device) ? "device_back" : "device_gone",
                detail: "\(held.device), used by task \(held.task) of app `\(held.app)`")
        }
        // The node is another one for whoever chose it before.
        try db.run("UPDATE nodes SET changed_index = ? WHERE id = ?", [version, node.id.raw])
        note(.node, "", node.name, .updated)
        touched.nodes = true
        return .done(.changed)
    }

    /// And its platform, which is told with them.
    func forgetDevices(of node: NodeID) throws {
        try db.run("DELETE FROM node_devices WHERE node = ?", [node.raw])
        try db.run("DELETE FROM node_platforms WHERE node = ?", [node.raw])
    }

    /// Whether a new task has what its service reserves: devices that are there, and that no other task has by any name.
    func mayHave(_ devices: [String]?, _ spec: ServiceSpec, on node: NodeID) throws -> Bool {
        guard let devices else { return spec.resources.reservedDevices == nil }
        guard spec.resources.reservedDevices != nil, !devices.isEmpty, Set(devices).count == devices.count else {
            return false
        }
        let view = StateView(db: db)
        let there = try view.devices(of: node)[node] ?? []
        let held = Set(try view.heldDevices(on: node).map(\.device))
        return devices.allSatisfy { name in
            there.contains { $0.name == name && held.isDisjoint(with: $0.names) }
        }
    }

    func record(_ devices: [String], of task: TaskID) throws {
        for device in devices { try db.run("INSERT INTO task_devices VALUES (?, ?)", [task.raw, device]) }
    }
}
