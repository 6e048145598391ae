// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports a volume whose data or node is gone, with the command that restores it.
enum LostVolumes {
    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.state.lostVolumes().compactMap { (lost: LostVolume) -> Finding? in
            let key: ObjectKey = lost.volume.key
            let node: NodeRow? = facts.nodes.first { $0.id == lost.volume.node }
            if lost.isNodeDown, let node, !NodeDown.isSilent(node, facts) { return nil }
            let users: [ServiceRow] = try lost.volume.users.flatMap {
                try facts.state.services(of: key.sibling($0))
            }.filter { !$0.removed && $0.mounts(key.name) }
            // A database rebuilds such a replica itself, and reports that.
            let affected: [Finding.Object] = try users.filter { $0.spec.operatorName == nil || $0.replicas == 1 }.map {
                try facts.state.job($0.app) == nil ? .app($0.app, service: $0.name) : Finding.Object("job", $0.app)
            }
            let isWanted: Bool =
                try lost.fault != nil || !users.isEmpty || !facts.state.knownBackups(of: key).isEmpty
            var finding = Finding(
                try VolumeRecovery.reason(lost, in: facts.state, now: facts.now), Finding.Object("volume", key),
                code: AlertRule.volumeLost.rawValue, severity: isWanted ? .error : .note,
                affects: affected + (node.map { [.node($0.name)] } ?? []))
            finding.replaces = [UnplacedReplicas.code]
            if lost.isNodeDown { finding.causedBy = NodeDown.reference(lost.nodeName) }
            return finding
        }
    }
}
