// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model
internal import MonitoringCommands

package struct NodeInfo: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show details of a node.",
        discussion: "Without a name, shows the connected node.", examples: "node info")

    @OptionGroup package var nodes: NamesArgument
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var read: ReadOption

    package init() {}

    package func run() async throws {
        let (client, output) = try global.connect()
        guard nodes.names.isEmpty, nodes.nameOption == nil else {
            let names = try nodes.required("node")
            return try await EachOf.show(names, output) { try await show($0, client, output) }
        }
        let status = try await client.call(SystemAPI.status)
        try await show(status.value.node, client, output)
    }

    private func show(_ name: String, _ client: Client, _ output: Output) async throws {
        let view = try await client.call(NodeAPI.get, name, query: read.query)
        let now = output.terminal.now()
        try output.show(view, names: [view.value.name], as: Self.block(view.value, now: now))
        output.next("ps", "cluster risks --node \(view.value.name)", afterReading: true)
    }

    private static func block(_ node: NodeView, now: Timestamp) -> Block {
        var block = Block()
        block.add("node", node.name)
        block.add("id", node.id.raw)
        block.add("state", node.stateCell.text, node.stateCell.paint)
        block.add("role", node.leader ? "\(node.role), leader" : node.role)
        block.add("platform", node.platform)
        block.add("address", node.address)
        for address in node.publicAddresses ?? [] { block.add("public address", address) }
        for address in node.privateAddresses ?? [] { block.add("private address", address) }
        block.add("private network to", node.privatePeers?.joined(separator: ", "))
        if let mtu = node.mtu { block.add("mtu", mtu) }
        block.add("subnet", node.subnet.description)
        if let encryption = node.encryption {
            let age = Format.age(encryption.lastHandshake, now: now).map { ", last handshake \($0) ago" } ?? ""
            block.add("traffic", "encrypted with WireGuard, UDP \(encryption.port)\(age)")
        }
        let cpu = (Format.cpu(millis: node.allocated.cpuMillis), Format.cpu(millis: node.capacity.cpuMillis))
        block.add("cpu", "\(cpu.0) of \(cpu.1) cores reserved")
        let memory = (Format.bytes(node.allocated.memoryBytes), Format.bytes(node.capacity.memoryBytes))
        block.add("memory", "\(memory.0) of \(memory.1) reserved")
        for device in node.devices ?? [] { block.add("device", device.text, device.gone == true ? .bad : .plain) }
        block.add("tasks", node.allocated.tasks)
        for (name, value) in node.labels.sorted(on: \.key) { block.add("label", "\(name)=\(value)") }
        for taint in node.taints ?? [] { block.add("taint", taint) }
        block.add("raft index", node.appliedIndex)
        block.add("version", node.version)
        if let runtime = node.runtime { StatusCommand.add(runtime, to: &block) }
        for obstacle in node.obstacles ?? [] {
            block.add("condition", obstacle.message, .bad)
            block.add("hint", obstacle.hint)
        }
        return block
    }
}
