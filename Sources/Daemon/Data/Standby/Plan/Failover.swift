// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
package import Model
internal import Orchestrator
package import Store

// A failover has two writes: the claim, which ends the source's leases, and the takeover by the node with the copy.
extension StandbyGroup {
    /// The claim of `hivemind volume failover`.
    package mutating func claim(_ view: StateView) throws {
        let key: ObjectKey = members[0].volume
        guard try loss(view) != nil else {
            let node: String? = try records[0].target.flatMap(view.node)?.name
            let move = FixAction(.volumeMove, key, options: [("to", node ?? "NODE")], needsInput: node == nil)
            throw Problem(
                .conflict, "the node of volume `\(key)` is not down, and a failover would lose its latest writes",
                advice: "move the volume without loss: \(move)")
        }
        if let reason = try missingCopy(view) { throw Problem(.conflict, reason.message, advice: reason.advice) }
        let number: UInt64 = try records[0].claim ?? view.meta().appliedIndex
        edit { ($0.claim, $0.failure) = (number, nil) }
    }

    /// Nil unless `node` has all copies and the source's leases have expired.
    package func takeover(
        by node: NodeID, _ book: LeaseBook, _ view: StateView, now: ClockReading
    ) throws -> ChangeRecords? {
        let isDue: Bool = records.allSatisfy {
            $0.copy?.node == node && $0.source == home && book.allowsTakeover(of: $0, now: now.uptimeMilliseconds)
        }
        guard isDue, let home, let loss = try loss(view) else { return nil }
        var next: StandbyGroup = self
        next.edit { record in
            record.lastFailover = record.copy.map {
                StandbyFailover(at: now.wall, from: loss.nodeName, copiedAt: $0.taken.wall)
            }
            record.moveSource(to: node)
            record.isArriving = true
        }
        var change: ChangeRecords? = try StoredStandby.change(next.members)
        change?.takeover = VolumeTakeover(volumes: members.map(\.volume), from: home, to: node)
        change?.takeover?.copiedAt = records.compactMap(\.copy?.taken.wall).min()
        return change
    }

    /// Why no failover is possible.
    func missingCopy(_ view: StateView) throws -> Reason? {
        let holder: NodeRow? = try records.compactMap(\.copy?.node).first.flatMap(view.node)
        if let member = members.first(where: { holder == nil || $0.record.copy?.node != holder?.id }) {
            // If only one directory is lost, the other volumes of the group have newer data than their backups.
            let lost: LostVolume? = try loss(view)
            let damaged: ObjectKey? = lost?.fault == nil ? nil : lost?.volume.key
            let node: FixAction.Options = holder.map { [("node", $0.name)] } ?? []
            let restore = FixAction(.volumeRestore, damaged ?? member.volume, options: [("from", "latest")] + node)
            return Reason(
                .volumeElsewhere, "volume `\(member.volume)` has no complete standby copy",
                advice: "start its node, or restore a backup: \(restore) (--empty starts without its data)")
        }
        return holder.flatMap(Self.outage)
    }

    static func outage(of node: NodeRow) -> Reason? {
        guard node.liveness == .down else { return nil }
        return Reason(.nodeDown, "standby node `\(node.name)` is down", hint: "hivemind why node \(node.name)")
    }

    /// Why the failover of a lost volume is left to the user: it would be unsafe, or lose writes without starting the app.
    func automaticObstacle(_ view: StateView, now: Timestamp) throws -> Reason? {
        let command: FixAction = FixAction(.volumeFailover, members[0].volume)
        if let loss = try loss(view), let fault = loss.fault {
            // A disk that is mounted again has all writes.
            return Reason(
                .volumeElsewhere, VolumeRecovery.fact(fault, of: loss.volume.key, on: loss.nodeName),
                advice: "bring its directory back, or start the app from the copy: \(command)")
        }
        guard records.allSatisfy(\.isArmed) else {
            return Reason(
                .waiting, "the node went down before automatic failover was in force, so the app may still run there",
                advice: "check that the node is off, then run: \(command)")
        }
        if let bindMount { return bindMount }
        guard let node = try records[0].copy.flatMap({ try view.node($0.node) }),
            let refusal = refusal(on: node.id, Scheduler(try ClusterPicture(view), now: now))
        else { return nil }
        return Reason(
            refusal.code, "the app cannot run on standby node `\(node.name)`: \(refusal.message)",
            advice: "correct that, or fail over anyway: \(command)")
    }

    var bindMount: Reason? {
        for user in users {
            for mount in user.spec.mounts where !mount.readOnly {
                guard case .bind = mount.source else { continue }
                return Reason(
                    .volumeElsewhere, "app `\(user.app.name)` also writes to a bind mount, which cannot fail over",
                    hint: "move that data into a volume, or use --failover manual")
            }
        }
        return nil
    }
}
