// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// Lost databases and restores. A lost database has no primary, so nothing is backed up and no backup expires.
extension DatabaseState {
    package enum Loss: String, Hashable, Codable, Sendable {
        /// No replica has data. This ends when one has data again.
        case detected
        /// The state came from a backup of a cluster. Replicas start no server, whatever their volumes hold.
        case imported
    }

    /// The state of this database after a restore of its cluster.
    /// - Parameter copyID: makes it another database, without backups.
    package func imported(asCopy copyID: String? = nil) -> DatabaseState {
        var state: DatabaseState = self
        state.forgetReplicas()
        // The old cluster may have created the data after it backed up its state.
        (state.lost, state.systemId) = (.imported, systemId ?? "0")
        (state.job, state.order, state.orderGrant, state.discarded, state.removalGrant) = (nil, nil, nil, nil, nil)
        (state.clusterBackup, state.verification) = (nil, nil)
        guard let copyID else { return state }
        (state.id, state.backup, state.backupGrant) = (copyID, nil, nil)
        (state.backups, state.backupNotes, state.backupDueAt) = ([], nil, nil)
        return state
    }

    package mutating func request(_ request: DatabaseRestoreRequest, _ view: DatabaseView, now: Timestamp)
        throws(Problem)
    {
        var next: Order = Order(source: request.source, microseconds: try request.microseconds())
        for case let word? in [request.source, request.dataId] { try Validation.secretName(word) }
        next.dataId = request.dataId
        next.repository = try Problem.at("repository", request.repository?.validated())
        if next.repository == nil { next.repository = try repository(ofCluster: request.fromCluster == true, view) }
        try restore(next, view, now: now)
    }

    /// The database's own bucket, or else the cluster's target.
    package func repository(ofCluster: Bool, _ view: DatabaseView) throws(Problem) -> DatabaseRepository {
        if let found = (ofCluster ? nil : backup?.repository) ?? clusterBackup?.rule.repository { return found }
        throw Problem(
            .conflict, "database `\(view.name)` has no backups\(ofCluster ? " in the cluster's target" : "")",
            hint: "specify a bucket: --from s3://BUCKET/PREFIX --credentials SECRET")
    }

    /// - Parameter repository: nil if the volume of replica 1 holds a copy of the primary's volume.
    package mutating func restore(
        from repository: DatabaseRepository?, microseconds: Int64?, _ view: DatabaseView, now: Timestamp
    ) throws(Problem) {
        var next: Order = Order(repository: repository, microseconds: microseconds)
        next.fromVolume = repository == nil ? true : nil
        try restore(next, view, now: now)
    }

    private mutating func restore(_ given: Order, _ view: DatabaseView, now: Timestamp) throws(Problem) {
        var next: Order = given
        var running: [DatabaseView.Member] = view.members.filter {
            $0.isRunning && (next.fromVolume != true || $0.replica == 1)
        }
        guard !running.isEmpty else { throw Self.noReplica(view) }
        if next.dataId != nil || next.repository?.bucket.isOfCluster != false {
            running.removeAll { $0.hasData == nil }
        }
        guard let member = running.first(where: { $0.role == .primary }) ?? running.first else {
            throw Self.oldTools(view)
        }
        next.replica = member.replica
        // The ID becomes the epoch, which names the stanza. An old state does not know the epochs that came after it.
        try start(.restore, next, view, id: Int(now.milliseconds / 1_000))
        // The restore needs the disk space.
        if verification?.running == true { verification = nil }
    }

    /// Gives up the lost data. The new ID keeps its backups from expiring.
    package mutating func startEmpty(id newID: String, _ view: DatabaseView) throws(Problem) {
        guard lost != nil else {
            let remove: FixAction = FixAction(.nodeRemove, ["NODE"], needsInput: true)
            throw Problem(
                .conflict, "database `\(view.name)` is not lost, so it keeps its data",
                advice: "if the nodes of its replicas are permanently lost, remove them first: \(remove)")
        }
        try start(.restore, Order(), view)
        finishJob(error: nil)
        forgetReplicas()
        lastPrimary = view.members.first { $0.isRunning }?.replica ?? 1
        (id, epoch, systemId, lost) = (newID, job?.id ?? epoch + 1, nil, nil)
        (version, unfitImages, fittingImage) = (nil, nil, nil)
        (backups, backupNotes, backupDueAt, clusterBackup, verification) = ([], nil, nil, nil, nil)
    }

    func requireData(_ view: DatabaseView) throws(Problem) {
        guard lost != nil else { return }
        throw Problem(.conflict, "the data of database `\(view.name)` is lost", advice: recoveryHint(view))
    }

    fileprivate func recoveryHint(_ view: DatabaseView) -> Hint {
        guard order == nil else { return "wait for its restore; `\(view.infoCommand)` shows the progress" }
        let place: FixAction.Options = hasBackups ? [] : [("from", "s3://BUCKET/PREFIX"), ("credentials", "SECRET")]
        let restore: FixAction = FixAction(.databaseRestore, view.key, options: place, needsInput: !hasBackups)
        return "restore it: \(restore); --empty starts it without data"
    }

    private mutating func forgetReplicas() {
        (holder, lastPrimary, standby, followers, deposed, switchoverTo) = (nil, 1, nil, [], nil, nil)
        (timeline, needsStandby) = (0, synchronous)
        forgetUpgrades()
        revision += 1
    }
}

extension RolePlan {
    /// A replica that is silent may still have the data, so it changes nothing.
    var loss: DatabaseState.Loss? {
        guard state.lost != .imported else { return .imported }
        guard state.systemId != nil, !members.contains(where: { $0.report?.hasData == true }) else { return nil }
        let placed: [Member] = members.filter { $0.replica.node != nil && $0.replica.nodeState != .removed }
        return !members.isEmpty && placed.allSatisfy { $0.report?.hasData == false } ? .detected : state.lost
    }

    /// Whether each target has a backup of the current data or a fault. Until then, a verification would fail too early.
    package var isReadyForVerification: Bool {
        guard let reports = primary?.report?.targets, reports.count == state.targets.count else { return false }
        return reports.allSatisfy { $0.restorableUntil != nil || $0.fault != nil }
    }

    /// Adds the loss, the progress of jobs and the state of each backup target to a view that `describe` has filled.
    package func describeData(in view: inout DatabaseView) {
        for index in view.members.indices {
            view.members[index].hasData = member(view.members[index].replica)?.report?.hasData
        }
        view.job?.progress = member(state.order?.replica)?.report?.restoreProgress
        if let test = state.verification, test.running {
            view.verification?.progress = member(test.replica)?.report?.verifyProgress
        }
        view.targets = state.targets.map { known in
            var target: DatabaseTarget = known
            guard let report = primary?.report else { return target }
            guard let news = report.targets?.first(where: { $0.url == target.url }) else {
                // Old tools know only the database's own bucket.
                guard report.hasData == nil else { return target }
                target.fault = target.cluster ? "the primary runs the tools of an earlier version" : report.backupFault
                return target
            }
            target.fault = news.fault
            if let end = target.restorableUntil { target.restorableUntil = max(end, news.restorableUntil ?? end) }
            return target
        }
        guard state.lost != nil, view.status != .stopped else { return }
        view.status = .unavailable
        let loss: Reason =
            state.order == nil
            ? Reason(.volumeFailed, "its data is lost: no replica has it", advice: state.recoveryHint(view))
            : Reason(.waiting, "its data is lost, and a restore is in progress")
        view.problems = [loss] + view.problems.filter { [.noNode, .noSpace, .startFailed].contains($0.code) }
    }
}
