// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct CronTrigger: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trigger", abstract: "Run the job of a schedule now.",
        discussion: """
            Starts an extra run, which follows the schedule's --overlap rule.

            Example:
              hivemind cron trigger backup
            """, aliases: ["run"])

    @OptionGroup var crons: NamesArgument
    @OptionGroup var parameters: ParameterOption
    @Flag(help: "Print the job ID and return immediately.")
    var noWait = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try crons.required("schedule")
        let (client, output) = try global.connect(scope)
        let body = try parameters.body(output.terminal)
        try await JobWatch(client: client, output: output).begin(
            names, isWaiting: !noWait, body: body, at: CronAPI.trigger)
    }
}
