// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct AuthTokenCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Create an API token.",
        discussion: """
            The token is shown only once, with the command that sets up remote access.

            A viewer can read objects and logs, but not the values of variables and project
            files. An operator can read those, run apps and move tasks between nodes. An
            admin can do everything. A token created with --namespace is valid only in that
            namespace.

            --without removes permissions from an operator: exec (includes cp and attach),
            secret (includes reading those values, and deploying apps that use secrets) and
            forward.

            With --rotate, the context that has the token replaces its secret
            automatically until the token expires. Use such a token on one machine only.
            """,
        examples: "auth token create --name anna --role admin",
        "auth token create --name ci --role operator --namespace shop --ttl 30d",
        "auth token create --name deploy --role operator --without exec,forward",
        "auth token create --name laptop --rotate 7d --ttl 365d")

    @Option("Name of the token's owner, shown in lists and logs.", valueName: "text") var name: String?
    @Option(help: "Role of the token: viewer, operator or admin (default: viewer).")
    var role: String?
    @Option("Restrict the token to one namespace (default: all namespaces).", valueName: "ns") var namespace: String?
    @Option("Permissions to remove from the token: exec, secret, forward.", valueName: "permissions")
    var without: String?
    @Option("Time until the token expires (default: 90d).", valueName: "duration") var ttl: String?
    @Option("Rotate the token's secret this often (default: never).", valueName: "duration") var rotate: String?
    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        if let ttl { _ = try DurationParser.milliseconds(ttl, flag: "--ttl") }
        let client = Terminal.client(transport: global.client().transport, namespace: nil)
        let words = without.map { $0.parts(between: ",").map(String.init) }
        var request = APITokenRequest(name: name, role: role, namespace: namespace, ttl: ttl, without: words)
        request.rotate = rotate
        let made = try await client.call(TokenAPI.create, body: request)
        let view = made.value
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
