// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
package import Console
internal import Model

package struct DoctorCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Check the cluster for problems.",
        discussion: """
            Checks nodes, the network between them, disks, certificates, apps and backups.
            Prints each problem with the command that fixes it. Exits with code 1 if there
            is a problem. Data without a backup is only a warning.

            Example:
              hivemind doctor
            """)

    @OptionGroup(title: "Common") package var global: GlobalOptions

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let report = try await Checkup(client: global.client()).report()
        let findings = report.items
        let table = Table(
            ["WHERE", "WHAT IS WRONG", "WHAT HELPS"],
            findings.map { [Cell($0.about), Cell($0.problem.printable, .bad), Cell($0.remedy?.printable)] })
        let warnings = report.warnings ?? []
        let notes = Self.lines("warning", warnings) + Self.lines("note", report.fullPermissions ?? [])
        let suffix = warnings.isEmpty ? "" : ", but \(plural(warnings.count, "warning"))"
        try output.show(json: Array(try JSON.encode(report)), names: findings.map(\.about)) {
            if findings.isEmpty { return "no problems found\(suffix)\n" + notes }
            guard $0.width != nil, !$0.isWide else { return table.rendered($0) + notes }
            let style: Style = $0
            // Two columns of sentences do not fit a terminal.
            return findings.map { finding in
                var block = Block()
                block.add("problem", "\(finding.about): \(finding.problem)", .bad)
                block.add("fix", finding.remedy)
                return block.rendered(style)
            }.joined(separator: "\n") + notes
        }
        for limit in report.limits { output.note("limitation of this machine: \(limit.printable)") }
        if !findings.isEmpty { throw ExitCode(1) }
    }

    private static func lines(_ label: String, _ findings: [Checkup.Finding]) -> String {
        findings.map { "\(label): \($0.problem); \($0.remedy ?? "")".printable + "\n" }.joined()
    }
}
