// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import DaemonVerbs
internal import Model
internal import OfflineTools

extension AdminLogVerify: DaemonTool {
    func perform() async throws {
        let output = try options.result()
        let report = try AdminLog.read(options, output, records: 0)
        try output.show(json: try AdminLog.json(report), names: [report.verdict]) { style in
            var block = Block()
            AdminLog.addVerdict(report, to: &block)
            return block.rendered(style)
        }
        guard report.isDamaged else { return }
        throw CLIError(
            .general, "the Raft log in `\(report.directory)` is damaged: \(report.summary)",
            hint: "do not start this node with the damaged log: replace the node, or restore a backup")
    }
}
