// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ServiceRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete external services.",
        discussion: """
            Does not affect apps. To delete an app, use `hivemind app rm`.
            """,
        examples: "service rm db --yes")

    @OptionGroup var services: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let deletion = try Deletion(of: services.required("service"), "external service", global, scope)
        try deletion.confirm(yes: yes)
        try await deletion.send(ExternalServiceAPI.delete)
        deletion.output.next("service ls")
    }
}
