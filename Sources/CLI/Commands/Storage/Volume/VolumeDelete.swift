// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct VolumeDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Permanently delete volumes and their data.",
        discussion: "Example:\n  hivemind volume delete data --yes", aliases: ["rm"])

    @OptionGroup var volumes: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let names = try volumes.required("volume")
        let (client, output) = try global.connect(scope)
        // A volume that does not exist is an error before the question.
        if !yes, output.terminal.canAsk, names.count == 1 {
            _ = try await client.call(VolumeAPI.get, names[0])
        }
        let all = EachOf.list(names)
        try output.terminal.confirm(
            names.count == 1 ? "delete volume \(all) and its data" : "delete volumes \(all) and their data", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(VolumeAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "volume `\(name)` deleted\n" }
        }
        output.next("volume ls")
    }
}
