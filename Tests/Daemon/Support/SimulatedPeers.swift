// SPDX-License-Identifier: Apache-2.0
import TestSupport

/// Peer lists and certificates for a cluster of `SimulatedNode`s on loopback. A test starts as many of the members as it needs.
struct SimulatedPeers: Sendable {
    private let directory: TemporaryDirectory

    init(_ names: [String], in directory: TemporaryDirectory) async throws {
        self.directory = directory
        // All are open at the same time, so the kernel gives each another port.
        var holders: [LoopbackServer] = []
        for _ in names { holders.append(try await LoopbackServer.start { _, _ in [] }) }
        let members = names.indices.map {
            #"{"id": \#($0 + 1), "name": "\#(names[$0])", "address": "127.0.0.1:\#(holders[$0].port)"}"#
        }
        let authority = try await TestAuthority(in: directory.path)
        for name in names {
            let issued = try await authority.issue(name)
            try directory.write(
                """
                {"cluster_id": "c1", "self": "\(name)", "members": [\(members.joined(separator: ", "))],
                 "ca": "\(authority.certificate)", "certificate": "\(issued.certificate)", "key": "\(issued.key)"}
                """, to: "\(name).json")
        }
        for holder in holders { try await holder.stop() }
    }

    func options(_ name: String) -> SimulatedNode.Options {
        SimulatedNode.Options(name: name, peersFile: directory.file("\(name).json"))
    }
}

/// Serves the API of `n1`, the first of these members. The others are down until the test starts them.
func withServer(
    among names: [String], _ body: @Sendable (TestServer, SimulatedPeers) async throws -> Void
) async throws {
    try await withTemporaryDirectory("peers") { directory in
        let peers = try await SimulatedPeers(names, in: directory)
        try await withServer(peers.options("n1")) { server in try await body(server, peers) }
    }
}
