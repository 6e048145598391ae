// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import FeatureAPI
package import Model
internal import Orchestrator
package import Store

extension StandbyGroup {
    /// - Parameter clocks: the present readings of the nodes with copies. Without one, `now` has to do.
    package func views(_ view: StateView, clocks: [NodeID: ClockReading], now: Timestamp) throws -> [StandbyView] {
        func name(_ id: NodeID?) throws -> String? { try id.flatMap(view.node)?.name }
        let loss: LostVolume? = try loss(view)
        // A volume that has just joined the group has no record yet.
        return try members.filter { !$0.record.group.isEmpty }.map { (member: StoredStandby) -> StandbyView in
            let record: StandbyRecord = member.record
            var status: StandbyStatus = StandbyStatus(
                state: .pending, everySeconds: record.rule.everySeconds, failover: record.rule.failover.rawValue)
            status.node = try name(record.copy?.node ?? record.target)
            if let copy = record.copy {
                let age: Int64 =
                    (clocks[copy.node]?.milliseconds(since: copy.taken) ?? max(0, now - copy.taken.wall)) / 1000
                (status.ageSeconds, status.copiedAt) = (age, copy.taken.wall)
                status.state = age > 2 * record.rule.everySeconds + 15 ? .stale : .current
            }
            if record.claim != nil || record.isArriving { status.state = .failingOver }
            let obstacle: Reason? = record.isArriving ? nil : try copyObstacle(record, view)
            let failure: Reason? = obstacle ?? record.failure
            status.reason =
                try loss == nil ? failure ?? warning(member, status, view) : nextStep(member, view, now: now)
            if status.reason == nil, record.copy == nil, now - (record.pendingSince ?? now) > 900_000 {
                status.reason = Reason(.waiting, "the first copy has not finished after 15 minutes")
            }
            if let age = status.ageSeconds, let node = status.node {
                status.reason?.message +=
                    "; the copy on node `\(node)` is \(DurationText.text(milliseconds: age * 1000)) old"
            }
            var result: StandbyView = StandbyView(
                volume: member.volume, rule: record.ownRule ?? record.rule, status: status)
            result.inherited = record.ownRule == nil
            result.group = members.map(\.volume.name)
            result.source = try loss?.nodeName ?? name(home)
            result.target = try name(record.target)
            result.syncing = loss == nil && record.requested != record.served && obstacle == nil
            result.failure = loss == nil ? failure : status.reason
            result.lastSync = record.copy?.cost
            result.lastFailover = record.lastFailover
            return result
        }
    }

    private func copyObstacle(_ record: StandbyRecord, _ view: StateView) throws -> Reason? {
        guard record.source != nil else {
            return Reason(.waiting, "the volume is not on a node yet", hint: "start an app that mounts it")
        }
        guard let target = try record.target.flatMap(view.node) else {
            return Reason(
                .waiting, "no other node is available for the standby copy",
                hint: "add or uncordon a node; `hivemind node ls` lists the nodes")
        }
        return Self.outage(of: target)
    }

    private func warning(_ member: StoredStandby, _ status: StandbyStatus, _ view: StateView) throws -> Reason? {
        if status.state == .stale {
            let late: Reason = Reason(
                .waiting, "the next copy has not finished in time",
                hint: "check the network and the disks of both nodes, or choose a longer interval")
            return try addingDiskAlert(of: member.record.target, to: late, view)
        }
        if member.record.rule.failover == .auto, let bindMount { return bindMount }
        guard let node = try member.record.target.flatMap(view.node),
            node.availability != .active || !users.allSatisfy({ Scheduler.suits($0.spec, node) })
        else { return nil }
        let cause: String =
            node.availability == .active ? "does not meet its placement rules" : "is \(node.availability.rawValue)"
        return Reason(
            .waiting, "the app could not start on standby node `\(node.name)`, which \(cause)",
            advice: "\(FixAction(.volumeStandby, member.volume, options: [("node", "NODE")], needsInput: true))")
    }

    /// For a lost volume.
    private func nextStep(_ member: StoredStandby, _ view: StateView, now: Timestamp) throws -> Reason? {
        if let reason = try missingCopy(view) { return reason }
        if let failure = member.record.failure, failure.code == .startFailed { return failure }
        if member.record.claim == nil, member.record.rule.failover == .manual, try loss(view)?.fault == nil {
            return Reason(
                .volumeElsewhere, "the volume's node is lost, and failover is manual",
                advice: "start the app from the copy: \(FixAction(.volumeFailover, member.volume))")
        }
        if member.record.claim == nil, let reason = try automaticObstacle(view, now: now) { return reason }
        let wait: Reason = Reason(.waiting, "failing over as soon as the lease of the lost node has expired")
        return try addingDiskAlert(of: member.record.copy?.node, to: wait, view)
    }

    /// A node without any free space cannot record its own failure.
    private func addingDiskAlert(of node: NodeID?, to reason: Reason, _ view: StateView) throws -> Reason {
        let name: String? = try node.flatMap(view.node)?.name
        let row: AlertRow? = try view.alerts().first {
            $0.endedAt == nil && $0.alert.rule == AlertRule.diskFilling.rawValue && $0.alert.name == name
        }
        guard let row else { return reason }
        return Reason(reason.code, "\(reason.message); \(row.alert.message)", advice: row.alert.advice)
    }
}

extension StandbyView {
    /// A single failed copy raises no alert while the last good one is recent.
    package var alert: Alert? {
        guard source != nil, let reason = status.reason else { return nil }
        let needsUser: Bool = reason.code == .mountSourceMissing || reason.code == .volumeElsewhere
        if status.state == .current, failure != nil, !needsUser { return nil }
        if status.state == .failingOver, reason.code != .startFailed { return nil }
        return Alert(
            rule: AlertRule.standbyStale.rawValue, kind: "volume", namespace: namespace, name: volume,
            message: "standby of volume `\(volume)`: \(reason.message)", advice: reason.advice)
    }
}
