// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model

package struct AppRename: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "rename", abstract: "Give an app another name, while it runs.",
        discussion: """
            Tasks, addresses, ports, volumes, routes, policies and history stay. Others
            find it by its new name at once, and by the old one until its next release is
            in, or another app gets that name.

            Example:
              hivemind app rename web shop
            """)

    @Argument(help: "Name of the app.", completion: .custom(completeAppNames))
    package var name: String
    @Argument(help: ArgumentHelp("Its new name.", valueName: "new-name"))
    var newName: String
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let name = try await AppWords.app(name, client)
        let answer = try await client.call(AppAPI.rename, name, body: RenameRequest(name: newName))
        try output.show(json: answer.body, names: [newName]) { _ in "app `\(name)` is called `\(newName)` now\n" }
        guard name != newName else { return }
        output.note("`\(name)` leads to it as well until its next release: let others use `\(newName)` before that")
        let services = answer.value.services.map(\.name)
        if services.count > 1, !services.contains(newName) {
            output.note(
                "each of its services has a name: \(services.map { "`\($0).\(newName)`" }.joined(separator: ", "))")
        }
        output.next("app info \(newName)")
    }
}
