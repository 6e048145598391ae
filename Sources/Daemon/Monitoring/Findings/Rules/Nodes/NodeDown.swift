// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
package import Store

/// Reports a node that does not respond, once for all apps behind it.
enum NodeDown {
    static let code: String = "node_down"

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.nodes.filter { isSilent($0, facts) }.map { (node: NodeRow) -> Finding in
            let volumes: [VolumeRow] = try facts.state.volumes(on: node.id).filter { facts.isVisible($0.key.namespace) }
            var affected: [Finding.Object] = volumes.map { Finding.Object("volume", $0.key) }
            for app in facts.apps {
                let tasks: [TaskRow] = app.tasks.filter { task in
                    // A service that runs on other nodes by now does not suffer.
                    task.node == node.id && task.endedAt == nil && (task.goal == .run || app.isDown(task.service))
                }
                affected += Set(tasks.map(\.service)).sorted().map { app.object(service: $0) }
                affected += app.services.filter { service in
                    !tasks.contains { $0.service == service.name }
                        && volumes.contains { $0.key.namespace == service.app.namespace && service.mounts($0.key.name) }
                }.map { app.object(service: $0.name) }
            }
            let isDown: Bool = node.liveness == .down
            let remove = FixAction(.nodeRemove, [node.name])
            let reason = Reason(
                .nodeDown,
                "the node is not responding" + (isDown ? "" : ", so the state of its tasks is unknown"),
                advice: facts.visibleNamespace != nil
                    ? "ask an admin to start that node"
                    : "start the daemon on that node; if the node is permanently lost, run `\(remove)`")
            var finding = Finding(
                reason, .node(node.name), code: code, about: "node \(node.name)\(isDown ? " is down" : "")",
                affects: affected)
            let used: [String] = volumes.filter { !$0.users.isEmpty }.map { "`\($0.key)`" }
            if !used.isEmpty { finding.evidence = ["volumes on that node: \(used.prefix(8).joined(separator: ", "))"] }
            if isDown { finding.evidence.append("its tasks move to other nodes, unless they write to its volumes") }
            return finding
        }
    }

    static func reference(_ node: String) -> Finding.Reference { Finding.Reference(code: code, object: .node(node)) }

    /// An answer overrules the state. Silence does so only without a leader, because one slow answer is no failure.
    static func isSilent(_ node: NodeRow, _ facts: Facts) -> Bool {
        let observed: Observations = facts.observed
        guard node.id != observed.asker, observed.nodes[node.id] == nil else { return false }
        return node.liveness != .ready || observed.leaderlessMilliseconds != nil && observed.silent.contains(node.id)
    }
}

extension ServiceRow {
    package func mounts(_ volume: String) -> Bool {
        spec.mounts.contains { mount in
            guard case .volume(let name) = mount.source else { return false }
            return ReplicaVolumes.stands(name, for: volume)
        }
    }
}
