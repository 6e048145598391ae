// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ContextUse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "use", abstract: "Choose the cluster that commands talk to from now on.",
        discussion: """
            `local` is this machine's daemon.

            Examples:
              hivemind context use prod
              hivemind context use local
            """)

    @Argument(help: "Name of the context.", completion: .custom(completeNames)) var name: String
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let output = try shown.result()
        let file = ContextFile(output.terminal)
        var list = try file.read()
        list.current = name == Context.local ? nil : try list.required(name).name
        try file.write(list)
        try output.show(json: Array(try JSON.encode(["current": name])), names: [name]) { _ in
            "commands talk to `\(name)` from now on\n"
        }
        output.next("status")
    }
}
