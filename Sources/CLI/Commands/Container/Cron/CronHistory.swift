// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct CronHistory: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "history", abstract: "List the jobs of a schedule, newest first.",
        discussion: "Also lists skipped runs and why they were skipped.", examples: "cron history backup")

    @OptionGroup var cron: NameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let name = try cron.required("schedule")
        let (client, output) = try global.connect(scope)
        let jobs = try await client.call(JobAPI.list, query: [("name", name)] + read.query)
        // Nothing of a schedule that does not exist is an error, of one that has not been due a short list.
        if jobs.value.items.isEmpty {
            _ = try await client.call(CronAPI.get, name, query: read.query)
        }
        let now = output.terminal.now()
        try output.show(jobs, name: \.id, as: JobText.table(jobs.value.items, now: now))
        output.next("job logs \(jobs.value.items.first?.id ?? "ID")", afterReading: true)
    }
}
