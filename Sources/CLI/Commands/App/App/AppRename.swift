// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct AppRename: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "rename", abstract: "Rename an app without stopping it.",
        discussion: """
            Tasks, addresses, ports, volumes, routes, policies and history are kept. The
            new name resolves immediately. The old name keeps resolving until the app's
            next release is rolled out, or until another app uses that name.
            """,
        examples: "app rename web shop")

    @Argument(help: "Current name of the app.", completion: .custom(completeAppNames))
    package var name: String
    @Argument(help: ArgumentHelp("New name of the app.", valueName: "new-name"))
    var newName: String
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let (client, output) = try global.connect(scope)
        let name = try await AppWords.app(name, client)
        let answer = try await client.call(AppAPI.rename, name, body: RenameRequest(name: newName))
        try output.report(answer, name: newName, "app `\(name)` renamed to `\(newName)`")
        guard name != newName else { return }
        output.note(
            "the old name `\(name)` resolves only until the app's next release: switch clients to `\(newName)` "
                + "before then")
        let services = answer.value.services.map(\.name)
        if services.count > 1, !services.contains(newName) {
            output.note(
                "DNS names of its services: \(services.map { "`\($0).\(newName)`" }.joined(separator: ", "))")
        }
        output.next("app info \(newName)")
    }
}
