// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports what a node knows to harm its tasks: blocked traffic, a full disk and a wrong clock.
enum NodeConditions {
    static func find(_ facts: Facts) throws -> [Finding] {
        let clocks: [Alert] = try facts.state.alerts().filter { $0.endedAt == nil }.map(\.alert).filter {
            $0.rule == AlertRule.clockApart.rawValue
        }
        return try facts.nodes.flatMap { (node: NodeRow) -> [Finding] in
            var findings: [Finding] = []
            func add(_ reason: Reason, _ code: String, _ part: String, _ severity: Finding.Severity) {
                // Every node publishes the ports, so the node that was asked counts even without a task.
                let apps: [AppPicture] = facts.apps.filter { app in
                    app.tasks.contains { $0.node == node.id && $0.goal == .run }
                        || node.id == facts.observed.asker
                            && (reason.code == .noSpace || app.services.contains { !$0.spec.ports.isEmpty })
                }
                findings.append(
                    Finding(
                        facts.withoutHostDetails(reason, of: node), .node(node.name), code: code,
                        about: "\(part) node \(node.name)", severity: severity, affects: apps.map { $0.object() }))
                if reason.code == .noSpace { findings[findings.count - 1].replaces = [AlertRule.diskFilling.rawValue] }
            }
            let observed: NodeObservation? = facts.observed.nodes[node.id]
            if let condition: String = observed?.diskCondition {
                let hint: Hint =
                    "run `hivemind system df` to show disk usage, and `\(FixAction(.systemPrune))` to free space"
                add(Reason(.noSpace, condition, advice: hint), "node_disk_full", "disk of", .error)
                findings[0] = try facts.namingWriter(in: findings[0], on: node)
            }
            for obstacle in observed?.obstacles ?? [] { add(obstacle, "traffic_blocked", "traffic on", .error) }
            let jump: Alert? = observed?.clockSkew.map { Alert(clockOf: node.name, aheadBy: $0) }
            if let alert = jump ?? clocks.first(where: { $0.name == node.name }) {
                let reason: Reason = Reason(.clockApart, alert.message, advice: alert.advice)
                add(reason, alert.rule, "clock of", jump == nil ? .warning : .error)
            }
            return findings
        }
    }
}

extension Facts {
    /// A caller that is limited to a namespace learns that a node has a fault, but not its paths, rules or addresses.
    func withoutHostDetails(_ reason: Reason, of node: NodeRow) -> Reason {
        guard visibleNamespace != nil else { return reason }
        return Reason(
            reason.code, reason.code == .noSpace ? "is full" : "has a fault that can affect the app",
            hint: "ask an admin to run `hivemind why node \(node.name)`")
    }
}
