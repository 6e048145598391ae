// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NodeRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Take a node out of the cluster for ever, also one that is dead.",
        discussion: """
            Its tasks are started elsewhere; its ids are never used again, and it is told
            so if it comes back. A node that is alive had better leave by itself:
            `hivemind cluster leave`.

            Example:
              hivemind node remove beta --yes
            """, aliases: ["rm"])

    @OptionGroup var nodes: NamesArgument
    @Flag(name: [.customShort("y"), .long], help: "Do not ask.")
    var yes = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws {
        let names = try nodes.required("node")
        let output = try global.result()
        let client = global.client()
        let kind = names.count == 1 ? "node" : "nodes"
        try output.terminal.confirm("remove \(kind) \(EachOf.list(names)) for ever", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(NodeAPI.delete, name)
            try output.show(json: reply.body, names: [name]) { _ in "node `\(name)` is removed\n" }
        }
        output.next("node ls", "cluster status")
    }
}
