// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct NodeRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Permanently remove a node from the cluster.",
        discussion: """
            This also works for a node that is down. Its tasks are started on other nodes,
            and its IDs are never reused. If the node comes back, it is notified that it
            was removed. For a node that is still running, prefer `hivemind cluster leave`
            on that node.

            The command first lists the data that you lose with the node, as
            `hivemind cluster risks --node NAME` does.
            """,
        examples: "node rm beta --yes")

    @OptionGroup var nodes: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let names = try nodes.required("node")
        let (client, output) = try global.connect()
        let kind = names.count == 1 ? "node" : "nodes"
        for line in try await Self.warnings(for: names, client) {
            output.terminal.note(line.printable)
        }
        try output.terminal.confirm("permanently remove \(kind) \(EachOf.list(names))", yes: yes)
        try await EachOf.run(names) { name in
            let reply = try await client.send(NodeAPI.delete, name)
            try output.report(reply, name: name, "node `\(name)` removed")
        }
        output.note(
            "note: delete the DNS records that point to a removed machine; if it still runs, reset it there with "
                + "`hivemind cluster leave`")
        output.next("node ls", "cluster status")
    }

    private static func warnings(for names: [String], _ client: Client) async throws -> [String] {
        let query: [(String, String)] = [("node", names.joined(separator: ","))]
        let ready: [String] = try await client.call(NodeAPI.list).value.items.filter { $0.state == "ready" }
            .map(\.name)
        return try await client.call(RiskAPI.list, query: query).value.items.compactMap { risk in
            let loss: DataRisk.Loss = risk.ifNodeDies
            guard loss.amount != .nothing, let node = risk.node else { return nil }
            let way: String = loss.recovery.map { "; afterwards, run: \($0)" } ?? ""
            let canMove: Bool = risk.kind == .volume && ready.contains(node)
            let move: String =
                canMove ? "; to lose nothing, first run: hivemind node drain \(node) --move-volumes" : ""
            return "warning: \(risk.subject) is on node `\(node)`: you lose \(loss.text)\(way)\(move)"
        }
    }
}
