// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
internal import Model

package struct DoctorCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "doctor", abstract: "Check the cluster for problems.",
        discussion: """
            Checks nodes, the network between them, disks, certificates, backups, apps and
            their running containers. Prints each problem once, with the same cause and fix
            as `hivemind why`. Exits with code 1 if there is a problem. Data without a
            backup is only a warning.
            """,
        examples: "doctor")

    @OptionGroup package var global: GlobalOptions

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let report: Checkup = try await Checkup(global.client())
        let rows: [(Checkup.Item, Finding)] = Array(zip(report.items, report.findings))
        let warnings = report.warnings ?? []
        let notes = Self.lines("warning", warnings) + Self.lines("note", report.fullPermissions ?? [])
        let suffix = warnings.isEmpty ? "" : ", but \(plural(warnings.count, "warning"))"
        try output.show(encoding: report, names: report.items.map(\.about)) { (style: Style) in
            if rows.isEmpty { return "no problems found\(suffix)\n" + notes }
            return rows.map { Self.block($0, $1).rendered(style) }.joined(separator: "\n") + notes
        }
        for limit in report.limits { output.note("limitation of this machine: \(limit.printable)") }
        for part in report.unchecked { output.note("not checked: \(part.printable)") }
        if !rows.isEmpty { throw ExitCode(1) }
    }

    /// The cause, what it affects and its fix come first, so that they fit into five lines.
    private static func block(_ item: Checkup.Item, _ finding: Finding) -> Block {
        var block = Block()
        let isNamed: Bool =
            finding.object.kind == "node" && item.problem.hasPrefix("\(finding.object) ")
            || item.problem.hasPrefix("\(item.about) ")
        block.add("problem", (isNamed ? item.problem : "\(item.about): \(item.problem)").printable, .bad)
        block.add("affects", finding.affects.filter { !$0.overlaps(finding.object) }.summary().printable)
        let consequences: [Finding] = finding.consequences ?? []
        // Display only: the evidence repeats the consequences.
        let evidence: [String] = finding.evidence.filter { line in
            !consequences.contains { line.hasPrefix($0.message) }
        }

        // The evidence of a lost quorum names the nodes that are down.
        if finding.object == .cluster { block.add("evidence", lines: evidence) }
        block.add("fix", lines: fixLines(of: finding))
        if finding.object != .cluster { block.add("evidence", lines: evidence) }
        block.add("log", finding.log.last?.printable)
        // A volume or a database has a fix of its own, in case the cause lasts.
        for other in consequences where other.object.kind != "app" {
            let subject: String = other.object.kind == "database" ? "\(other.object.fullName): " : ""
            block.add("also", lines: [subject + other.message] + (other.object == .cluster ? [] : other.fixLines))
        }
        return block
    }

    /// Removing a dead node brings no app back, so the recovery of its volumes comes first.
    private static func fixLines(of finding: Finding) -> [String] {
        let volumes = (finding.consequences ?? []).filter { $0.code == AlertRule.volumeLost.rawValue }
        let recoveries = volumes.compactMap(\.actions?.first).filter { $0.needsInput != true }
        guard finding.code == AlertRule.nodeDown.rawValue, !recoveries.isEmpty else { return finding.fixLines }
        let removal = finding.actions ?? []
        let advice =
            removal.isEmpty
            ? "ask an admin to start that node, or give up the latest writes to its volumes:"
            : "start that node; if it is permanently lost, recover its volumes and remove it:"
        return [advice] + (recoveries + removal).map(\.command)
    }

    private static func lines(_ label: String, _ findings: [Checkup.Item]) -> String {
        findings.map { item in
            let advice = Hint(text: item.remedy ?? "", actions: item.actions)
            let separator: String = advice.lines.first == item.actions?.first?.command ? "\n  " : "; "
            let fix: String = advice.lines.map(\.printable).joined(separator: "\n  ")
            return "\(label): \(item.problem.printable)\(separator)\(fix)\n"
        }.joined()
    }
}
