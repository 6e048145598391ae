// SPDX-License-Identifier: Apache-2.0
internal import Projects

/// How much a finding matters to the user. The most important comes first.
package enum KubeImpact: String, CaseIterable, Encodable, Sendable {
    /// An app may not work.
    case breaking
    case notable
    /// Needs no action.
    case routine

    /// Keys whose differences need no action.
    private static let routineKeys: Set<Substring> = [
        "behavior", "dnsConfig", "externalTrafficPolicy", "internalTrafficPolicy",
        "persistentVolumeClaimRetentionPolicy", "preferredDuringSchedulingIgnoredDuringExecution", "tolerations",
        "whenUnsatisfiable",
    ]

    init(_ finding: KeyFinding) {
        switch finding.verdict {
        case .refused: self = .breaking
        case .honoured, .ignored: self = .routine
        case .changed:
            let key = finding.key.split(separator: ".").last?.prefix { $0 != "[" } ?? ""
            self = Self.routineKeys.contains(key) ? .routine : .notable
        }
    }
}
