// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct SecretDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete unused secrets with all their versions.",
        discussion: "Example:\n  hivemind secret rm db-password --yes", aliases: ["delete"])

    @OptionGroup var secrets: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let names = try secrets.required("secret")
        let (client, output) = try global.connect(scope)
        // One that does not exist is an error before the question.
        if !yes, output.terminal.canAsk, names.count == 1 {
            _ = try await client.call(SecretAPI.get, names[0])
        }
        let kind = names.count == 1 ? "secret" : "secrets"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(SecretAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "secret `\(name)` deleted\n" }
        }
        output.next("secret ls")
    }
}
