// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Idioms
internal import Model

typealias Finding = ComplianceReport.Finding
typealias Fix = ComplianceReport.Fix

/// Collects the results of the checks. Pure.
struct ReportBuilder {
    private var report: ComplianceReport

    init(_ report: ComplianceReport) { self.report = report }

    /// Adds a check that judges each of `objects`.
    mutating func check<Object>(_ id: String, _ title: String, _ objects: [Object], _ judge: (Object) -> [Finding]) {
        var findings: [Finding] = objects.flatMap(judge).sorted { $0.severity.rank > $1.severity.rank }
        for index in findings.indices { findings[index].check = id }
        let failed: [Finding] = findings.filter { $0.status == .failed }
        let unknown: [Finding] = findings.filter { $0.status != .failed }
        report.checks.append(
            ComplianceReport.Check(
                id: id, title: title, examined: objects.count, failed: failed.count, unknown: unknown.count))
        for group in [failed, unknown] {
            report.findings += group.prefix(ComplianceReport.findingsMax)
            report.omittedFindings += max(0, group.count - ComplianceReport.findingsMax)
        }
    }

    func finish() -> ComplianceReport {
        var sorted: ComplianceReport = report
        sorted.findings.sort { $0.severity.rank > $1.severity.rank }
        return sorted
    }
}

/// A `hivemind` command for a shell, in which each word stays one word.
func command(_ words: [String]) -> String {
    let quoted: [String] = words.map { (word: String) -> String in
        let isPlain: Bool = word.allSatisfy { $0.isASCIIAlphanumeric(or: "-_./:@=,") }
        if isPlain, !word.isEmpty { return word }
        return "'" + word.unicodeScalars.map { $0 == "'" ? "'\\''" : String($0) }.joined() + "'"
    }
    return (["hivemind"] + quoted).joined(separator: " ")
}
