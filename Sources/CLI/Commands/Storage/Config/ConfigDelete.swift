// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ConfigDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete configs.",
        discussion: "Example:\n  hivemind config rm greeting --yes", aliases: ["delete"])

    @OptionGroup var configs: NamesArgument
    @Option(
        help: ArgumentHelp(
            "Delete the config only if its version ID still has this value (see `config ls`).", valueName: "version"))
    var ifVersion: UInt64?
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let names = try configs.required("config")
        let (client, output) = try global.connect(scope)
        let kind = names.count == 1 ? "config" : "configs"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))", yes: yes)
        let headers = ifVersion.map { ["If-Match": "\"\($0)\""] } ?? [:]
        try await EachOf.run(names) { name in
            let reply = try await client.send(ConfigAPI.delete, name, headers: headers)
            try output.show(json: reply.body, names: [name]) { _ in "config `\(name)` deleted\n" }
        }
        output.next("config ls")
    }
}
