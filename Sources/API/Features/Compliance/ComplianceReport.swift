// SPDX-License-Identifier: Apache-2.0
package import Model

/// The result of checking the cluster's state against a fixed list of security and recovery rules.
package struct ComplianceReport: Hashable, Codable, Sendable {
    package enum Status: String, Hashable, Codable, Sendable, CaseIterable {
        case failed
        /// The facts were not available.
        case unknown
        case passed
        /// The cluster has no object that the check applies to.
        case notApplicable = "not_applicable"

        package var label: String { self == .notApplicable ? "not applicable" : rawValue }
    }

    /// In ascending order.
    package enum Severity: String, Hashable, Codable, Sendable, CaseIterable {
        case low, medium, high, critical

        package var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
    }

    package struct Fix: Hashable, Codable, Sendable {
        package var summary: String
        /// Shell commands, in order.
        package var commands: [String]
        /// The commands alone do not resolve the finding: the summary names the other steps or the missing input.
        package var isManual: Bool

        package init(_ summary: String, _ commands: [String], isManual: Bool = false) {
            self.summary = summary
            self.commands = commands
            self.isManual = isManual
        }
    }

    package struct Finding: Hashable, Codable, Sendable {
        package var check: String = ""
        /// `failed` or `unknown`.
        package var status: Status
        package var severity: Severity
        /// Such as `app shop/web`.
        package var subject: String
        package var evidence: String
        package var fix: Fix

        package init(_ severity: Severity, _ subject: String, _ evidence: String, fix: Fix, status: Status = .failed) {
            self.status = status
            self.severity = severity
            self.subject = subject
            self.evidence = evidence
            self.fix = fix
        }
    }

    package struct Check: Hashable, Codable, Sendable {
        /// Such as `privileges.privileged`. The first part is the category.
        package var id: String
        package var category: String
        package var title: String
        package var status: Status
        /// The number of objects that the check looked at.
        package var examined: Int
        /// The numbers of findings, including those that the report omits.
        package var failed: Int
        package var unknown: Int

        package init(id: String, title: String, examined: Int, failed: Int, unknown: Int) {
            self.id = id
            category = String(id.prefix { $0 != "." })
            self.title = title
            status = failed > 0 ? .failed : unknown > 0 ? .unknown : examined > 0 ? .passed : .notApplicable
            self.examined = examined
            self.failed = failed
            self.unknown = unknown
        }
    }

    /// For each check and status, the report lists only this many of the most severe findings.
    package static let findingsMax: Int = 1_000

    package var cluster: String
    package var generatedAt: Timestamp
    /// The Raft index of the state that was checked.
    package var index: UInt64
    package var checks: [Check] = []
    /// The most severe first.
    package var findings: [Finding] = []
    package var omittedFindings: Int = 0
    /// The subjects that no check covers.
    package var notChecked: [String] = [
        "encryption of the nodes' disks", "the nodes' operating systems and SSH access", "firewalls outside Hivemind",
        "whether backups are stored off-site and can be restored",
        "whether a user name other than root has the user ID 0", "passwords in images, configs and commands",
    ]

    package init(cluster: String, generatedAt: Timestamp, index: UInt64) {
        self.cluster = cluster
        self.generatedAt = generatedAt
        self.index = index
    }

    /// Such as `20 checks: 3 failed, 1 unknown, 12 passed, 4 not applicable`.
    package var summary: String {
        let counts: [String] = Status.allCases.map { status in
            "\(checks.count { $0.status == status }) \(status.label)"
        }
        return "\(plural(checks.count, "check")): \(counts.joined(separator: ", "))"
    }
}
