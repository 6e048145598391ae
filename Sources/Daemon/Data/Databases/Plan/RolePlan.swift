// SPDX-License-Identifier: Apache-2.0
internal import Model
package import Store

/// The operator's decisions at one moment: who gets traffic, who hands over, and who may stop. Patroni decides failovers.
package struct RolePlan: Sendable {
    struct Member: Sendable {
        var replica: Replica
        var report: ReplicaHeartbeat.Report?
        var isSilent: Bool
        /// Since it last served.
        var idleMilliseconds: Int64

        var number: Int { replica.number }
        var isServing: Bool { report?.isServing == true && !replica.isStopping }
        var isUnheard: Bool { report == nil && !isSilent }
        /// It has been out of service for longer than a switchover takes.
        var isBroken: Bool { idleMilliseconds > 10_000 }
    }

    private static let readerLagBytesMax: Int64 = 256 << 20

    let state: DatabaseState
    let members: [Member]

    func member(_ number: Int?) -> Member? { members.first { $0.number == number } }

    var primary: Member? { member(state.holder).flatMap { $0.isServing && $0.report?.state == "primary" ? $0 : nil } }

    func lag(of member: Member) -> Int64? {
        guard let ahead = primary?.report?.position, let own = member.report?.position, own >= 0, ahead >= 0 else {
            return nil
        }
        return max(0, ahead - own)
    }

    private func isCurrent(_ member: Member) -> Bool {
        member.isServing && member.report?.state == "streaming" && lag(of: member) ?? 0 < Self.readerLagBytesMax
    }

    /// A replica stays a follower through the seconds in which the loss of the primary is not known yet.
    var followers: [Int] {
        guard primary != nil else { return state.followers }
        return members.filter {
            isCurrent($0) || state.followers.contains($0.number) && !$0.isServing && !$0.isSilent && !$0.isBroken
        }.map(\.number)
    }

    // MARK: - Synchronous replication

    /// The replicas on other nodes than the primary's. If all share one node, they are all partners.
    private var partners: [Member] {
        let center: Int = state.holder ?? state.lastPrimary
        let others: [Member] = members.filter { $0.number != center }
        let apart: [Member] = others.filter {
            $0.replica.node == nil || $0.replica.node != member(center)?.replica.node
        }
        return apart.contains { !$0.replica.isSurplus } ? apart : others
    }

    /// With fewer than three nodes, waiting for a standby would make the loss of any node an outage.
    /// If the nodes of all partners were removed, no standby can return.
    private var mayRunAlone: Bool {
        !state.synchronous || partners.allSatisfy { $0.replica.nodeState == .removed }
            || Set(partners.filter { !$0.replica.isSurplus }.map { $0.replica.node ?? "#\($0.number)" }).count < 2
    }

    var needsStandby: Bool {
        guard state.standby == nil else { return true }
        guard state.needsStandby, mayRunAlone, state.holder != nil, !members.allSatisfy(\.replica.isSurplus) else {
            return state.needsStandby
        }
        return partners.contains { !$0.isSilent && !$0.isBroken && !isLeaving($0) }
    }

    package var peers: [ReplicaHeartbeat.Peer] {
        let partners: [Member] = partners
        var chosen: [Member] = partners.filter(isFit)
        if !chosen.contains(where: \.isServing) { chosen = partners.filter { !mayRunAlone || !isLeaving($0) } }
        if state.holder != nil, let target = member(state.switchoverTo) { chosen = [target] }
        return members.map { member in
            ReplicaHeartbeat.Peer(
                replica: member.number, address: member.replica.address, report: member.report, silent: member.isSilent,
                partner: partners.contains { $0.number == member.number },
                maySync: chosen.contains { $0.number == member.number })
        }
    }

    // MARK: - Handovers

    /// Updates take one replica at a time, and the primary last.
    private var nextUpdate: Int? {
        func rank(_ member: Member) -> (Int, Int) {
            (member.number == state.holder ? 2 : member.number == state.standby ? 1 : 0, -member.number)
        }
        guard
            let next = members.filter({ $0.replica.isOutdated && $0.replica.isExpected }).min(by: {
                rank($0) < rank($1)
            }),
            members.allSatisfy({ $0.number == next.number || !$0.replica.isExpected || $0.isServing })
        else { return nil }
        return next.number
    }

    private func isLeaving(_ member: Member) -> Bool {
        member.replica.isSurplus || member.replica.nodeState == .drained || member.number == nextUpdate
    }

    private func isFit(_ member: Member) -> Bool {
        !isLeaving(member) && !member.replica.isMoving && member.report?.diskFull != true
    }

    /// The replica that should take over from a primary that cannot stay.
    var successor: Int? {
        guard let primary, !isFit(primary) else { return nil }
        let ready: [Member] = members.filter { $0.number != primary.number && $0.isServing && isFit($0) }
        return (ready.first { $0.number == state.standby } ?? ready.first)?.number
    }

    /// Whether enough replicas stay for those on drained nodes to stop.
    package static func allowsDrain(_ replicas: [Replica], isSynchronous: Bool) -> Bool {
        let all: Int = Set(replicas.filter { !$0.isSurplus }.compactMap(\.node)).count
        return Set(replicas.filter(\.isExpected).compactMap(\.node)).count >= (isSynchronous && all > 2 ? 2 : 1)
    }

    private func isReleased(_ member: Member) -> Bool {
        if members.allSatisfy(\.replica.isSurplus) { return true }
        // The previous image cannot run the data of an upgrade, so there is nothing to hand over.
        if member.replica.isOutdated, state.isUnfit(member.replica.image) { return true }
        // A lone replica that has rejected a new image goes back without waiting for a failover.
        let isGoingBack: Bool =
            member.replica.image != state.servedImage && member.replica.wantedImage == state.servedImage
        if member.replica.isOutdated, isGoingBack, members.count == 1 { return true }
        // A new release may be the repair, but it must not interrupt a failover.
        let isFailingOver: Bool = primary == nil && state.timeline > 0 && member.idleMilliseconds < 60_000
        if member.replica.isOutdated, member.isBroken, !isFailingOver { return true }
        guard isLeaving(member), let primary, state.switchoverTo == nil else { return false }
        if member.number == nextUpdate {
            // No replica can take over this one's duty, so writes pause during its restart.
            let deputies: [Member] = member.number == primary.number ? members : partners
            let hasDeputy: Bool = deputies.contains { $0.number != member.number && $0.replica.isExpected }
            if !hasDeputy, member.number == primary.number || !mayRunAlone { return true }
        }
        guard member.number != primary.number, member.number != state.standby else { return false }
        return !state.needsStandby || self.member(state.standby).map { $0.isServing && !isLeaving($0) } ?? false
    }

    package func roles(after previous: ServiceRoles) -> ServiceRoles {
        var roles: ServiceRoles = ServiceRoles()
        // A primary that shuts down keeps its connections until it has released the lease.
        if let holder = member(state.holder),
            primary != nil || state.timeline > 0 && holder.replica.task == previous.primary
        {
            roles.primary = holder.replica.task
        }
        for member in members {
            guard let task = member.replica.task else { continue }
            if isReleased(member) { roles.released.append(task) }
            // Standbys keep serving reads while there is no primary to stream from.
            let isWaiting: Bool = member.report?.state == "not streaming" && (primary == nil || !member.isBroken)
            let stays: Bool = previous.readers.contains(task) && (member.isUnheard || isWaiting)

            if member.number != state.holder, stays || isCurrent(member) { roles.readers.append(task) }
        }
        return roles
    }
}
