// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ClusterTokenRotate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rotate", abstract: "Replace a join token with a new one.",
        discussion: """
            The old token is revoked. The new token has the same role and remaining uses,
            and is valid for the old token's full lifetime. You can omit the ID if the
            cluster has only one join token.
            """,
        examples: "cluster token rotate", "cluster token rotate ID")

    @Argument(help: "Token ID, as shown by `cluster token ls`.", completion: .custom(completeNames))
    var id: String?
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let (client, output) = try global.connect()
        let made =
            if let id { try await client.call(JoinTokenAPI.rotate, id) } else {
                try await client.call(JoinTokenAPI.rotateOnly)
            }
        try output.report(made, name: made.value.id, "hivemind cluster join \(made.value.token ?? "")")
        output.next("cluster token ls")
    }
}
