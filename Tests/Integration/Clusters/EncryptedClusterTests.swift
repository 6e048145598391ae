// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// What nodes agree on where they encrypt for one another. That packets are encrypted is seen in a machine whose kernel has
    /// WireGuard: `Tests/VM/encryption.sh`.
    @Suite struct EncryptedCluster {
        private static func keys(_ node: TestDevCluster.Node) async throws -> Set<String> {
            Set(try await node.ask("/v1/nodes").items.compactMap { $0["encryption"]["public_key"].string })
        }

        @Test func `nodes know one another's keys, and forget that of a node that leaves`() async throws {
            try await withDevCluster("secret", runtime: "simulated", flags: ["--encrypt"]) { cluster in
                let (first, second, third) = (cluster.nodes[0], cluster.nodes[1], cluster.nodes[2])
                for node in cluster.nodes {
                    try await eventually("\(node.name) knows the keys of all") { try await Self.keys(node).count == 3 }
                    let file = "\(node.dataDir)/identity/traffic.key"
                    try await expectEqual(Shell.run(["stat", "-c", "%a", file]).checked().text, "600")
                }
                let status = try await second.cli("cluster", "status").checked().stdout
                #expect(status.contains("encrypted between nodes with WireGuard"), "\(status)")
                let info = try await first.cli("node", "info", "node2").checked().stdout
                #expect(info.contains("encrypted with WireGuard, UDP 4486"), "\(info)")
                let networks = try await first.ask("/v1/networks").items
                expectEqual(networks.first?["encryption"].string, "wireguard")

                // A node keeps its key when it starts again.
                let before = try await Self.keys(first)
                try await cluster.kill9(second)
                try await cluster.start(second)
                try await cluster.waitState("ready", of: second, seenBy: first)
                try await expectEqual(Self.keys(first), before)

                // The restarted voter can still count as ready while the leader has not reached it again.
                try await eventually("the third node leaves", every: .milliseconds(500)) {
                    try await third.cli("cluster", "leave", "--yes").checked().succeeded
                }
                try await eventually("nobody encrypts for who has left") { try await Self.keys(first).count == 2 }
            }
        }

        @Test(.enabled(if: !Host.hasWireGuard, "this kernel has WireGuard"))
        func `a node without WireGuard can neither join nor create an encrypted cluster`() async throws {
            try await withDevCluster("nowire", runtime: "simulated", flags: ["--encrypt"]) { cluster in
                let (first, third) = (cluster.nodes[0], cluster.nodes[2])
                try await third.cli("cluster", "leave", "--yes").checked()
                try await eventually("the third node is gone") { try await Self.keys(first).count == 2 }
                // The same machine with its real network.
                try await cluster.stop(third)
                try await cluster.start(third, flags: ["--runtime", "containerd"])
                try await eventually("it runs", within: .seconds(30)) { try await third.cli("status").succeeded }
                let token = try await first.joinToken()
                let refused = try await third.cli("cluster", "join", token, "--advertise", third.address)
                #expect(refused.status == 7 && refused.stderr.contains("does not support WireGuard"), "\(refused)")
                try await expectEqual(cluster.states(seenBy: first).keys.sorted(), ["node1", "node2"])
                let alone = try await third.cli("cluster", "init", "--encrypt")
                #expect(alone.status == 7 && alone.stderr.contains("does not support WireGuard"), "\(alone)")
                #expect(alone.stderr.contains("hint: load the module"), "\(alone)")
            }
        }
    }
}
