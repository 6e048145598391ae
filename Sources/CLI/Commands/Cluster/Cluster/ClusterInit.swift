// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ClusterInit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "init", abstract: "Create a cluster with this node as its first node.",
        discussion: """
            The node's apps keep running. The command prints a join command for other
            machines and a recovery code. The code opens the cluster's backups, so store it
            outside the cluster and apart from them. `hivemind cluster recovery-code show`
            prints it again.

            On a public address, or with --encrypt, WireGuard encrypts container traffic
            between nodes. This cannot be turned off, and every node needs WireGuard in its
            kernel. `hivemind cluster set --encrypt` turns it on later.
            """,
        examples: "cluster init", "cluster init --advertise 10.0.0.1 --encrypt")

    @Flag(
        inversion: .prefixedNo,
        help: "Encrypt container traffic between nodes, or not (default: only on a public address).")
    var encrypt: Bool?
    @OptionGroup var address: AdvertiseOptions
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client = global.localClient()
        let made = try await client.call(
            ClusterAPI.initialize,
            body: ClusterInitRequest(
                advertise: address.advertise, peerPort: address.peerPort, apiPort: address.apiPort,
                encrypt: encrypt))
        let token = try await Membership.firstToken(client, cluster: made.value.id, JoinTokenRequest())
        try output.show(encoding: Shown(cluster: made.value, token: token), names: [made.value.id]) { _ in
            """
            cluster \(made.value.id) created at \(made.value.address)

            recovery code (\(ClusterRecoveryCode.storageAdvice)):
              \(made.value.recoveryCode)

            to add a machine, run this on it within 24 hours:
              hivemind cluster join \(token.token ?? "")\(made.value.warning == nil ? "" : " --no-encrypt")

            """
        }
        if let local = made.value.localAddress {
            output.note("this machine listens on \(local); NAT must map the advertised address to it")
        }
        if made.value.address.hasPrefix("127.") {
            output.note("warning: other machines cannot reach \(made.value.address); \(StatusView.loopbackHint)")
        }
        output.warn(made.value.warning)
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
