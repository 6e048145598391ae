// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ContextAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Add or replace a context for a remote cluster.",
        discussion: """
            The first context that you add becomes the current context. The token is sent
            only after the cluster's CA certificate is verified against the digest. If you
            specify no digest, the command shows the cluster's digest and asks you to
            confirm it.

            With --ssh, commands use your ssh to reach the daemon's socket on a node. The
            host key must be known, and the user must be root or have sudo without a
            password. For another socket, use --ssh ssh://user@host/PATH.
            """,
        examples: "context create prod --ssh root@10.0.0.1",
        "context create prod --address 10.0.0.1:4483 --ca-digest 3f… --token-stdin <token",
        "context create prod --address a.example --address b.example --ca-file ca.pem")

    @Argument(help: "Name of the context.") var name: String
    @OptionGroup var access: ClusterAccessOptions
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        try Context.checkName(name)
        let output = try shown.result()
        let (context, who) = try await access.context(name, output.terminal)
        let file = ContextFile(output.terminal)
        try file.update { list in
            if list.contexts.isEmpty { list.current = name }
            list[name] = context
        }
        await file.learnNodes(of: name, output.terminal)
        let list: SavedContexts = try file.read()
        try output.show(encoding: ContextView(context, list, output.terminal), names: [name]) { _ in
            "context `\(name)` saved: \(who.role)\(who.name.isEmpty ? "" : " `\(who.name)`") on "
                + "\(context.shownAddresses[0])\(list.current == name ? " (current context)" : "")\n"
        }
        if list.current == name { list.warnOfOverride(output.terminal, isChosen: true) }
        output.next(list.current == name ? "status" : "context use \(name)")
    }
}
