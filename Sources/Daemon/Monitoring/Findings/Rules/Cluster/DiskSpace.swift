// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Reports a node whose disk is nearly full.
enum DiskSpace {
    private static let fullPercent: Int64 = 90
    /// The alert also knows how fast a disk fills, but it lasts for some minutes after space was freed.
    private static let alertedPercent: Int64 = 75

    static func find(_ facts: Facts) throws -> [Finding] {
        guard facts.visibleNamespace == nil else { return [] }
        let code: String = AlertRule.diskFilling.rawValue
        let alerts: [Alert] = try facts.state.alerts().filter { $0.endedAt == nil && $0.alert.rule == code }.map(
            \.alert)
        return try facts.nodes.compactMap { (node: NodeRow) -> Finding? in
            var message: String? = alerts.first { $0.name == node.name }?.message
            if let disk = facts.observed.nodes[node.id]?.disk, disk.totalBytes > 0 {
                let used: Int64 = 100 - disk.freeBytes * 100 / disk.totalBytes
                guard used > fullPercent || message != nil && used >= alertedPercent else { return nil }
                message =
                    "the disk is \(used > fullPercent ? "nearly" : "\(used)%") full: \(disk.freeBytes >> 20) MiB of "
                    + "\(disk.totalBytes >> 20) MiB free"
            }
            return try message.map {
                let finding = Finding(
                    code, .node(node.name), $0, severity: .warning,
                    fix: "see what uses it with `hivemind system df`, and remove unused data",
                    command: "\(FixAction(.systemPrune))")
                return try facts.namingWriter(in: finding, on: node)
            }
        }
    }
}
