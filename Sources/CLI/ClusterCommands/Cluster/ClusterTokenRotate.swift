// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ClusterTokenRotate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate", abstract: "Exchange a token for a new one; the old one is refused from then on.",
        discussion: """
            Role and machines left stay; it is good for as long again as the old one was
            given. Without an id the only token there is.

            Examples:
              hivemind cluster token rotate
              hivemind cluster token rotate ID
            """)

    @Argument(help: "Id of the token, as `cluster token ls` shows it.", completion: .custom(completeNames))
    var id: String?
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let client = global.client()
        let made =
            if let id { try await client.call(JoinTokenAPI.rotate, id) } else {
                try await client.call(JoinTokenAPI.rotateOnly)
            }
        try output.show(json: made.body, names: [made.value.id]) { _ in
            "hivemind cluster join \(made.value.token ?? "")\n"
        }
        output.next("cluster token ls")
    }
}
