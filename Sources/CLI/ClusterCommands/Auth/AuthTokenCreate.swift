// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct AuthTokenCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create an API token.",
        discussion: """
            The token is shown only once, with the command that sets up remote access.

            A viewer can read all objects and logs. An operator can also run apps and move
            tasks between nodes. An admin can do everything. A token created with
            --namespace is valid only in that namespace.

            --without removes permissions from an operator: exec (includes cp and attach),
            secret (includes deploying apps that use secrets) and forward.

            Examples:
              hivemind auth token create --name anna --role admin
              hivemind auth token create --name ci --role operator --namespace shop --ttl 30d
              hivemind auth token create --name deploy --role operator --without exec,forward
            """)

    @Option(help: ArgumentHelp("Name of the token's owner, shown in lists and logs.", valueName: "text")) var name:
        String?
    @Option(help: ArgumentHelp("Role of the token: viewer, operator or admin (default: viewer).", valueName: "role"))
    var role: String?
    @Option(help: ArgumentHelp("Restrict the token to one namespace (default: all namespaces).", valueName: "ns"))
    var namespace: String?
    @Option(
        help: ArgumentHelp("Permissions to remove from the token: exec, secret, forward.", valueName: "permissions"))
    var without: String?
    @Option(help: ArgumentHelp("Time until the token expires (default: 90d).", valueName: "duration")) var ttl: String?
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
                .conflict, "this node's version does not support --without; no token was created",
                hint: "upgrade the node first")
        }
        try output.show(json: made.body, names: [view.id]) { _ in
            """
            token \(view.id) created (expires \(view.expiresAt), shown only once):
              \(view.token ?? "")

            to use it from another machine:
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
