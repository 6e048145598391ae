// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct VolumeDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Permanently delete volumes and their data.",
        discussion: "Example:\n  hivemind volume delete data --yes", aliases: ["rm"])

    @OptionGroup var volumes: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try volumes.required("volume")
        let deletion = try Deletion(of: names, "volume", global, scope)
        try await deletion.lookUp(VolumeAPI.get, yes: yes)
        try deletion.confirm(yes: yes, suffix: names.count == 1 ? " and its data" : " and their data")
        try await deletion.send(VolumeAPI.delete)
        deletion.output.next("volume ls")
    }
}
