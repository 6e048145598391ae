// SPDX-License-Identifier: Apache-2.0
internal import Console
internal import DaemonVerbs
internal import FoundationEssentials
internal import Model
internal import OfflineTools

extension ClusterRecover: DaemonTool {
    func perform() async throws {
        let output = try options.result()
        let directory = options.directory(output.terminal)
        let found = try DaemonFault.translating { try Recovery.survey(dataDirectory: directory) }
        if dryRun {
            try output.show(encoding: found, names: [found.node]) { Self.block(found).rendered($0) }
            return output.next("cluster recover --data-dir \(directory)")
        }
        if !output.format.isForPrograms { output.terminal.note(Self.block(found).rendered(.plain)) }
        try output.terminal.confirm(
            "turn `\(found.node)` into a single-node cluster and remove all other members", yes: yes)
        let code = try recoveryCodeFile.map { try RestoreOptions.code(in: $0, output.terminal) }
        let done = try DaemonFault.translating { try Recovery.recover(dataDirectory: directory, code: code) }
        try output.show(encoding: done, names: [done.result?.clusterId ?? done.node]) { style in
            var block = Block()
            if let result = done.result {
                block.add("cluster", result.clusterId)
                block.add("member", "\(done.node) (the only member)")
                block.add("term", result.term)
                block.add("index", result.index)
                block.add("removed", result.removed.map { "\($0)" }.joined(separator: ", "))
                block.add("backup", result.backup)
            }
            return block.rendered(style)
        }
        for detail in done.result?.rejected ?? [] {
            output.note("warning: a change from just before the upgrade was rejected: \(detail)")
        }
        output.note(
            "nodes that joined with a token rejoin automatically; the old cluster's peer list is no longer valid, so "
                + "start this node without --peers or with a new list")
        output.next("daemon --data-dir \(directory)")
    }

    private static func block(_ report: RecoveryReport) -> Block {
        var block = Block()
        block.add("directory", report.directory)
        block.add("node", "\(report.node), member \(report.memberId)")
        block.add("cluster", report.clusterId)
        block.add("last entry", "term \(report.lastTerm), index \(report.lastIndex)", .strong)
        block.add("term", report.term)
        block.add("committed", "at least \(report.commitIndex)")
        block.add("applied", report.appliedIndex)
        if report.uncertainEntries > 0 {
            block.add(
                "uncertain",
                "\(plural(report.uncertainEntries, "entry", "entries")) that may not have been "
                    + "committed (kept)", .busy)
        }
        block.add("voters", report.voters.map { "\($0)" }.joined(separator: ", "))
        block.add("standbys", report.learners.map { "\($0)" }.joined(separator: ", "))
        block.add(
            "may be lost",
            report.isUnderWay
                ? "already decided: this continues an interrupted recovery"
                : "any change after (term \(report.lastTerm), index \(report.lastIndex)) on another surviving node: "
                    + "check each node with --dry-run", .bad)
        return block
    }
}
