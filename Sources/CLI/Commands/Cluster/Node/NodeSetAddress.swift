// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NodeSetAddress: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set-address", abstract: "Change the IP address of this node.",
        usage: "hivemind node set-address [<node>] <address> [--peer <name=address> ...] [<options>]",
        discussion: """
            Run this on the machine whose address changes, after it has the new address.
            The old address may already be gone. The other nodes first check that they can
            reach the new address. The node keeps its name, volumes and running containers.
            In a cluster, the address may be a public one that NAT maps to the machine.

            If all nodes have moved, use --force on the first one. On each of the others,
            give the new address of that first node with --peer.

            Examples:
              hivemind node set-address 10.0.0.5
              hivemind node set-address 10.1.0.2 --peer alpha=10.1.0.1
            """)

    @Argument(
        help: ArgumentHelp(
            "The new IPv4 address, optionally preceded by the name of this node.", valueName: "address"))
    var words: [String]
    @Option("New address of another node that has also moved; repeatable.", valueName: "name=address")
    var peer: [String] = []
    @Flag(help: "Change the address even if other nodes cannot confirm it, or another node had it before.")
    var force = false
    @Flag(help: "Do not wait until the cluster has recorded the address.")
    var noWait = false
    @OptionGroup var encryption: NoEncryptOption
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client: Client = global.localClient()
        var view: NodeAddressView = try await client.call(ClusterAPI.setAddress, body: try request()).value
        let hasQuorum: Bool? = view.hasQuorum
        if !noWait {
            view = try await wait(for: view.address, isRegistered: hasQuorum != false, client.silent)
            view.hasQuorum = hasQuorum
        }
        try output.show(encoding: view, names: [view.node]) { _ in
            "node \(view.node) has the address \(view.address)\n"
        }
        if hasQuorum == false, !view.isRegistered {
            output.note(
                "the cluster records the address when a majority of the voters is connected; on nodes that have also "
                    + "moved, run: hivemind node set-address ADDRESS --peer \(view.node)=\(view.address)")
        }
    }

    private func request() throws -> NodeAddressRequest {
        guard let address = words.last, words.count <= 2 else {
            throw CLIError.usage("expected one address", hint: "for example: hivemind node set-address 10.0.0.5")
        }
        var peers: [String: String] = [:]
        for text in peer {
            let parts: [Substring] = text.split(separator: "=", maxSplits: 1)
            guard parts.count == 2 else {
                throw CLIError.usage(
                    "invalid --peer `\(text)`: expected NAME=ADDRESS", hint: "for example --peer alpha=10.1.0.1")
            }
            peers[String(parts[0])] = String(parts[1])
        }
        var request = NodeAddressRequest(address: address, node: words.dropLast().first, peers: peers, force: force)
        request.encrypt = encryption.encrypt
        return request
    }

    /// The node restarts inside the daemon, so its socket does not respond for a moment.
    private func wait(for address: String, isRegistered: Bool, _ client: Client) async throws -> NodeAddressView {
        let terminal = Terminal.current
        let end = terminal.elapsed() + .seconds(Membership.limitSeconds)
        var reason: String = "the cluster has not recorded it"
        while terminal.elapsed() < end {
            try await terminal.sleep(.milliseconds(100))
            do {
                let view: NodeAddressView = try await client.call(ClusterAPI.address).value
                if view.address == address, view.isRegistered || !isRegistered { return view }
                reason = "the cluster has not recorded it"
            } catch {
                reason = "\(error)"
            }
        }
        throw CLIError(
            .timeout, "the node saved the address \(address), but after \(Membership.limitSeconds) s \(reason)",
            hint: "the node keeps trying; run `hivemind cluster status`, and check the daemon's log")
    }
}
