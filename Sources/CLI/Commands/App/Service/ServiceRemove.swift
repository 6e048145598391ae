// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ServiceRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete external services.",
        discussion: """
            Does not affect apps. To delete an app, use `hivemind app rm`.

            Example:
              hivemind service rm db --yes
            """, aliases: ["delete"])

    @OptionGroup var services: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let names = try services.required("service")
        let (client, output) = try global.connect(scope)
        let kind = names.count == 1 ? "external service" : "external services"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(ExternalServiceAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "external service `\(name)` deleted\n" }
        }
        output.next("service ls")
    }
}
