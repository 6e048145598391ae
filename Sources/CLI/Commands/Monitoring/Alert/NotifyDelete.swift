// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NotifyDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete a notification target.",
        discussion: "Example:\n  hivemind notify rm team", aliases: ["delete"])

    @OptionGroup var targets: NamesArgument
    /// Nothing is asked; scripts say it to every verb that deletes.
    @Flag(name: .yes, help: .hidden)
    var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws {
        let names = try targets.required("target")
        let (client, output) = try global.connect()
        try await EachOf.run(names) { name in
            let reply = try await client.send(NotifyAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "notification target `\(name)` deleted\n" }
        }
        output.next("notify ls")
    }
}
