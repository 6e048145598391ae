// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct CronDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete a schedule and keep its jobs.", example: "cron rm backup --yes")

    @OptionGroup var crons: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let deletion = try Deletion(of: crons.required("schedule"), "schedule", global, scope)
        try await deletion.lookUp(CronAPI.get, yes: yes)
        try deletion.confirm(yes: yes)
        try await deletion.send(CronAPI.delete) { try await OpenRuns.tell(of: $0, deletion.client, deletion.output) }
        deletion.output.next("cron ls")
    }
}
