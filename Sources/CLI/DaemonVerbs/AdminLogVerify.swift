// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Daemon
internal import Model

struct AdminLogVerify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Check every byte of the log; ends with 1 if it is damaged.",
        discussion: """
            An unfinished last record is no damage: a crash leaves it, and the next start
            cuts it off.

            Examples:
              hivemind admin log verify
              hivemind admin log verify --data-dir /mnt/copy -o json
            """)

    @OptionGroup(title: "Common") var options: OfflineOptions

    func run() async throws {
        let output = try options.result()
        let report = try AdminLog.read(options, output, records: 0)
        try output.show(json: try AdminLog.json(report), names: [report.verdict]) { style in
            var block = Block()
            AdminLog.addVerdict(report, to: &block)
            return block.rendered(style)
        }
        guard report.isDamaged else { return }
        throw CLIError(
            .general, "the log in `\(report.directory)` is damaged: \(report.summary)",
            hint: "this node must not go on with it: replace the node, or restore a backup")
    }
}
