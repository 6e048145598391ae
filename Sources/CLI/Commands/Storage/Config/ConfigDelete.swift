// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ConfigDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete configs.", example: "config rm greeting --yes")

    @OptionGroup var configs: NamesArgument
    @Option("Delete the config only if its version ID still has this value (see `config ls`).", valueName: "version")
    var ifVersion: UInt64?
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let deletion = try Deletion(of: configs.required("config"), "config", global, scope)
        try deletion.confirm(yes: yes)
        let headers = ifVersion.map { ["If-Match": "\"\($0)\""] } ?? [:]
        try await deletion.send(ConfigAPI.delete, headers: headers)
        deletion.output.next("config ls")
    }
}
