// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct JobCancel: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cancel", abstract: "Cancel a queued or running job.",
        discussion: """
            Stops the job's containers. Jobs that wait for it (--after) are also cancelled.

            Example:
              hivemind job cancel import-512
            """, aliases: ["stop"])

    @OptionGroup var jobs: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try jobs.required("job")
        let output = try global.result(scope)
        try await EachOf.run(names) { name in
            let view = try await global.client(scope).call(JobAPI.cancel, name)
            try output.report(view, name: view.value.id, "job `\(view.value.id)` is \(view.value.state.rawValue)")
            // Nothing is left of an installation.
            if InstallationJob.model(of: view.value.id) == nil { output.next("job retry \(view.value.id)") }
        }
    }
}
