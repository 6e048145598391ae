// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AuthTokenRevoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "Revoke API tokens immediately.",
        discussion: "Example:\n  hivemind auth token revoke ID", aliases: ["rm", "delete"])

    @Argument(help: "Token IDs, as shown by `auth token ls`.", completion: .custom(completeNames))
    var ids: [String]
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let (client, output) = try global.connect()
        try await EachOf.run(ids) { id in
            // The whole token is accepted, too: its id is a part of it.
            let name = id.hasPrefix(APIToken.prefix) ? APIToken(id)?.id ?? id : id
            let reply = try await client.send(TokenAPI.delete, name)
            try output.report(reply, name: name, "API token \(name) revoked")
        }
        output.next("auth token ls")
    }
}
