// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NodeRole: AsyncParsableCommand {
    enum Role: String, ExpressibleByArgument, CaseIterable { case auto, voter, observer }

    static let configuration = CommandConfiguration(
        verb: "role", abstract: "Set whether a node is a voter or an observer.",
        discussion: """
            The cluster automatically chooses 1, 3 or 5 voters, spread across zones. Use
            `observer` for a node that must not vote, `voter` for a node that should be
            preferred as a voter, and `auto` to let the cluster choose. The change takes
            effect within seconds, one voter at a time.
            """,
        examples: "node role alpha observer", "node role alpha auto")

    @Argument(help: "Name of the node.", completion: .custom(completeNames)) var node: String
    @Argument(help: "New role of the node.") var role: Role
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output = try global.result()
        let view = try await global.client().call(NodeAPI.patch, node, body: NodePatch(role: role.rawValue))
        try output.show(json: view.body, names: [view.value.name]) { _ in
            switch role {
            case .auto: "the role of node `\(view.value.name)` is now chosen automatically\n"
            case .voter: "node `\(view.value.name)` is now preferred as a voter\n"
            case .observer:
                "node `\(view.value.name)` will be an observer as soon as another node can vote in its place\n"
            }
        }
        output.next("cluster status")
    }
}
