// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

package struct ComplianceCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "compliance", abstract: "Check the cluster's security and backups.",
        subcommands: [ComplianceReportCommand.self])
}

extension ComplianceReport.Severity: ExpressibleByArgument {}

struct ComplianceReportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "report", abstract: "Report security findings with their evidence and fixes (admins only).",
        discussion: """
            Checks privileges, network exposure, encryption, tokens, backups, image scans
            and the audit log. A check that lacks its facts is unknown, never passed. The
            HTML report is one file that loads nothing.
            """,
        examples: "compliance report", "compliance report --html report.html -o json > report.json",
        "compliance report --fail-on high")

    enum Format: String, CaseIterable, ExpressibleByArgument { case text, json, html }

    private static let shownPerCheck: Int = 5

    @Option("Also write the report to this HTML file.", valueName: "file", completion: .file())
    var html: String?
    @Option(help: "Format of the report on standard output (default: text, or as -o sets it).")
    var format: Format?
    @Option("Exit with code 1 if a failed or unknown finding has at least this severity.", valueName: "severity")
    var failOn: ComplianceReport.Severity?
    @Flag(help: "With --fail-on, count only failed findings.")
    var ignoreUnknown: Bool = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let output: Output = try global.result()
        let answer: Answer<ComplianceReport> = try await global.client().call(ComplianceAPI.report, query: read.query)
        let report: ComplianceReport = answer.value
        if let html { try await ExportFile.write(to: html, output.terminal) { try $0(Array(report.html.utf8)) } }
        if format == .html || format == .json, html != "-" {
            try output.terminal.writeData(format == .html ? Array(report.html.utf8) : JSONText.pretty(answer.body))
        } else if html != "-" {
            let open: [String] = report.checks.filter { $0.failed + $0.unknown > 0 }.map(\.id)
            try output.show(json: answer.body, names: open) { Self.text(report, $0, context: output.context) }
        }
        if let html, html != "-" { output.note("wrote `\(html)`") }
        guard let failOn else { return }
        let counted: [ComplianceReport.Finding] = report.findings.filter {
            $0.severity.rank >= failOn.rank && ($0.status == .failed || !ignoreUnknown)
        }
        guard counted.isEmpty else {
            let unknown: Int = counted.count { $0.status == .unknown }
            throw CLIError(
                .general,
                "\(plural(counted.count, "finding")) of severity \(failOn.rawValue) or higher"
                    + (unknown > 0 ? ", of which \(unknown) could not be checked" : ""),
                hint: "apply the fixes in the report, then run it again")
        }
    }

    private static func text(_ report: ComplianceReport, _ style: Style, context: String) -> String {
        let paints: [ComplianceReport.Status: Paint] = [.failed: .bad, .unknown: .busy, .passed: .good]
        let rows: [[Cell]] = report.checks.map { (check: ComplianceReport.Check) -> [Cell] in
            [
                Cell(check.status.label, paints[check.status] ?? .dim), Cell(check.id),
                Cell(check.failed + check.unknown), Cell(check.title),
            ]
        }
        var lines: [String] = []
        var counts: [String: Int] = [:]
        for finding in report.findings {
            counts[finding.check, default: 0] += 1
            guard style.isWide || counts[finding.check, default: 0] <= shownPerCheck else { continue }
            let state: String = finding.status == .unknown ? " (unknown)" : ""
            lines += ["", "\(finding.severity.rawValue.uppercased())\(state)  \(finding.subject)  [\(finding.check)]"]
            lines.append("  evidence: \(finding.evidence)")
            lines.append("  \(finding.fix.isManual ? "manual fix" : "fix"): \(finding.fix.summary)")
            lines += finding.fix.commands.map { "    \($0)\(context)" }
        }
        let hidden: Int = style.isWide ? 0 : counts.values.reduce(0) { $0 + max(0, $1 - shownPerCheck) }
        if hidden > 0 { lines += ["", "\(plural(hidden, "more finding")): add -o wide to show them"] }
        if report.omittedFindings > 0 {
            lines += ["", "the report omits \(plural(report.omittedFindings, "finding"))"]
        }
        lines += ["", "not checked: \(report.notChecked.joined(separator: "; "))", report.summary, ""]
        // Paths and token names come from users, and must not control the terminal.
        let safe: [String] = lines.map { (line: String) -> String in
            line.unicodeScalars.map { $0.properties.generalCategory == .control ? "?" : String($0) }.joined()
        }
        return Table(["RESULT", "CHECK", "FINDINGS", "RULE"], rows).rendered(style) + safe.joined(separator: "\n")
    }
}
