// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterInit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init", abstract: "Make this node the first of a cluster that others can join.",
        discussion: """
            Its apps go on. It prints the line with which other machines join, and a
            recovery code, once: keep that where the cluster's backups are, it opens the
            secrets in them.

            With --encrypt, nodes encrypt what containers say to those of other nodes, by
            WireGuard. That cannot be changed later, and a machine whose kernel has no
            WireGuard cannot join.

            Examples:
              hivemind cluster init
              hivemind cluster init --advertise 10.0.0.1 --encrypt
            """)

    @Flag(
        inversion: .prefixedNo,
        help: "Encrypt what containers of different nodes say, or do not; refused where that cannot be done.")
    var encrypt: Bool?
    @OptionGroup var address: AdvertiseOptions
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client = global.localClient()
        let made = try await client.call(
            ClusterAPI.initialize,
            body: ClusterInitRequest(
                advertise: address.advertise, peerPort: address.peerPort, apiPort: address.apiPort,
                encrypt: encrypt))
        try await Membership.wait(client) { $0.id == made.value.id && $0.isOpen }
        let token = try await client.call(JoinTokenAPI.create, body: JoinTokenRequest())
        try output.show(
            json: Array(try JSON.encode(Shown(cluster: made.value, token: token.value))), names: [made.value.id]
        ) { _ in
            """
            cluster \(made.value.id) begins at \(made.value.address)

            recovery code, shown this once: keep it with the backups
              \(made.value.recoveryCode)

            on every machine that is to join, within a day:
              hivemind cluster join \(token.value.token ?? "")

            """
        }
        if made.value.address.hasPrefix("127.") {
            output.note("warning: no other machine reaches \(made.value.address); \(Hints.loopbackCluster)")
        }
        output.next("node ls", "cluster token create")
    }

    private struct Shown: Encodable {
        var id: String
        var node: String
        var address: String
        var recoveryCode: String
        var token: String?
        var tokenExpiresAt: Timestamp

        init(cluster: ClusterInitView, token: JoinTokenView) {
            (id, node, address, recoveryCode) = (cluster.id, cluster.node, cluster.address, cluster.recoveryCode)
            self.token = token.token
            tokenExpiresAt = token.expiresAt
        }
    }
}
