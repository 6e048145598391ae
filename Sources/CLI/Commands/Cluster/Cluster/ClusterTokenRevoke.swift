// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ClusterTokenRevoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "Revoke join tokens.",
        discussion:
            "Nodes that already joined with a revoked token stay in the cluster.\n\nExample:\n  hivemind cluster "
            + "token revoke ID", aliases: ["rm", "delete"])

    @Argument(help: "Token IDs, as shown by `cluster token ls`.", completion: .custom(completeNames))
    var ids: [String]
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let (client, output) = try global.connect()
        try await EachOf.run(ids) { id in
            let reply = try await client.send(JoinTokenAPI.delete, id)
            try output.report(reply, name: id, "join token \(id) revoked")
        }
        output.next("cluster token ls")
    }
}
