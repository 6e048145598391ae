// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct CronList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List schedules with their next run and last result.", example: "cron ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let (client, output) = try global.connect(scope)
        let crons = try await client.call(CronAPI.list, query: read.query)
        let paused = await PausedSchedules.among(crons.value.items, client)
        let now = output.terminal.now()
        try output.show(crons, name: \.name, as: CronText.table(crons.value.items.map(paused.marked), now: now))
        paused.warn(output)
        guard let first = crons.value.items.first else {
            return output.next("cron create NAME --schedule \"0 3 * * *\" --image IMAGE")
        }
        output.next("cron history \(first.name)", afterReading: true)
    }
}
