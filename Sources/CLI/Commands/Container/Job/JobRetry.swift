// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct JobRetry: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "retry", abstract: "Run a finished job again.",
        discussion: """
            Creates a new job with the same image and settings.
            """,
        examples: "job retry import-512", "job retry import-512 --param DAY=2026-03-02")

    @OptionGroup var jobs: NamesArgument
    @OptionGroup var parameters: ParameterOption
    @Flag(help: "Print the job ID and return immediately.")
    var noWait = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try jobs.required("job")
        let (client, output) = try global.connect(scope)
        let body = try parameters.body(output.terminal)
        try await JobWatch(client: client, output: output).begin(
            names, isWaiting: !noWait, body: body, at: JobAPI.retry)
    }
}
