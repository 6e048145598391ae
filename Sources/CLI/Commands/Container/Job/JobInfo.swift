// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct JobInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show the status and details of a job.",
        discussion: """
            Shows the job's progress, how it finished, or why it is waiting. A name instead
            of an ID selects the newest job with that name.
            """,
        examples: "job info migrate")

    @OptionGroup var jobs: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try jobs.required("job")
        let output = try global.result(scope)
        try await EachOf.show(names, output) { name in
            let view = try await global.client(scope).call(JobAPI.get, name, query: read.query)
            let results = try await self.results(of: view.value, output)
            let now = output.terminal.now()
            try output.show(view, names: [view.value.id], as: JobText.block(view.value, results: results, now: now))
            output.next("job logs \(view.value.id)", afterReading: true)
        }
    }

    /// Nil where they are not shown. All else is worth showing without them.
    private func results(of job: JobView, _ output: Output) async throws -> JobResults? {
        guard job.startedAt != nil, !output.format.isForPrograms else { return nil }
        do {
            return try await global.client(scope).silent
                .call(JobAPI.results, job.id, query: [("consistency", "local")])
                .value
        } catch let error as CLIError {
            output.terminal.note("note: cannot read the job's results: \(error.message.printable)")
            return nil
        }
    }
}
