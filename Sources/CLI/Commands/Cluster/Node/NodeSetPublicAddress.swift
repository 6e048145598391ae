// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NodeSetPublicAddress: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "set-public-address", abstract: "Set the address at which clients reach a node.",
        discussion: """
            `route check`, the web UI and printed URLs use this address. A node finds it
            automatically if it is the cluster address or an address of an interface. Set
            it for a node behind NAT that has a private cluster address. The traffic
            between nodes does not change.
            """,
        examples: "node set-public-address alpha 203.0.113.5", "node set-public-address alpha 203.0.113.5 2001:db8::5",
        "node set-public-address alpha --auto")

    @Argument(help: "Name of the node.", completion: .custom(completeNames)) var node: String
    @Argument(help: ArgumentHelp("IPv4 or IPv6 addresses.", valueName: "address")) var addresses: [String] = []
    @Flag(help: "Let the node detect its public addresses again.") var auto: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func validate() throws {
        guard addresses.isEmpty == auto else { throw ValidationError("specify either <address> or --auto") }
    }

    func run() async throws {
        let (client, output) = try global.connect()
        var patch = NodePatch()
        patch.publicAddresses = addresses
        try await client.requireSupportedCluster()
        let view = try await client.call(NodeAPI.patch, node, body: patch)
        let found: [String] = view.value.publicAddresses ?? []
        try output.report(
            view, name: view.value.name,
            found.isEmpty
                ? "node `\(view.value.name)` knows no public address"
                : "clients reach node `\(view.value.name)` at \(found.joined(separator: ", "))")
    }
}
