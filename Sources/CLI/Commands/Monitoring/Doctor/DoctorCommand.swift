// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
internal import Model

package struct DoctorCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Check the cluster for problems.",
        discussion: """
            Checks nodes, the network between them, disks, certificates, backups, apps and
            their running containers. Prints each problem once, with the same cause and fix
            as `hivemind why`. Exits with code 1 if there is a problem. Data without a
            backup is only a warning.

            Example:
              hivemind doctor
            """)

    @OptionGroup(title: "Common") package var global: GlobalOptions

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let report: Checkup = try await Checkup(global.client())
        let rows: [(Checkup.Item, Finding)] = Array(zip(report.items, report.findings))
        let warnings = report.warnings ?? []
        let notes = Self.lines("warning", warnings) + Self.lines("note", report.fullPermissions ?? [])
        let suffix = warnings.isEmpty ? "" : ", but \(plural(warnings.count, "warning"))"
        try output.show(json: Array(try JSON.encode(report)), names: report.items.map(\.about)) { (style: Style) in
            if rows.isEmpty { return "no problems found\(suffix)\n" + notes }
            guard style.width != nil, !style.isWide else {
                let cells: [[Cell]] = rows.map { item, finding in
                    let details: [String] = Self.details(of: finding).map { "; \($0.label): \($0.text)" }
                    let problem: String = item.problem + details.joined()
                    return [Cell(item.about), Cell(problem.printable, .bad), Cell(item.remedy?.printable)]
                }
                return Table(["WHERE", "WHAT IS WRONG", "WHAT HELPS"], cells).rendered(style) + notes
            }
            // Two columns of sentences do not fit a terminal.
            return rows.map { item, finding in
                var block = Block()
                block.add("problem", "\(item.about): \(item.problem)".printable, .bad)
                for (label, text) in Self.details(of: finding) { block.add(label, text.printable) }
                block.add("fix", item.remedy?.printable)
                return block.rendered(style)
            }.joined(separator: "\n") + notes
        }
        for limit in report.limits { output.note("limitation of this machine: \(limit.printable)") }
        for part in report.unchecked { output.note("not checked: \(part.printable)") }
        if !rows.isEmpty { throw ExitCode(1) }
    }

    private static func details(of finding: Finding) -> [(label: String, text: String)] {
        var seen: Set<String> = ["\(finding.object.kind) `\(finding.object.name)`"]
        let others: [String] = finding.affects.map { "\($0.kind) `\($0.name)`" }.filter { seen.insert($0).inserted }
        let names: String = others.prefix(5).joined(separator: ", ")
        let all: [(label: String, text: String)] = [
            ("evidence", finding.evidence.joined(separator: ", ")), ("log", finding.log.last ?? ""),
            ("affects", others.count > 5 ? "\(names) and \(others.count - 5) more" : names),
        ]
        return all.filter { !$0.text.isEmpty }
    }

    private static func lines(_ label: String, _ findings: [Checkup.Item]) -> String {
        findings.map { "\(label): \($0.problem); \($0.remedy ?? "")".printable + "\n" }.joined()
    }
}
