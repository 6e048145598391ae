// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct NodeLabel: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "label", abstract: "Set or remove node labels.",
        discussion: """
            The scheduler spreads tasks across the values of the `zone` label first.
            """,
        examples: "node label beta zone=b disk=fast", "node label beta disk-")

    @Argument(help: "Name of the node.", completion: .custom(completeNames)) var name: String
    @Argument(help: "Labels to change: `name=value` sets a label, and `name-` removes it.") var labels: [String]
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let output = try global.result()
        var wanted: [String: String?] = [:]
        for text in labels {
            if let equals = text.firstIndex(of: "=") {
                wanted[String(text[..<equals])] = .some(String(text[text.index(after: equals)...]))
            } else if text.hasSuffix("-") {
                wanted[String(text.dropLast())] = .some(nil)
            } else {
                throw CLIError.usage(
                    "invalid label `\(text)`: expected name=value or name-", hint: "use a label such as zone=a")
            }
        }
        let view = try await global.client().call(NodeAPI.patch, name, body: NodePatch(labels: wanted))
        let shown = view.value.labels.sorted(on: \.key).map { "\($0.key)=\($0.value)" }
        try output.report(
            view, name: view.value.name,
            "node `\(view.value.name)`: \(shown.isEmpty ? "no labels" : shown.joined(separator: " "))")
        output.next("node info \(view.value.name)")
    }
}
