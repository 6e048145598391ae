// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct ContextSet: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "set", abstract: "Change the namespace or the token of a context.",
        discussion: """
            To change a context's addresses, run `hivemind context create` again.
            """,
        examples: "context set prod --namespace ai", "context set --current --namespace ''")

    @Argument(help: "Name of the context.") var name: String?
    @Flag(help: "Change the current context.") var current: Bool = false
    @Option("Namespace of commands that specify none; empty for no default.", valueName: "ns") var namespace: String?
    @OptionGroup var credential: TokenOptions
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let output: Output = try shown.result()
        let file: ContextFile = ContextFile(output.terminal)
        var list: SavedContexts = try file.read()
        guard current == (name == nil),
            let name = name ?? Target.override(in: output.terminal.environment).flatMap({ list[$0.context]?.name })
                ?? list.current
        else {
            throw CLIError.usage("specify one saved context", hint: "run `hivemind context ls` to list them")
        }
        var context: Context = try list.required(name)
        let token: String? = try credential.text(output.terminal)
        guard namespace != nil || token != nil else {
            throw CLIError.usage("nothing to change", hint: "specify --namespace or --token")
        }
        if let namespace, !namespace.isEmpty {
            do { try Validation.name(namespace, kind: "namespace") } catch {
                throw CLIError.usage(error.detail, hint: error.hint ?? "use lowercase letters, digits and dashes")
            }
        }
        if let token {
            guard context.sshDestination == nil else {
                throw CLIError.usage("\(context) connects over SSH and takes no token", hint: "remove --token")
            }
            guard APIToken(token) != nil else {
                throw CLIError.usage(
                    "the token is mistyped or incomplete", hint: "use the token printed by `hivemind auth token create`"
                )
            }
            // A token that the cluster rejects must not replace one that works.
            context.token = token
            _ = try await Terminal.client(transport: output.terminal.remote(context), namespace: nil)
                .call(TokenAPI.whoAmI)
        }
        try file.update { saved in
            context = try saved.required(name)
            if let namespace { context.namespace = namespace.nilIfEmpty }
            if let token { (context.token, context.nextToken) = (token, nil) }
            saved[name] = context
            list = saved
        }
        try output.show(encoding: ContextView(context, list, output.terminal), names: [name]) { _ in
            "context `\(name)` changed\n"
        }
    }
}
