// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NetworkList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List networks and their address ranges.", example: "network ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func show() async throws {
        let output = try global.result()
        let networks = try await global.client().call(NetworkAPI.list, query: read.query)
        let table = Table(
            ["NAME", "KIND", "SUBNET", .right("USED"), .right("NODES"), "ENCRYPTION"], of: networks.value.items
        ) { network in
            [
                Cell(network.name), Cell(network.kind), Cell(network.subnet.description), Cell(network.used),
                network.nodes.isEmpty ? Cell(nil) : Cell(network.nodes.count), Cell(network.encryption),
            ]
        }
        try output.show(networks, name: \.name, as: table)
        output.next("network info containers", "network doctor", afterReading: true)
    }
}
