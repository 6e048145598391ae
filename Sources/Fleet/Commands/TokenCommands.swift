// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FleetServer
internal import Model

struct TokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Manage the tokens that clusters register with.",
        subcommands: [Create.self, List.self, Revoke.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a token for one cluster.",
            discussion: """
                The token is printed only once. It belongs to the first cluster that registers with it.

                Example:
                  hivemind-fleet token create oslo --label env=prod
                """)

        @Argument(help: "Name of the token (or --name).") var name: String?
        @Option(name: .customLong("name"), help: .hidden) var nameOption: String?
        @Option(
            name: [.short, .long], help: ArgumentHelp("Label for the cluster; repeatable.", valueName: "key=value"))
        var label: [String] = []
        @OptionGroup(title: "Hub") var hub: HubOptions

        func run() async throws {
            guard name == nil || nameOption == nil else { throw CLIError.usage("the name is given twice") }
            let request = TokenRequest(name: name ?? nameOption, labels: try pairs(label, flag: "--label"))
            let client = try hub.client()
            let token: TokenView = try await client.post("tokens", body: request)
            try client.show(token, names: [token.token ?? ""]) { _ in "\(token.token ?? "")\n" }
            client.output.note("created token \(token.id); the hub cannot show it again")
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "ls", abstract: "List tokens.", aliases: ["list"])

        @OptionGroup(title: "Hub") var hub: HubOptions

        func run() async throws {
            let client = try hub.client()
            let tokens: Items<TokenView> = try await client.get("tokens")
            let rows = tokens.items.map { token in
                [token.id, token.name, token.cluster, Format.age(token.createdAt, now: .now), labelText(token.labels)]
                    .map { Cell($0) }
            }
            try client.show(
                tokens, names: tokens.items.map(\.id),
                text: Table(["ID", "NAME", "CLUSTER", "AGE", "LABELS"], rows).rendered)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Revoke a token.",
            discussion: "Its cluster is disconnected immediately, and its open commands fail. Its apps keep running.")

        @Argument(help: "Id or name of the token.") var token: String
        @OptionGroup(title: "Hub") var hub: HubOptions

        func run() async throws {
            let client = try hub.client()
            try await client.delete("tokens", token)
            try client.show(["revoked": token], names: [token]) { _ in "revoked token \(token.printable)\n" }
        }
    }
}
