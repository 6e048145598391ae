// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Glibc
internal import Model

struct DevClusterUp: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "up", abstract: "Start a multi-node dev cluster on this machine.",
        discussion: """
            Each node is a real daemon in its own network namespace and runs real
            containers. The nodes can reach each other, and this machine can reach them.
            They have no outside network access, so load images with
            `hivemind image import` on one of the nodes.

            Examples:
              sudo hivemind dev cluster up --nodes 3
              sudo hivemind dev cluster up --nodes 5 --runtime simulated
            """)

    @Option(help: "Number of nodes, 1 to 20.") var nodes = 3
    @Option(help: ArgumentHelp("Container runtime: containerd or simulated.", valueName: "kind")) var runtime =
        "containerd"
    @Option("Name prefix for the network namespaces and interfaces.", valueName: "name")
    var prefix = "hivedev"
    @Option("First three octets of the nodes' IP addresses.", valueName: "numbers")
    var network = "10.209.0"
    @Flag(help: "Encrypt container traffic between nodes, like `cluster init --encrypt`.") var encrypt = false
    @OptionGroup var options: DevClusterOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        guard geteuid() == 0 else {
            throw CLIError(.permission, "creating network namespaces requires root", hint: "run the command with sudo")
        }
        if try DevCluster.read(options.dir) != nil {
            throw CLIError(
                .conflict, "a dev cluster already exists in `\(options.dir)`",
                hint: "remove it first: hivemind dev cluster down --dir \(options.dir)")
        }
        let program = try DaemonProgram.path()
        let cluster = try DevCluster.plan(options.dir, nodes: nodes, prefix: prefix, network: network)
        let code: String
        do {
            try cluster.start(program: program, runtime: runtime)
            code = try await join(cluster)
        } catch {
            // A cluster that is half there would block the next attempt.
            do { try cluster.remove() } catch {
                output.terminal.note("cannot clean up the incomplete dev cluster: \(error)")
            }
            throw error
        }
        struct Shown: Encodable {
            struct Node: Encodable {
                var name: String
                var netns: String
                var socket: String
                var address: String
            }
            var nodes: [Node]
            var recoveryCode: String
        }
        let shown = Shown(
            nodes: cluster.nodes.map {
                Shown.Node(name: $0.name, netns: $0.netns, socket: $0.socket, address: $0.address)
            }, recoveryCode: code)
        try output.show(encoding: shown, names: cluster.nodes.map(\.name)) {
            DevClusterList.table(cluster.nodes).rendered($0)
        }
        output.note("recovery code, which opens the cluster's backups: \(code)")
        output.terminal.note("next: export HIVEMIND_SOCKET=\(cluster.nodes[0].socket)")
    }

    /// - Returns: the recovery code.
    private func join(_ cluster: DevCluster) async throws -> String {
        for node in cluster.nodes {
            do {
                try await Membership.wait(client(node), seconds: 120) { $0.isReady }
            } catch {
                throw CLIError(
                    .general, "node `\(node.name)` did not start: \(error)", hint: cluster.lastWords(of: node))
            }
        }
        let first = client(cluster.nodes[0])
        let made = try await first.call(
            ClusterAPI.initialize,
            body: ClusterInitRequest(advertise: cluster.nodes[0].address, encrypt: encrypt ? true : nil))
        try await Membership.wait(first) { $0.id == made.value.id && $0.isOpen }
        let token = try await first.call(
            JoinTokenAPI.create, body: JoinTokenRequest(ttl: "1h", uses: max(1, nodes - 1)))
        for node in cluster.nodes.dropFirst() {
            _ = try await client(node).call(
                ClusterAPI.join, body: ClusterJoinRequest(token: token.value.token ?? "", advertise: node.address))
            try await Membership.wait(client(node)) { $0.id == made.value.id && $0.isReady }
        }
        return made.value.recoveryCode
    }

    private func client(_ node: DevCluster.Node) -> Client {
        var options = global
        options.socket = node.socket
        return options.client()
    }
}
