// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NetworkInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show a network and each node's subnet in it.", example: "network info containers")

    @OptionGroup var networks: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let output = try global.result()
        let names = try networks.required("network")
        try await EachOf.show(names, output) { name in
            let view = try await global.client().call(NetworkAPI.get, name, query: read.query)
            try output.show(view, names: [view.value.name], as: Self.block(view.value))
            output.next("network ipam check", "network doctor", afterReading: true)
        }
    }

    private static func block(_ network: NetworkView) -> Block {
        var block = Block()
        block.add("network", network.name)
        block.add("kind", network.kind)
        block.add("subnet", network.subnet.description)
        block.add("used", network.used)
        block.add("encryption", network.encryption)
        block.add(
            "nodes",
            Table(["NAME", "ADDRESS", "SUBNET", .right("USED")], of: network.nodes) {
                [Cell($0.name), Cell($0.address), Cell($0.subnet.description), Cell($0.used)]
            })
        return block
    }
}
