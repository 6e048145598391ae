// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct CronResume: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "resume", abstract: "Resume a paused schedule.",
        discussion: "Runs that were missed during the pause are skipped.", examples: "cron resume backup")

    @OptionGroup var crons: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try crons.required("schedule")
        let (client, output) = try global.connect(scope)
        try await EachOf.run(names) { name in
            let view = try await client.call(CronAPI.resume, name)
            try output.report(view, name: name, "schedule `\(name)` resumed")
        }
        output.next("cron info \(names.joined(separator: " "))")
    }
}
