// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ConfigGet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "get", abstract: "Print the contents of a config.",
        discussion: """
            With -o json, the output includes the config's version ID.

            Example:
              hivemind config get nginx/site.conf > site.conf
            """, aliases: ["info", "inspect"])

    @OptionGroup var configs: NamesArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try configs.required("config")
        let output = try global.result(scope)
        try await EachOf.run(names) { name in
            let view = try await global.client(scope).call(ConfigAPI.get, name, query: read.query)
            // On a terminal the shell's prompt needs a line of its own; a pipe gets the data as it is.
            let end = output.terminal.isOutputTTY && !view.value.data.hasSuffix("\n") ? "\n" : ""
            try output.show(json: view.body, names: [name]) { _ in view.value.data + end }
        }
    }
}
