// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

// Explains to users why a node rejects a task.
extension Scheduler {
    /// What each node says to one more task of `service`: nil where it fits. In the order of the nodes' names.
    public func verdicts(on service: ServiceRow) -> [(node: NodeRow, reason: Reason?)] {
        let want = want(of: service)
        return nodes.indices.map { (nodes[$0], refusal(of: $0, want)) }.sorted { $0.node.name < $1.node.name }
    }

    /// Why no node takes one more task of `service`, all nodes in one sentence; nil when one does.
    public func refusal(of service: ServiceRow) -> Reason? {
        var refusals: [Refusal] = []
        for (node, reason) in verdicts(on: service) {
            guard let reason else { return nil }
            refusals.append(Refusal(node: node.id, name: node.name, reason: reason))
        }
        return PlacementRefusal.summary(refusals)
    }

    /// Why a node would not take a task of `service` if these volumes were there; nil when it would.
    public func refusal(of service: ServiceRow, on node: NodeID, with volumes: Set<ObjectKey>) -> Reason? {
        guard let position = positions[node] else { return Reason(.nodeLost, "is not part of the cluster") }
        var want = Want(service)
        want.volumes.removeAll { volumes.contains($0) }
        return refusal(of: position, want)
    }

    /// A standby may be newer than the backup, or be failing over.
    func recovery(of volume: ObjectKey) -> Hint {
        standbys.contains(volume)
            ? "hivemind volume info \(volume.argument)" : "\(VolumeRecovery.restoreLatest(volume))"
    }

    func refusal(of position: Int, _ want: Want) -> Reason? {
        guard let obstacle = obstacle(of: position, want) else { return nil }
        let node = nodes[position], load = loads[position]
        if let reason = loanReason(for: obstacle, of: position, want) { return reason }
        switch obstacle {
        case .suspect:
            return Reason(.nodeDown, "is not responding", hint: "hivemind why node \(node.name)")
        case .down:
            return Reason(
                .nodeDown, "is down",
                advice: "start its daemon, or if the node is permanently lost: \(FixAction(.nodeRemove, [node.name]))")
        case .cordoned: return Reason(.nodeCordoned, "is cordoned", advice: "\(FixAction(.nodeUncordon, [node.name]))")
        case .drained: return Reason(.nodeCordoned, "is drained", advice: "\(FixAction(.nodeUncordon, [node.name]))")
        case .constraint(let constraint) where constraint.isOfPlatform:
            guard let platform = node.platform else {
                return Reason(
                    .constraintUnmet, "has not reported its platform yet, which constraint `\(constraint)` requires",
                    hint: "start its daemon and wait a few seconds, then check: hivemind node info \(node.name)")
            }
            return Reason(
                .constraintUnmet, "is \(platform) and does not meet constraint `\(constraint)`",
                hint: "add a matching node, or deploy with another --constraint or `platform`")
        case .constraint(let constraint):
            let advice: Hint =
                if case .label(let label) = constraint.field, constraint.isEqual {
                    "\(FixAction(.nodeLabel, [node.name, "\(label)=\(constraint.value)"]))"
                } else if case .label(let label) = constraint.field {
                    "\(FixAction(.nodeLabel, [node.name, "\(label)-"]))"
                } else {
                    "deploy with another --constraint"
                }
            return Reason(.constraintUnmet, "does not meet constraint `\(constraint)`", advice: advice)
        case .architectures(let only):
            let fact: String =
                only.isEmpty
                ? "the service's images have no architecture in common"
                : "the service's images run only on \(only.joined(separator: ", "))"
            return Reason(
                .constraintUnmet, "is \(node.platform ?? ""), but \(fact)",
                hint: "deploy images that include \(node.platform ?? ""), or add a matching node")
        case .taint(let taint):
            let remove: FixAction = FixAction(.nodeTaint, [node.name, "\(taint)-"])
            return Reason(
                .nodeTainted, "has the taint `\(taint)`",
                advice: "deploy with --toleration \(taint), or remove the taint: \(remove)")
        case .volume(let volume, let home):
            let restore: Hint = recovery(of: volume)
            guard let owner = positions[home].map({ nodes[$0] }) else {
                var fact = "was on a node that was removed"
                if home.isBeforeRestore { fact = "has no data since the cluster was restored" }
                if home == .noData { fact = "has lost its data" }
                return Reason(
                    .volumeElsewhere, "volume `\(volume.name)` \(fact)", advice: restore, cause: .volumeLost,
                    subject: volume.name)
            }
            return Reason(
                .volumeElsewhere, "volume `\(volume.name)` is on node `\(owner.name)`",
                advice: owner.liveness == .down
                    ? "start node `\(owner.name)`, or recover the volume: \(restore)"
                    : "hivemind why node \(owner.name)", cause: .volumeUnavailable, subject: volume.name)
        case .movingVolume(let volume):
            // Plain command: it only shows the progress.
            return Reason(
                .volumeElsewhere, "volume `\(volume.name)` is being moved to another node",
                hint: "run `hivemind volume move \(volume.argument)` to see the progress", cause: .volumeUnavailable,
                subject: volume.name)
        case .hostPath(let path, let home): return reason(forHostPath: path, on: home)
        case .has(let most):
            if want.isGlobal { return Reason(.replicasPerNode, "already runs a task of this service") }
            return Reason(
                .replicasPerNode, "already runs \(plural(most, "replica")) of this service, the maximum per node",
                advice: "raise --max-per-node, or \(PlacementRefusal.addNode)")
        case .port(let port, let owner) where owner.app.namespace != want.key.app.namespace:
            // Everyone in the namespace reads this reason.
            return Reason(
                .portInUse, "port \(port) is in use by an app of another namespace",
                hint: "choose another port, or ask an admin which app uses it")
        case .port(let port, let owner):
            let isOwn = (owner.app, owner.service) == (want.key.app, want.key.service)
            return Reason(
                .portInUse,
                "port \(port) is in use by "
                    + (isOwn ? "another task of this service" : "service `\(owner.service)` of app `\(owner.app)`"),
                advice: isOwn
                    ? """
                    \(PlacementRefusal.addNode), or publish the port in ingress mode; a host port allows only one \
                    task per node
                    """
                    : "choose another port, or inspect that app: hivemind app info \(owner.app.argument)")
        case .ownPort(let port):
            return Reason(.portInUse, "port \(port) is in use by the hivemind daemon", hint: "choose another port")
        case .cpu:
            return PlacementRefusal.cpu(want: want.cpuMillis, free: node.cpuMillis - load.cpuMillis, of: node.cpuMillis)
        case .memory:
            return PlacementRefusal.memory(
                want: want.memoryBytes, free: node.memoryBytes - load.memoryBytes, of: node.memoryBytes)
        case .devices(let missing): return choice(position, want).refusal(of: missing, in: want.key.app.namespace)
        }
    }

    func exhausted(_ node: NodeRow) -> Reason {
        Reason(
            .addressExhausted,
            "all \(AddressPool.containerOffsets(of: node.subnet).count) container addresses are in use",
            hint: "wait \(AddressPool.restMilliseconds / 1000) s for released addresses to become available, or "
                + "scale down an app")
    }
}
