// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct CronInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show the details of a schedule.", example: "cron info backup")

    @OptionGroup var crons: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try crons.required("schedule")
        let output = try global.result(scope)
        try await EachOf.show(names, output) { name in
            let client = global.client(scope)
            let view = try await client.call(CronAPI.get, name, query: read.query)
            let paused = await PausedSchedules.among([view.value], client)
            let now = output.terminal.now()
            try output.show(view, names: [name], as: CronText.block(paused.marked(view.value), now: now))
            paused.warn(output)
            output.next("cron history \(name)", afterReading: true)
        }
    }
}
