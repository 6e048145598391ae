// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NotifyDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete a notification target.", example: "notify rm team")

    @OptionGroup var targets: NamesArgument
    /// Nothing is asked; scripts say it to every verb that deletes.
    @Flag(name: .yes, help: .hidden)
    var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let deletion = try Deletion(of: targets.required("target"), "notification target", global)
        try await deletion.send(NotifyAPI.delete)
        deletion.output.next("notify ls")
    }
}
