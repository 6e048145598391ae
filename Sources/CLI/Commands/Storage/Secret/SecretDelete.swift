// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct SecretDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete unused secrets with all their versions.", example: "secret rm db-password --yes")

    @OptionGroup var secrets: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let deletion = try Deletion(of: secrets.required("secret"), "secret", global, scope)
        try await deletion.lookUp(SecretAPI.get, yes: yes)
        try deletion.confirm(yes: yes)
        try await deletion.send(SecretAPI.delete)
        deletion.output.next("secret ls")
    }
}
