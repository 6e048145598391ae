// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct JobList: WatchableVerb {
    static let configuration = CommandConfiguration(
        commandName: "ls", abstract: "List jobs, newest first.",
        discussion: """
            For each job name, the last 20 finished jobs are kept. Up to 1000 are kept
            during the first hour after they finish.
            Model installations are listed too, as NAME.install.

            Examples:
              hivemind job ls
              hivemind job ls --state running
              hivemind job ls backup --limit 5
            """, aliases: ["list", "history"])

    @Argument(help: "Show only the jobs with this name or from this schedule.")
    var name: String?
    @Option(help: "Show only the jobs in this state.")
    var state: JobState?
    @Option("Maximum number of jobs to show, newest first (default: all).", valueName: "n") var limit: Int?
    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output = try global.result(scope)
        let query: [(String, String?)] = [
            ("name", name), ("state", state?.rawValue), ("limit", limit.map(String.init)), ("installations", "true"),
        ]
        let jobs = try await global.client(scope).call(JobAPI.list, query: query + read.query)
        let now = output.terminal.now()
        try output.show(jobs, name: \.id, as: JobText.table(jobs.value.items, now: now))
        guard let first = jobs.value.items.first else { return output.next("job run NAME --image IMAGE") }
        output.next("job info \(first.id)", "job logs \(first.id)", afterReading: true)
    }
}
