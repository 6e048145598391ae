// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ContextRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete contexts and their stored tokens.",
        discussion: "A token stays valid in its cluster until you revoke it.", examples: "context rm prod")

    @Argument(help: "Names of the contexts.", completion: .custom(completeNames)) var names: [String]
    @OptionGroup(title: "Common") var shown: ShowOptions

    func run() async throws {
        let output = try shown.result()
        try await EachOf.run(names) { try remove($0, output) }
    }

    private func remove(_ name: String, _ output: Output) throws {
        let file = ContextFile(output.terminal)
        let context = try file.read().required(name)
        try file.update { list in
            list[name] = nil
            if list.current == name { list.current = nil }
        }
        try output.show(encoding: ["removed": name], names: [name]) { _ in
            "context `\(name)` deleted\n"
        }
        if let id = context.token.flatMap({ APIToken($0)?.id }) {
            output.note("the token is still valid; to revoke it, run this on a node: hivemind auth token revoke \(id)")
        }
    }
}
