// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Reports an upgrade that was not finished.
enum NodeVersions {
    static func find(_ facts: Facts) throws -> [Finding] {
        let versions: [String] = Set(facts.nodes.map(\.version)).sorted()
        guard versions.count > 1 else { return [] }
        return [
            Finding(
                "versions_differ", .cluster, "the nodes run different versions: \(versions.joined(separator: " and "))",
                severity: .warning, fix: "upgrade the older nodes")
        ]
    }
}
