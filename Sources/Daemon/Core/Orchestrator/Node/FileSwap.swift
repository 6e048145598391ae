// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Whether one container has the files that its task is to have, and when it is given them.
///
/// Pure. Nothing of it has to survive: what the log does not know as done is done again, so that a signal may come twice and never
/// not at all.
struct FileSwap: Hashable, Sendable {
    /// `TaskReload.index` of the files it is known to have.
    private(set) var has: UInt64?
    /// Why it does not get them.
    private(set) var trouble: Reason?
    private var isUnderWay = false
    private var notBefore: Timestamp?

    static let retryMilliseconds: Int64 = 2_000

    init(has: UInt64? = nil) { self.has = has }

    /// The index of what is still to be done.
    func lacks(_ wanted: TaskReload?) -> UInt64? {
        guard let wanted, wanted.doneAt == nil, wanted.index != has, !isUnderWay else { return nil }
        return wanted.index
    }

    /// Nil while nothing is to be done.
    func wakeAt(_ wanted: TaskReload?) -> Timestamp? { lacks(wanted) == nil ? nil : notBefore }

    /// The same, if it is time; it is under way then.
    mutating func next(_ wanted: TaskReload?, now: Timestamp) -> UInt64? {
        guard let index = lacks(wanted), now >= notBefore ?? now else { return nil }
        isUnderWay = true
        return index
    }

    /// A program that has just begun may have read its files, and not listen for the signal yet.
    mutating func started(now: Timestamp) { notBefore = now + Rollout.monitorMilliseconds }

    mutating func succeeded(_ index: UInt64) { self = FileSwap(has: index) }

    mutating func failed(_ reason: Reason, now: Timestamp) {
        isUnderWay = false
        notBefore = now + Self.retryMilliseconds
        trouble = Reason(
            reason.code, "cannot update its config and secret files yet: \(reason.message)", advice: reason.advice)
    }

    mutating func clockWasSetBack(by milliseconds: Int64) { notBefore = notBefore.map { $0 + -milliseconds } }
}

extension NodeReconciler.Local {
    /// What the log is to hear as done: only together with how the container has been since.
    var reloaded: UInt64? {
        guard let reload = row.reload, reload.doneAt == nil, fileSwap.has == reload.index, row.goal == .run,
            case .up = phase, health?.isInDoubt != true
        else { return nil }
        return reload.index
    }

    /// What its container, or the next one, is made from.
    var request: StartRequest {
        var request: StartRequest = StartRequest(
            task: row.id, attempt: attempt, app: row.app, service: row.ownSpec.mainContainer,
            address: networkOwner?.address ?? row.address, networkOf: networkOwner?.task, discard: leftovers,
            origin: row.files?.origin ?? row.id, isFresh: row.spec.isPod || row.id.memberIndex != nil)
        if row.spec.options?.ipcOf ?? row.spec.options?.processesOf != nil { request.hostContainer = host?.container }
        // As in Docker, the host name comes with the network.
        request.service.hostname = request.service.hostname ?? networkOwner?.hostname
        return request
    }

    /// Its host, unless it shares only the IPC or PID namespace with that.
    var networkOwner: NodeReconciler.NetworkHost? {
        row.spec.options?.hostService == row.spec.options?.networkOf ? host : nil
    }

    /// Nobody knows whether a program that has never answered hears signals: it begins anew.
    var reasonToBeginAnew: Reason? {
        guard !isResting, fileSwap.lacks(row.reload) != nil, health?.state == .starting, row.spec.restart != .no
        else { return nil }
        return Reason(.replaced, "restarting with the updated files, because it was not ready yet")
    }
}
