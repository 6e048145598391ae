// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ServiceRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Take the name of something outside away.",
        discussion: """
            Apps stay as they are: `hivemind app delete` removes one.

            Example:
              hivemind service rm db --yes
            """, aliases: ["delete"])

    @OptionGroup var services: NamesArgument
    @Flag(name: [.customShort("y"), .long], help: "Do not ask.")
    var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let names = try services.required("service")
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let kind = names.count == 1 ? "external service" : "external services"
        try output.terminal.confirm("take \(kind) \(EachOf.list(names)) away", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(ExternalServiceAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "external service `\(name)` is gone\n" }
        }
        output.next("service ls")
    }
}
