// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import Model

struct ContextShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "show", abstract: "Print the name of the current context.", example: "context show")

    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() throws {
        let output = try shown.result()
        let name =
            switch try Target.chosen(socket: nil, context: nil, output.terminal) {
            case .socket: Context.local
            case .context(let context): context.name
            }
        try output.show(encoding: ["current": name], names: [name]) { _ in "\(name)\n" }
        // With a socket in the environment, an unreadable file of contexts does not matter.
        (try? ContextFile(output.terminal).read())?.warnOfOverride(output.terminal)
    }
}
