// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct LogTargetDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete a log target.", example: "log-target rm loki")

    @OptionGroup var targets: NamesArgument
    /// Nothing is asked; scripts say it to every verb that deletes.
    @Flag(name: .yes, help: .hidden)
    var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let deletion = try Deletion(of: targets.required("log target"), "log target", global)
        try await deletion.send(LogTargetAPI.delete)
        deletion.output.next("log-target ls")
    }
}
