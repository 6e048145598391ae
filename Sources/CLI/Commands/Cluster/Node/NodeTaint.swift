// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NodeTaint: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "taint", abstract: "Add or remove node taints.",
        discussion: """
            A tainted node accepts only tasks that tolerate its taints. Tasks that are
            already on the node keep running.
            """,
        examples: "node taint alpha gpu", "app deploy train --image train:1 --toleration gpu", "node taint alpha gpu-")

    @Argument(help: "Name of the node.", completion: .custom(completeNames)) var node: String
    @Argument(help: ArgumentHelp("Taints to add. Append - to a taint to remove it.", valueName: "taint"))
    var taints: [String]
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let gone = taints.filter { $0.hasSuffix("-") && $0.count > 1 }.map { String($0.dropLast()) }
        let new = taints.filter { !$0.hasSuffix("-") || $0.count == 1 }
        let output = try global.result()
        let view = try await global.client().call(
            NodeAPI.patch, node, body: NodePatch(addTaints: new, removeTaints: gone))
        let all = view.value.taints ?? []
        let text: String = all.isEmpty ? "no taints" : "the taints \(all.joined(separator: ", "))"
        try output.report(view, name: view.value.name, "node `\(view.value.name)` has \(text)")
        output.next("node info \(view.value.name)")
    }
}
