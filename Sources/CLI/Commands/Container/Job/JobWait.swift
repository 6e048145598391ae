// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct JobWait: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait", abstract: "Wait for a job and exit with its exit code.",
        discussion: """
            Shows the job's output until it finishes. A name instead of an ID selects the
            newest job with that name. With several jobs, the exit code is that of the
            first one that failed.

            Example:
              hivemind job wait import-512
            """, aliases: ["watch"])

    @OptionGroup var jobs: NamesArgument
    @Option("Maximum time to wait for the job (default: no limit).", valueName: "duration") var timeout: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try jobs.required("job")
        let (client, output) = try global.connect(scope)
        let limit = try timeout.map { Duration.milliseconds(try DurationParser.milliseconds($0, flag: "--timeout")) }
        let found = try await EachOf.tried(names) { name in
            try await client.call(JobAPI.get, name).value.id
        }
        let watch = JobWatch(client: client, output: output)
        let begun = output.terminal.elapsed()
        try await EachOf.judge(names) { name in
            guard let id = try found[name]?.get() else { return }
            let left: Duration? = limit.map { $0 - (output.terminal.elapsed() - begun) }
            try watch.finish(try await watch.follow(id, within: left))
        }
    }
}
