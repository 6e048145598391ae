// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import Console
internal import Model

/// The findings of a cluster, in the format of `doctor -o json`.
package struct Checkup: Codable, Sendable {
    package struct Item: Codable, Sendable {
        /// Such as "node `a`".
        var about: String
        var problem: String
        var remedy: String?
        /// The commands in `remedy`, as data.
        var actions: [FixAction]?
    }

    var items: [Item]
    /// The features that this machine lacks. They need no action.
    var limits: [String]
    /// Stored work without a grant. It keeps working, so it does not count as a problem. Nil if there is none.
    var fullPermissions: [Item]?
    /// Data without a backup. Everything works, so the exit code stays 0. Nil if there is none.
    var warnings: [Item]?
    /// The same as `items`, in the same order, with their codes and evidence.
    package var findings: [Finding]
    var checked: [String]
    var unchecked: [String]

    package init(_ client: Client) async throws {
        let report: FindingReport = try await client.call(SystemAPI.findings).value
        // These report a risk that its owner may have chosen, so they do not change the exit code.
        let risks: Set<String> = ["no_backup", "recovery_code_unconfirmed", "too_few_voters"]
        func optional(_ codes: Set<String>) -> [Item]? {
            let items: [Item] = report.findings.filter { codes.contains($0.code) }.map(Self.item)
            return items.nilIfEmpty
        }
        findings = report.findings.filter { $0.severity > .note && !risks.contains($0.code) }
        items = findings.map(Self.item)
        limits = report.findings.filter { $0.code == "node_limit" }.map(\.message)
        (fullPermissions, warnings) = (optional(["full_permissions"]), optional(risks))
        (checked, unchecked) = (report.checked, report.unchecked)
    }

    /// For a support bundle, which holds no output of apps and no values of their settings.
    package var withoutLogs: Checkup {
        var checkup: Checkup = self
        for place in findings.indices {
            (checkup.findings[place].log, checkup.findings[place].evidence) = ([], [])
            checkup.findings[place].consequences = nil
        }
        return checkup
    }

    private static func item(_ finding: Finding) -> Item {
        let object: Finding.Object = finding.object
        let service: String? = object.service == object.name ? nil : object.service.map { "service \($0)" }
        let part: String? = finding.about == "\(object.kind) \(object.name)" ? nil : finding.about ?? service
        let problem: String = (part.map { "\($0): " } ?? "") + (finding.guess ? "probably: " : "") + finding.message
        return Item(about: object.fullName, problem: problem, remedy: finding.advice?.text, actions: finding.actions)
    }
}
