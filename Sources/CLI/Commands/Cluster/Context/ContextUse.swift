// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ContextUse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "use", abstract: "Set the current context.",
        discussion: """
            Later commands connect to the cluster of this context. The context `local` is
            this machine's daemon.
            """,
        examples: "context use prod", "context use local")

    @Argument(help: "Name of the context.", completion: .custom(completeNames)) var name: String
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let output = try shown.result()
        let file: ContextFile = ContextFile(output.terminal)
        try file.update { list in
            list.current = name == Context.local ? nil : try list.required(name).name
        }
        try output.show(encoding: ["current": name], names: [name]) { _ in
            "switched to context `\(name)`\n"
        }
        try file.read().warnOfOverride(output.terminal, isChosen: true)
        output.next("status")
    }
}
