// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Reports a node certificate that should have been renewed. It does so some days before the alert.
enum NodeCertificates {
    private static let millisecondsMin: Int64 = 20 * 86_400_000

    static func find(_ facts: Facts) throws -> [Finding] {
        guard facts.visibleNamespace == nil else { return [] }
        return try facts.state.certificates().compactMap { row -> Finding? in
            let left: Int64 = row.shown.notAfter - facts.now
            guard left < millisecondsMin, let node = facts.nodes.first(where: { $0.id == row.node }) else { return nil }
            let end: String = left < 0 ? "has expired" : "expires in \(plural(Int(left / 86_400_000), "day"))"
            var finding = Finding(
                AlertRule.certificateOld.rawValue, .node(node.name), "the node's certificate \(end)",
                severity: left < 0 ? .error : .warning, command: "\(FixAction(.renewCertificates, [node.name]))")
            if NodeDown.isSilent(node, facts) { finding.causedBy = NodeDown.reference(node.name) }
            return finding
        }
    }
}
