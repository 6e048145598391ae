// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct AuthTokenCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Make a token; it is shown this once, with the line that uses it.",
        discussion: """
            A viewer reads everything and logs; an operator also runs apps and moves tasks
            between nodes; an admin does everything. A token of a namespace is good for
            that namespace alone. --without takes rights of an operator away: exec (and cp,
            attach), secret (also deploying apps that have some) and forward.

            Examples:
              hivemind auth token create --name anna --role admin
              hivemind auth token create --name ci --role operator --namespace shop --ttl 30d
              hivemind auth token create --name deploy --role operator --without exec,forward
            """)

    @Option(help: ArgumentHelp("Whose it is, for lists and logs.", valueName: "text")) var name: String?
    @Option(help: ArgumentHelp("viewer, operator or admin (default viewer).", valueName: "role")) var role: String?
    @Option(help: ArgumentHelp("The one namespace it is good for; without it all.", valueName: "ns"))
    var namespace: String?
    @Option(help: ArgumentHelp("Rights it is not to have: exec, secret, forward.", valueName: "rights"))
    var without: String?
    @Option(help: ArgumentHelp("How long it is good for (default 90d).", valueName: "duration")) var ttl: String?
    @OptionGroup(title: "Common") var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        if let ttl { _ = try DurationParser.milliseconds(ttl, flag: "--ttl") }
        let client = Terminal.client(transport: global.client().transport, namespace: nil)
        let words = without.map { $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init) }
        let made = try await client.call(
            TokenAPI.create,
            body: APITokenRequest(name: name, role: role, namespace: namespace, ttl: ttl, without: words))
        let view = made.value
        if words != nil, view.without == nil {
            // A node of 0.1.0 gave it all of them.
            _ = try await client.send(TokenAPI.delete, view.id)
            throw CLIError(
                .conflict, "this node knows no tokens without some rights: none was made", hint: "upgrade it first")
        }
        try output.show(json: made.body, names: [view.id]) { _ in
            """
            token \(view.id), good until \(view.expiresAt), shown this once:
              \(view.token ?? "")

            from elsewhere:
              \(ContextExport.line(
                name: name.flatMap { Self.word($0) } ?? "NAME", addresses: view.addresses ?? [],
                digest: view.authorityDigest ?? "", token: view.token))

            """
        }
        output.next("auth token ls", "auth token revoke \(view.id)")
    }

    /// The name, if a context can be called so.
    private static func word(_ text: String) -> String? {
        do { try Context.checkName(text) } catch { return nil }
        return text
    }
}
