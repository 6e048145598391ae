// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NodeList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List nodes.", example: "node ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output = try global.result()
        let nodes = try await global.client().call(NodeAPI.list, query: read.query)
        // Most clusters have none.
        let hasDevices = nodes.value.items.contains { $0.devices != nil }
        let hasPublic = nodes.value.items.contains { $0.publicAddress ?? $0.address != $0.address }
        let columns: [Table.Column] = [
            "NAME", .wide("ID"), "STATE", "ROLE", "ADDRESS", "SUBNET", "TASKS", .wide("CPU"), .wide("MEMORY"),
            .wide("INDEX"), "VERSION", .init("DEVICES", wide: true, shown: hasDevices),
            .init("PUBLIC ADDRESS", shown: hasPublic),
        ]
        let table = Table(columns, of: nodes.value.items) { node in
            [
                Cell(node.name), Cell(node.id.raw), node.stateCell,
                Cell(node.leader ? "\(node.role), leader" : node.role), Cell(node.address),
                Cell(node.subnet.description), Cell(node.allocated.tasks),
                Cell(
                    "\(Format.cpu(millis: node.allocated.cpuMillis))/\(Format.cpu(millis: node.capacity.cpuMillis))"
                ),
                Cell(
                    "\(Format.bytes(node.allocated.memoryBytes)) of \(Format.bytes(node.capacity.memoryBytes))"),
                Cell(node.appliedIndex), Cell(node.version), Cell(node.deviceCounts), Cell(node.publicAddress),
            ]
        }
        try output.show(nodes, name: \.name, as: table)
        if let first = nodes.value.items.first { output.next("node info \(first.name)", afterReading: true) }
    }
}

extension NodeView {
    /// With what its state does not tell: that it answers and takes no new tasks.
    var stateCell: Cell {
        state == "ready" && availability == "cordoned" ? Cell("ready, cordoned", .dim) : .state(state)
    }
}
