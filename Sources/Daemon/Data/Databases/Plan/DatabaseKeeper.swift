// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model

/// Times the lease of one database and applies the actions of its replicas. It lives in the memory of the Raft leader.
///
/// Renewals do not enter the log. A keeper first writes its name into the state, and counts a whole lease from the moment
/// that it reads the name back, so it outwaits every renewal of an earlier keeper. All times are monotonic milliseconds.
///
/// The caller runs one step at a time, reads the state after a heartbeat has arrived, and commits the changed state with
/// compare-and-set before it replies.
package struct DatabaseKeeper: Sendable {
    /// `replica/link.py` stops the primary earlier than this.
    package static let shortLeaseMilliseconds: Int64 = 6_000
    /// For a primary with old tools, and for one that a standby still hears.
    package static let leaseMilliseconds: Int64 = 9_000
    static let silenceMilliseconds: Int64 = 4_000
    private static let patienceMilliseconds: Int64 = 60_000
    /// The writes that one replica may cause in a window. A window is too short to make the replica silent.
    static let writesMax: Int = 20
    static let writeWindowMilliseconds: Int64 = 3_000

    private struct Contact: Sendable {
        var report: ReplicaHeartbeat.Report?
        var heardAt: Int64
        var servedAt: Int64
    }

    private var name: String
    private var renewedAt: Int64?
    private var contacts: [TaskID: Contact] = [:]
    /// By replica.
    private var writes: [Int: (since: Int64, count: Int)] = [:]
    private var switchoverAt: Int64?
    private var unattendedAt: Int64?
    private var abandonedAt: Int64?
    private var now: Int64 = 0

    /// - Parameter name: never used before.
    package init(name: String) { self.name = name }

    /// Call this when a write has failed. It may still commit, so the keeper must claim the state again.
    package mutating func rename(_ name: String) { self.name = name }

    /// - Returns: whether the action took effect, and whether the sender's lease was renewed.
    package mutating func step(
        _ state: inout DatabaseState, _ replicas: [Replica], hearing heard: (replica: Int, beat: ReplicaHeartbeat)?,
        now time: Int64
    ) -> (accepted: Bool, renewed: Bool) {
        // After a stall of this process, silence says nothing about the replicas.
        if time - now > Self.silenceMilliseconds { (contacts, renewedAt) = ([:], nil) }
        now = time
        let tasks: [TaskID] = replicas.compactMap(\.task)
        contacts = contacts.filter { tasks.contains($0.key) }
        for task in tasks where contacts[task] == nil { contacts[task] = Contact(heardAt: now, servedAt: now) }
        var result: (accepted: Bool, renewed: Bool) = (false, false)
        if let (number, beat) = heard, let task = replicas.first(where: { $0.number == number })?.task {
            contacts[task]?.report = beat.report
            contacts[task]?.heardAt = now
            if beat.report.epoch == state.epoch {
                if beat.report.isServing { contacts[task]?.servedAt = now }
                if beat.report.isServing, state.deposed == number { state.deposed = nil }
                if state.holder == number, beat.report.state == "primary" {
                    state.timeline = beat.report.timeline ?? state.timeline
                    state.servedImage = replicas.first { $0.number == number }?.image
                    state.version = beat.report.version ?? state.version
                }
                if let action = beat.action, action.kind != .acquire || plan(state, replicas).allowsLease {
                    result.accepted = state.apply(action, from: number, beat.report)
                }
                if state.epoch != beat.report.epoch {
                    state.noteRestore(with: replicas.first { $0.number == number }?.image)
                }
                // The holder from before an undo or a restore may come back in time, but with the data of a standby.
                let hasAllCommits: Bool = number == state.lastPrimary || number == state.standby
                result.renewed = state.holder == number && beat.report.responsive && hasAllCommits
                if result.renewed {
                    state.shortLease = beat.report.shortLease
                    state.finishUpgrade()
                }
            }
        }
        if state.keeper != name {
            (state.keeper, renewedAt) = (name, nil)
        } else if result.renewed || renewedAt == nil || state.holder == nil {
            renewedAt = now
        } else if let renewedAt, now - renewedAt > lease(of: state) {
            (state.deposed, state.holder, state.switchoverTo) = (state.holder, nil, nil)
            state.revision += 1
            // Earlier writes must not delay the failover.
            writes = [:]
        }
        endStuckWork(&state, replicas)
        let plan: RolePlan = plan(state, replicas)
        state.lost = plan.loss
        (state.needsStandby, state.switchoverTo) = (plan.needsStandby, state.switchoverTo ?? plan.successor)
        if !state.synchronous { state.followers = plan.followers }
        return result
    }

    /// A primary whose daemon restarts keeps its traffic for longer. Safety does not depend on that: the standbys' promise
    /// already stops them from taking over.
    private func lease(of state: DatabaseState) -> Int64 {
        let isBacked = contacts.values.contains { $0.report?.backsPrimary == true }
        return state.shortLease == true && !isBacked ? Self.shortLeaseMilliseconds : Self.leaseMilliseconds
    }

    /// Counts the write that the last step needs, if a heartbeat has caused that step.
    /// - Returns: false if the replica has caused too many. The caller then keeps the earlier state and keeper.
    package mutating func admitWrite(of replica: Int) -> Bool {
        var window: (since: Int64, count: Int) = writes[replica] ?? (since: now, count: 0)
        if now - window.since >= Self.writeWindowMilliseconds { window = (since: now, count: 0) }
        guard window.count < Self.writesMax else { return false }
        writes[replica] = (since: window.since, count: window.count + 1)
        return true
    }

    package func plan(_ state: DatabaseState, _ replicas: [Replica]) -> RolePlan {
        let members: [RolePlan.Member] = replicas.map { replica in
            let contact: Contact? = replica.task.flatMap { contacts[$0] }
            let isSilent: Bool = contact.map { now - $0.heardAt > Self.silenceMilliseconds } ?? true
            var report: ReplicaHeartbeat.Report? = isSilent ? nil : contact?.report
            if let old = report, old.epoch != state.epoch {
                report = ReplicaHeartbeat.Report(epoch: old.epoch, state: "starting", responsive: true)
                report?.tools = old.tools
            }
            // A replica that was frozen does not know yet that it has lost the lease.
            if report?.state == "primary", replica.number != state.holder { report?.state = "starting" }
            var held: Replica = replica
            if state.holdsUpdate(of: replica) { held.isOutdated = false }
            return RolePlan.Member(
                replica: held, report: report, isSilent: isSilent, idleMilliseconds: now - (contact?.servedAt ?? now)
            )
        }
        return RolePlan(state: state, members: members)
    }

    private mutating func endStuckWork(_ state: inout DatabaseState, _ replicas: [Replica]) {
        let plan: RolePlan = plan(state, replicas)
        switchoverAt = state.switchoverTo == nil ? nil : switchoverAt ?? now
        if let since = switchoverAt,
            now - since > Self.patienceMilliseconds || plan.member(state.switchoverTo)?.isSilent ?? true
        {
            (state.switchoverTo, switchoverAt) = (nil, nil)
        }
        let isAttended: Bool = state.order.map { plan.member($0.replica ?? state.holder)?.isSilent == false } ?? true
        unattendedAt = isAttended ? nil : unattendedAt ?? now
        if let since = unattendedAt, now - since > Self.patienceMilliseconds {
            state.finishJob(error: "its replica stopped responding")
        }
        let isCopying: Bool = [.checking, .copying].contains(state.upgrade?.progress.phase)
        abandonedAt = isCopying && plan.member(state.upgrade?.replica)?.isSilent != false ? abandonedAt ?? now : nil
        if let since = abandonedAt, now - since > Self.patienceMilliseconds {
            state.failUpgrade("the primary stopped responding")
        }
    }
}

extension ReplicaHeartbeat.Report {
    var isServing: Bool { responsive && (state == "primary" || state == "streaming") }
}

extension DatabaseState {
    fileprivate mutating func apply(
        _ action: ReplicaHeartbeat.Action, from replica: Int, _ report: ReplicaHeartbeat.Report
    ) -> Bool {
        switch action.kind {
        case .initialize:
            guard systemId == nil, replica == lastPrimary else { return false }
            systemId = action.systemId
        case .acquire:
            guard holder == nil else { return holder == replica }
            // Patroni checks this too, but not atomically, and not for a primary that wakes up from a pause.
            let isCurrent: Bool =
                synchronous ? replica == standby : followers.contains(replica) || replica == switchoverTo
            guard action.revision == revision, report.responsive, replica == lastPrimary || isCurrent else {
                return false
            }
            (holder, switchoverTo) = (replica, nil)
            if !synchronous { (lastPrimary, followers) = (replica, []) }
            revision += 1
        case .release:
            guard holder == replica, action.revision == revision else { return false }
            (holder, deposed) = (nil, nil)
            revision += 1
        case .sync:
            guard holder == replica, action.revision == revision, replica == lastPrimary || replica == standby else {
                return false
            }
            (lastPrimary, standby) = (replica, action.standby)
            revision += 1
        case .settle:
            if holder == replica { revision += 1 }
        case .verified:
            guard holder == replica, action.job == job?.id, let rule = order?.rule else { return false }
            if rule.repository.url != backup?.repository.url { (backups, backupNotes) = ([], nil) }
            (backup, backupGrant) = (rule, orderGrant)
        case .catalog, .clusterBackupEnded, .verificationEnded: return applyBackupResult(action, from: replica)
        case .checked, .copied: return advanceUpgrade(action, from: replica)
        case .finish:
            guard let job, action.job == job.id, let order, order.replica ?? holder == replica else { return false }
            finishJob(error: action.error.map { String($0.prefix(1_000)) })
            guard job.kind == .restore, action.error == nil else { break }
            self.job?.result = action.results?.first
            (lost, verification) = (nil, nil)
            // The lease stays until its holder has stopped the old data and released it.
            (epoch, systemId, timeline, followers) = (job.id, action.systemId, 0, [])
            (lastPrimary, standby, switchoverTo) = (replica, nil, nil)
            revision += 1
        }
        return true
    }
}
