// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct NetworkIPAMCheck: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "check", abstract: "Check allocated IP addresses against every node.",
        discussion: """
            Compares the IP addresses in the cluster state with those in use on the nodes.
            Reports leaked, missing and duplicate addresses, and exits with code 1 if it
            finds any.
            """,
        examples: "network ipam check")

    @OptionGroup var global: GlobalOptions

    func run() async throws {
        let output = try global.result()
        let answer = try await global.client().call(NetworkAPI.addresses)
        let view = answer.value
        try output.show(json: answer.body, names: view.findings.map(\.address.description)) { style in
            guard !view.findings.isEmpty else { return "" }
            return Table(["ADDRESS", "FINDING", "NODE", "WHY"], of: view.findings) {
                [Cell($0.address.description), Cell($0.kind.rawValue, .bad), Cell($0.node), Cell($0.message)]
            }.rendered(style)
        }
        for node in view.silent { output.note("note: cannot query node `\(node.node)`: \(node.why)") }
        if let first = view.findings.first {
            throw CLIError(.general, "found \(plural(view.findings.count, "IP address problem"))", hint: first.hint)
        }
        guard view.healthy else {
            throw CLIError(
                .general, "cannot query \(plural(view.silent.count, "node"))",
                hint: "check that the daemon is running on each node: hivemind node ls")
        }
        output.note("checked \(plural(view.compared, "container address", "container addresses")); no problems found")
    }
}
