// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import Console
internal import Model

package struct LoginCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "login", abstract: "Log in to a remote cluster.",
        discussion: """
            Prompts for an API token and stores it. This is the same as `context create`
            followed by `context use`.

            With --sso, you log in through the cluster's identity provider instead. A CI
            job can exchange its own OIDC token. Without --address, both renew the session
            of a saved context.
            """,
        examples: "login --address 10.0.0.1:4483", "login --address 10.0.0.1:4483 --ca-digest 3f… --token-stdin <token",
        "login --address 10.0.0.1:4483 --sso",
        "login --address 10.0.0.1:4483 --ca-digest 3f… --oidc-token-env ID_TOKEN")

    @Option("Name of the context to create (default `default`).", valueName: "name") package var name: String?
    @OptionGroup var access: ClusterAccessOptions
    @OptionGroup(title: "Common") var shown: ShowOptions

    package init() {}

    package func run() async throws {
        let output = try shown.result()
        let file = ContextFile(output.terminal)
        let current: String? =
            access.reusesContext ? try output.terminal.setting("HIVEMIND_CONTEXT") ?? file.read().current : nil
        let name: String = self.name ?? current ?? "default"
        try Context.checkName(name)
        let (context, who) = try await access.context(name, output.terminal)
        try file.update { list in
            list[name] = context
            list.current = name
        }
        let list: SavedContexts = try file.read()
        try output.show(encoding: ContextView(context, list, output.terminal), names: [name]) { _ in
            "logged in to \(context.shownAddresses[0]) as \(who.role)\(who.name.isEmpty ? "" : " `\(who.name)`")\n"
        }
        if let session: Context.Session = context.session {
            let scope: String = who.namespace.map { "is limited to namespace `\($0)` and " } ?? ""
            output.note("the session \(scope)expires at \(session.expiresAt)")
        }
        list.warnOfOverride(output.terminal, isChosen: true)
        output.next("status", "auth whoami")
    }
}
