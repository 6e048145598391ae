// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct AuthTokenRotate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rotate", abstract: "Replace the secret of an API token.",
        discussion: """
            The token keeps its ID, permissions and expiry. The new token is shown only
            once. The previous one works until the grace period ends; after a leak, use
            --grace 0s.

            Without an ID, the command rotates the token of the context and saves the new
            token there. For automatic rotation, see `auth token create --rotate`.
            """,
        examples: "auth token rotate zvrpygpg --grace 24h", "auth token rotate --context prod")

    @Argument(help: "Token ID, as shown by `auth token ls`.", completion: .custom(completeNames))
    var id: String?
    @Option("How long the previous token keeps working (default: 1h).", valueName: "duration") var grace: String?
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output: Output = try global.result()
        let client: Client = Terminal.client(transport: global.client().transport, namespace: nil)
        // The whole token is accepted too, and only its ID is sent.
        let name: String? = id.map { text in
            text.hasPrefix(APIToken.prefix) ? String(text.dropFirst(APIToken.prefix.count).prefix { $0 != "_" }) : text
        }
        let answer: Answer<APITokenView>
        let result: String
        if let saved = client.transport as? RenewingTransport,
            name == nil || name == saved.context.token.flatMap({ APIToken($0)?.id })
        {
            answer = try client.decode(try await saved.renew(grace: grace))
            result = "and saved in context `\(saved.context.name)`"
        } else if let name {
            answer = try await client.call(TokenAPI.rotate, name, body: TokenRotateRequest(grace: grace))
            result = "(shown only once):\n  \(answer.value.token ?? "")"
        } else {
            if let closed = client.transport as? ClosedTransport { throw closed.error }
            throw CLIError.usage("no token specified", hint: "run `hivemind auth token ls` and give the token's ID")
        }
        let view: APITokenView = answer.value
        var previous: String = "no longer works"
        if let end = view.previousExpiresAt, let start = view.rotatedAt, end > start { previous = "works until \(end)" }
        try output.report(answer, name: view.id, "token \(view.id) rotated \(result)\nthe previous token \(previous)")
        output.next(view.token == nil ? "auth whoami" : "auth token ls")
    }
}
