// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct ClusterRisks: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        verb: "risks", abstract: "Show what you lose if one node, or every node, dies now.",
        discussion: """
            Shows one line for each app, the greatest loss first. AT WORST is the loss if
            all nodes die just before the next backup. Without --node, it assumes the node
            whose loss costs most.

            With -o wide, it lists each volume, each database, and each image in use that
            no registry has, with the copy that is left and the command that closes the
            gap.
            """,
        examples: "cluster risks", "cluster risks --node beta")

    @Option(help: "The node that dies, or several with commas.") var node: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output: Output = try global.result(scope)
        let answer: Answer<RiskReport> = try await global.client(scope).call(
            RiskAPI.list, query: node.map { [("node", $0)] } ?? [])
        let risks: [DataRisk] = answer.value.items + [answer.value.state].compactMap(\.self)
        try output.show(json: answer.body, names: answer.value.items.map(\.name)) { style in
            let summary = RiskSummary(report: answer.value, dying: node)
            guard !risks.isEmpty else { return "no data is at risk\n" + summary.warnings }
            guard style.isWide else { return summary.rendered(style) }
            return risks.map { block($0).rendered(style) }.joined(separator: "\n") + summary.warnings
        }
    }

    /// Sentences do not fit into columns.
    private func block(_ risk: DataRisk) -> Block {
        var block: Block = Block()
        block.add("data", risk.subject.printable)
        let names: [Substring] = (node ?? "").printable.split(separator: ",")
        let several: String? = names.count > 1 ? "if \(names.joined(separator: " and ")) die" : nil
        let losses: [(String?, DataRisk.Loss)] = [
            (risk.node.map { several ?? "if \($0) dies" }, risk.ifNodeDies), ("if all nodes die", risk.ifAllDie),
        ]
        for case (let label?, let loss) in losses {
            block.add(label, "you lose \(loss.text)".printable, loss.amount == .everything ? .bad : .plain)
        }
        block.add("at worst", risk.worstSeconds.map { "the schedule allows a loss of \(RiskSummary.time($0))" })
        block.add("note", risk.warning?.printable)
        block.add("fix", risk.hint.isEmpty ? nil : risk.hint.printable)
        return block
    }
}
