// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
internal import Model

extension RolePlan {
    /// Adds the roles, the status and the problems to a view that has the members' names.
    package func describe(in view: inout DatabaseView) {
        for index in view.members.indices {
            guard let member = member(view.members[index].replica) else { continue }
            let absence: String = member.replica.task == nil ? "stopped" : member.isSilent ? "unreachable" : "starting"
            let word: String = member.report?.state ?? absence
            view.members[index].state = word == "primary" ? "running" : word
            view.members[index].role =
                member.number == primary?.number ? .primary : member.number == state.standby ? .sync : .replica
            view.members[index].timeline = member.report?.timeline
            view.members[index].hasOldTools = member.hasOldTools ? true : nil
            view.members[index].lagBytes = member.number == state.holder ? nil : lag(of: member)
        }
        (view.primary, view.primaryNode) = (primary.map { view.memberName($0.number) }, primary?.replica.node)
        guard view.status != .stopped else { return }
        let wanted: [Member] = members.filter { !$0.replica.isSurplus }
        view.problems = [availability(view)].compactMap { $0 } + wanted.compactMap { problem(of: $0, view) }
        view.problems += brokenPromises(view)
        let isBlocked: Bool = state.needsStandby && !members.contains { $0.number != state.holder && $0.isServing }
        view.status =
            state.timeline == 0
            ? .starting : primary == nil || isBlocked ? .unavailable : view.problems.isEmpty ? .healthy : .degraded
        view.problems += unappliedSettings(view)
        let nodes: [String] = wanted.compactMap(\.replica.node)
        if Set(nodes).count < nodes.count {
            view.problems.append(
                Reason(
                    .replicasPerNode,
                    "\(nodes.count) replicas share \(plural(Set(nodes).count, "node")), so they can fail together",
                    hint: "add nodes to the cluster; the replicas then move to them"))
        }
    }

    private func availability(_ view: DatabaseView) -> Reason? {
        if primary != nil {
            guard state.synchronous, view.replicas > 1, member(state.standby)?.isServing != true else { return nil }
            let isAlone: Bool = members.allSatisfy { $0.number == state.holder || $0.isSilent }
            let advice: String =
                "bring back another replica; if their nodes are permanently lost, run `hivemind node rm` for each"
            return Reason(
                .waiting,
                state.needsStandby
                    ? "there is no synchronous standby: commits wait until a second replica has them"
                    : "there is no synchronous standby: new commits are stored only on the primary",
                hint: state.needsStandby && isAlone ? advice : nil)
        }
        let successor: String? = [state.standby, state.lastPrimary].first { $0 != state.holder && canTakeOver($0) }?
            .map { view.memberName($0) }
        if let holder = state.holder {
            return Reason(
                .waiting, "there is no primary: `\(view.memberName(holder))` holds the lease but is not serving",
                hint: successor.map { "wait; if the lease expires, `\($0)` takes over" })
        }
        guard state.timeline > 0 else {
            return Reason(.waiting, "there is no primary yet: `\(view.memberName(state.lastPrimary))` must start first")
        }
        if let successor {
            return Reason(
                .waiting, "there is no primary: a failover is in progress",
                hint: "wait for `\(successor)` to take over; if it does not, run `\(view.logsCommand(of: successor))`")
        }
        let names: [String] = [state.lastPrimary, state.standby].compactMap { $0 }.map { "`\(view.memberName($0))`" }
        let hasFailed: Bool = [state.lastPrimary, state.standby].compactMap(member).contains {
            $0.replica.nodeState == .active && $0.replica.task != nil && $0.report?.hasData != false
        }
        var hint: Hint =
            hasFailed
            ? "see `\(view.logsCommand(of: view.name))`; if it fails since a deploy, deploy the previous image and settings"
            : "bring that replica back"
        if !hasFailed, members.count == 1 {
            hint.append("; if its node is permanently lost, remove the node and run ")
            hint.append("`\(FixAction(.databaseRestore, view.key))`")
        } else if !hasFailed || members.contains(where: { canTakeOver($0.number) }) {
            hint.append("; if its data is gone, accept the loss of commits with ")
            hint.append("`hivemind database switchover \(view.name) --to REPLICA --force\(view.key.namespaceFlag)`")
        }
        return Reason(
            .waiting,
            "there is no primary: only \(names.joined(separator: " or ")) is known to have every acknowledged commit",
            advice: hint)
    }

    private func canTakeOver(_ number: Int?) -> Bool {
        guard let member = member(number), let report = member.report, !member.isSilent, !member.replica.isStopping
        else { return false }
        return report.responsive && report.fault == nil && report.diskFull != true
            && ["starting", "streaming", "not streaming"].contains(report.state)
    }

    private func problem(of member: Member, _ view: DatabaseView) -> Reason? {
        let name: String = view.memberName(member.number)
        guard let node = member.replica.node else { return Reason(.noNode, "replica `\(name)` has no node yet") }
        let subject: String = "replica `\(name)` on node `\(node)`",
            logs: String = "check its logs: \(view.logsCommand(of: name))"
        if member.report?.diskFull == true {
            return Reason(
                .noSpace, "\(subject) has a full disk",
                hint: "free disk space on that node; the replica then catches up")
        }
        if let fault = member.report?.fault {
            return Reason(.startFailed, "\(subject) has failed: \(fault)", hint: logs)
        }
        if member.isServing { return nil }
        switch member.replica.nodeState {
        case .removed:
            return Reason(
                .nodeLost, "\(subject) was lost with its node",
                advice: "add a node with `\(FixAction.anotherNode)`; the replica is then copied to it")
        case .down:
            let remove: FixAction = FixAction(.nodeRemove, [node])
            let past: String = member.number == state.deposed ? "; it was the primary until its lease expired" : ""
            return Reason(
                .nodeDown, "\(subject) is unreachable: the node is down or isolated by a network partition\(past)",
                advice: "it rejoins when the node returns; if the node is permanently lost: \(remove)")
        case .drained where member.replica.task == nil, .cordoned where member.replica.task == nil:
            return Reason(
                .nodeDrained, "\(subject) is stopped: the node accepts no tasks",
                advice: "\(FixAction(.nodeUncordon, [node]))"
            )
        default:
            let word: String? =
                member.isSilent || member.report?.responsive == false ? "not responding" : member.report?.state
            return Reason(
                .waiting, "\(subject) is \(member.replica.isStopping ? "stopping" : word ?? "starting")", hint: logs)
        }
    }
}
