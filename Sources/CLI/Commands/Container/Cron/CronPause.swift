// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct CronPause: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "pause", abstract: "Pause a schedule.",
        discussion: """
            No new jobs are created until you resume the schedule. Queued and running jobs
            continue.
            """,
        examples: "cron pause backup")

    @OptionGroup var crons: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try crons.required("schedule")
        let (client, output) = try global.connect(scope)
        try await EachOf.run(names) { name in
            let view = try await client.call(CronAPI.pause, name)
            try output.report(view, name: name, "schedule `\(name)` paused")
            try await OpenRuns.tell(of: name, client, output)
        }
        output.next("cron resume \(names.joined(separator: " "))")
    }
}
