// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct CronDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete a schedule and keep its jobs.",
        discussion: "Example:\n  hivemind cron rm backup --yes", aliases: ["delete"])

    @OptionGroup var crons: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") var scope: NamespaceOption

    func run() async throws {
        let names = try crons.required("schedule")
        let (client, output) = try global.connect(scope)
        if !yes, output.terminal.canAsk, names.count == 1 {
            _ = try await client.call(CronAPI.get, names[0])
        }
        let kind = names.count == 1 ? "schedule" : "schedules"
        try output.terminal.confirm("delete \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(CronAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "schedule `\(name)` deleted\n" }
            try await OpenRuns.tell(of: name, client, output)
        }
        output.next("cron ls")
    }
}
