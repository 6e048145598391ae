// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// An image as a release pins it.
package struct DatabaseImage: Hashable, Codable, Sendable {
    package var name: String
    package var digest: String?
    package var owner: String?

    package init(of spec: ServiceSpec) { (name, digest, owner) = (spec.image, spec.imageDigest, spec.imageOwner) }
    init(name: String) { self.name = name }
}

/// The stored progress of an upgrade. `replica/upgrade.py` is the other side.
///
/// From `copying` on no replica gets the lease, so the copy has every acknowledged commit. The old data is not changed
/// at any time, and the upgrade can go back without loss until a replica has served the new data.
package struct Upgrade: Hashable, Codable, Sendable {
    package var progress: DatabaseUpgrade
    /// The epoch of the resulting data.
    package var epoch: Int
    /// The replica that has the resulting data, and becomes the primary.
    package var replica: Int
    /// It has a digest once `job` exists.
    package var target: DatabaseImage
    /// The image of the present data.
    package var source: DatabaseImage
    /// The time of the request, and then of the switch to the new epoch.
    package var since: Timestamp
    /// The ID of the job that runs the new image.
    package var job: String?
    /// The job of the previous upgrade, until the operator has removed it.
    package var earlierJob: String?
    package var systemId: String?
    /// When the operator last deployed the image again after a rollback.
    package var redeployedAt: Timestamp?
    /// For an undo: the data that comes back.
    package var undoes: OldData?
}

/// The data directory that replicas keep as `before-upgrade-EPOCH`.
package struct OldData: Hashable, Codable, Sendable {
    /// The epoch that replaced it.
    package var epoch: Int
    package var ownEpoch: Int
    package var image: DatabaseImage
    package var version: Int?
    package var systemId: String?
    package var until: Timestamp
    /// The replicas whose copy has every acknowledged commit.
    package var replicas: [Int]
    /// `DatabaseState.unfitImages` at that time.
    package var unfitImages: [DatabaseImage]?

    package var view: DatabaseOldData { DatabaseOldData(image: image.name, version: version, until: until) }
}

/// The operator's next step in an upgrade.
package enum UpgradeStep: Hashable, Sendable {
    /// The orchestrator's facts about an upgrade.
    package struct Facts: Sendable {
        /// The image of the service; nil if the database is stopped or deleted.
        package var image: DatabaseImage?
        /// Nil if the job does not exist.
        package var job: JobState?
        package var isJobStarted: Bool = false
        package var jobFault: String?
        /// A rollout of the app is running, and is not going back.
        package var isRollingOut: Bool = false
        package var rolloutFault: String?

        package init(image: DatabaseImage?) { self.image = image }
    }

    case startJob
    case removeJob(String)
    case deploy(DatabaseImage)
    case enterEpoch
    case fail(String)
    /// Returns to the old data, because the new data was never served.
    case goBack(String)

    private static let patienceMilliseconds: Int64 = 900_000

    package static func next(_ state: DatabaseState, _ facts: Facts, now: Timestamp) -> UpgradeStep? {
        guard let upgrade = state.upgrade else { return nil }
        if let job = upgrade.earlierJob { return .removeJob(job) }
        let isLate: Bool = now - upgrade.since > patienceMilliseconds
        let hasTarget: Bool = facts.image?.digest == upgrade.target.digest
        switch upgrade.progress.phase {
        case .checking, .copying:
            guard facts.image != nil else { return .fail("the database was stopped") }
            guard upgrade.job != nil else { return isLate ? .fail("its job could not be created") : .startJob }
            guard facts.job?.isEnded != false || isLate && !facts.isJobStarted else { return nil }
            return .fail(
                "the new image did not run to the end: \(facts.jobFault ?? "its job was ended or never started")")
        case .switching:
            guard facts.image != nil else { return .fail("the database was stopped") }
            return hasTarget ? .enterEpoch : .deploy(upgrade.target)
        case .starting where upgrade.progress.kind == .upgrade && facts.image != nil && (!hasTarget || isLate):
            return .goBack(
                "the new image did not start: \(facts.rolloutFault ?? "no replica became the primary in time")")
        case .starting, .finished, .failed:
            if let job = upgrade.job { return .removeJob(job) }
            // A rollout that fails for another reason, such as another service, goes back to the previous image.
            guard let image = facts.image, state.isUnfit(image.digest), !facts.isRollingOut else { return nil }
            // Each deploy restarts the replicas, and may fail in the same way.
            if let last = upgrade.redeployedAt, now - last < patienceMilliseconds { return nil }
            return state.fittingImage.map(UpgradeStep.deploy)
        }
    }
}

extension DatabaseState {
    private static let oldDataMax: Int = 5
    private static let unfitImagesMax: Int = 30

    /// The number of the next job or upgrade. It is above every epoch, because it may become one.
    package var nextID: Int { max(job?.id ?? 0, epoch, upgrade?.epoch ?? 0) + 1 }

    package var isUpgrading: Bool { upgrade?.progress.isRunning == true }

    /// Whether no replica may get the lease.
    var isFrozen: Bool { upgrade?.progress.phase == .copying || upgrade?.progress.phase == .switching }

    /// Notes the image with which a replica has restored the data. The backup may be from before an upgrade.
    mutating func noteRestore(with digest: String?) {
        if isUnfit(digest) { (unfitImages, fittingImage) = (nil, nil) }
        (servedImage, version) = (digest, nil)
    }

    /// A lost database may need any image, because that of its backups may be an earlier one.
    func isUnfit(_ digest: String?) -> Bool {
        lost == nil && digest != nil && unfitImages?.contains { $0.digest == digest } == true
    }

    /// Whether a replica must keep its task although the service has changed.
    func holdsUpdate(of replica: Replica) -> Bool {
        isUpgrading && upgrade?.progress.phase != .starting || isUnfit(replica.wantedImage)
    }

    /// For a database whose volumes are gone.
    mutating func forgetUpgrades() { (upgrade, upgradeGrant, oldData, servedImage) = (nil, nil, nil, nil) }

    // MARK: - Requests

    /// - Parameter image: the one that the service has now.
    package mutating func request(
        _ request: DatabaseUpgradeRequest, _ view: DatabaseView, running image: DatabaseImage, now: Timestamp
    ) throws(Problem) {
        guard [request.image != nil, request.undo == true, request.deleteOld == true].count(where: { $0 }) == 1,
            request.check != true || request.image != nil
        else {
            throw Problem(
                .badRequest, "an upgrade needs one of `image`, `undo` and `delete_old`",
                hint: "use `check` only with `image`")
        }
        if let running = upgrade?.progress, running.isRunning {
            // A client that was interrupted repeats its request.
            if request.image == running.image, running.kind == (request.check == true ? .check : .upgrade) { return }
            if request.undo == true, running.kind == .undo { return }
            if request.undo == true, [.checking, .copying].contains(running.phase) {
                return failUpgrade("it was cancelled")
            }
            if request.undo == true, running.phase == .starting { return goBack("it was cancelled") }
        }
        try checkNoUpgrade(view.key, isStrict: true)
        try requireNoJob(view)
        if request.deleteOld == true { return (oldData, deletedOldData) = (nil, epoch) }
        guard let name = request.image else { return try startUndo(view, from: image, now: now) }
        guard view.status == .healthy, let holder, switchoverTo == nil else {
            throw Problem(
                .conflict, "cannot upgrade database `\(view.name)`: it is \(view.status.rawValue)",
                hint: "an upgrade needs all replicas; run `\(view.whyCommand)`")
        }
        guard view.members.allSatisfy({ $0.version != nil }) else {
            throw Problem(
                .conflict,
                "cannot upgrade database `\(view.name)`: a replica still runs the tools of an earlier version",
                hint: "wait until its replicas have been replaced; run `\(view.whyCommand)`")
        }
        guard oldData?.count ?? 0 < Self.oldDataMax else {
            throw Problem(
                .conflict, "database `\(view.name)` keeps the data from before \(Self.oldDataMax) upgrades",
                hint: "hivemind database upgrade \(view.key.argument) --delete-old")
        }
        // The epoch names a stanza. A state from an old backup does not know the epochs that came after it.
        let id: Int = max(nextID, Int(now.milliseconds / 1_000))
        upgrade = Upgrade(
            progress: DatabaseUpgrade(
                id: id, kind: request.check == true ? .check : .upgrade, phase: .checking, image: name),
            epoch: id, replica: holder, target: DatabaseImage(name: name), source: image, since: now,
            earlierJob: upgrade?.job ?? upgrade?.earlierJob)
    }

    private mutating func startUndo(_ view: DatabaseView, from image: DatabaseImage, now: Timestamp) throws(Problem) {
        guard let old = oldData?.last else {
            throw Problem(
                .conflict, "database `\(view.name)` has no data from before an upgrade",
                hint: "restore a backup of that time into a new database with the old image")
        }
        let holders: [Int] = view.members.filter { $0.oldData?.contains(old.epoch) == true }.map(\.replica)
        guard let replica = old.replicas.first(where: holders.contains) else {
            let names: [String] = old.replicas.map { "`\(view.memberName($0))`" }
            throw Problem(
                .conflict, "no running replica of database `\(view.name)` has all data from before the upgrade",
                hint: "bring back \(names.joined(separator: " or "))")
        }
        undo(to: old, on: replica, from: image, id: nextID, now: now)
    }

    private mutating func undo(to old: OldData, on replica: Int, from image: DatabaseImage, id: Int, now: Timestamp) {
        var progress: DatabaseUpgrade = DatabaseUpgrade(id: id, kind: .undo, phase: .switching, image: old.image.name)
        progress.version = old.version
        upgrade = Upgrade(
            progress: progress, epoch: nextID, replica: replica, target: old.image, source: image, since: now,
            earlierJob: upgrade?.job ?? upgrade?.earlierJob, systemId: old.systemId, undoes: old)
    }

    /// An undo that waits for its replicas holds up nothing, because a restore may be the only way out.
    /// - Parameter isStrict: that undo counts too.
    package func checkNoUpgrade(_ key: ObjectKey, isStrict: Bool = false) throws(Problem) {
        guard let running = upgrade?.progress, running.isRunning,
            isStrict || running.kind != .undo || running.phase != .starting
        else { return }
        throw Problem(
            .conflict, "an upgrade of database `\(key.name)` is in progress",
            hint: "wait until `hivemind database info \(key.argument)` no longer shows it, "
                + "or cancel it with `hivemind database upgrade \(key.argument) --undo`")
    }

    /// Rejects a deploy whose image cannot run the data.
    /// - Parameter present: the image of the service; nil if it is deleted.
    package func check(_ image: DatabaseImage, replacing present: DatabaseImage?, of key: ObjectKey) throws(Problem) {
        if let upgrade, isUpgrading, present != nil {
            let isDeployed: Bool = [.switching, .starting].contains(upgrade.progress.phase)
            if isDeployed, image.name == upgrade.target.name,
                image.digest ?? upgrade.target.digest == upgrade.target.digest
            {
                return
            }
            try checkNoUpgrade(key)
        }
        guard lost == nil else { return }
        // A tag may have moved, so the name counts only while the digest is unknown.
        let isKnown: Bool = [present?.name, fittingImage?.name].contains(image.name)
        let isNamed: Bool = image.digest == nil && !isKnown && unfitImages?.contains { $0.name == image.name } == true
        if isUnfit(image.digest) || isNamed {
            throw Problem(
                .conflict,
                "image \(Validation.shown(image.name)) cannot run the data of database `\(key.name)`, "
                    + "which `database upgrade` has moved to another image",
                hint:
                    "use `image: \(fittingImage?.name ?? "")` in the Compose file or the deploy, also in place of a rollback; "
                    + "`hivemind database upgrade \(key.argument)` with --image or --undo changes the data")
        }
        guard !isKnown, let version, let other = DatabaseService.officialVersion(of: image.name), other != version
        else { return }
        throw Problem(
            .conflict, "database `\(key.name)` has data for PostgreSQL \(version), but the image has \(other)",
            hint: other > version
                ? "run `hivemind database upgrade \(key.argument) --image \(image.name)` first"
                : "keep the version, or copy the data with `hivemind database export` and `import`")
    }

    // MARK: - Steps

    /// Applies the result of the checks or of the copy.
    mutating func advanceUpgrade(_ action: ReplicaHeartbeat.Action, from replica: Int) -> Bool {
        guard let current = upgrade, current.progress.id == action.job, current.replica == replica,
            current.progress.phase == (action.kind == .checked ? .checking : .copying), current.job != nil
        else { return false }
        if let error = action.error {
            failUpgrade(String(error.prefix(1_000)))
        } else if action.kind == .copied {
            upgrade?.systemId = action.systemId
            upgrade?.progress.phase = .switching
        } else if action.needsCopy == false, current.target.digest == current.source.digest {
            upgrade?.progress.version = action.version
            upgrade?.progress.notes = ["the database runs this image already"]
            upgrade?.progress.phase = .finished
        } else if action.needsCopy == false {
            failUpgrade(
                "the image has the same major version and collations, so no copy is needed; "
                    + "deploy it with `hivemind app update` or `hivemind up`")
        } else if current.progress.kind == .upgrade, holder != replica {
            failUpgrade("the primary has changed")
        } else {
            upgrade?.progress.version = action.version
            upgrade?.progress.notes = (action.notes ?? []).prefix(10).map { String($0.prefix(300)) }
            upgrade?.progress.phase = current.progress.kind == .check ? .finished : .copying
        }
        return true
    }

    /// Ends an upgrade whose epoch has not begun. The replicas continue with their data.
    package mutating func failUpgrade(_ reason: String) {
        let first: String? = upgrade?.progress.error
        upgrade?.progress.phase = .failed
        upgrade?.progress.error = first.map { "\($0); it could not be undone: \(reason)" } ?? reason
    }

    package mutating func goBack(_ reason: String) {
        guard let failed = upgrade, let old = oldData?.last else { return }
        undo(to: old, on: failed.replica, from: failed.target, id: failed.progress.id, now: failed.since)
        upgrade?.progress.error = reason
    }

    /// Switches to the resulting data, once the service has its image.
    /// - Parameter earlier: the images of the app's earlier releases that have run the present data.
    package mutating func enterUpgradeEpoch(earlier: [DatabaseImage], now: Timestamp) {
        guard let current = upgrade else { return }
        var unfit: [DatabaseImage] = [current.source]
        if let old = current.undoes {
            oldData?.removeAll { $0.epoch == old.epoch }
            unfit += (old.unfitImages ?? []) + earlier.filter { !isUnfit($0.digest) }
        } else {
            unfit += earlier + (unfitImages ?? [])
            let old: OldData = OldData(
                epoch: current.epoch, ownEpoch: epoch, image: current.source, version: version, systemId: systemId,
                until: now, replicas: [current.replica] + [standby].compactMap { $0 }, unfitImages: unfitImages)
            oldData = (oldData ?? []) + [old]
        }
        var seen: Set<String?> = [current.target.digest]
        unfitImages = Array(unfit.filter { seen.insert($0.digest).inserted }.prefix(Self.unfitImagesMax))
        (fittingImage, servedImage, version) = (current.target, current.target.digest, current.progress.version)
        (epoch, systemId, timeline, followers) = (current.epoch, current.systemId, 0, [])
        (lastPrimary, standby, switchoverTo) = (current.replica, nil, nil)
        revision += 1
        upgrade?.since = now
        upgrade?.progress.phase = .starting
    }

    /// A replica has the lease for the resulting data, so it may acknowledge commits from now on.
    mutating func finishUpgrade() {
        guard let progress = upgrade?.progress, progress.phase == .starting else { return }
        upgrade?.progress.phase = progress.error == nil ? .finished : .failed
    }
}

extension RolePlan {
    /// Whether a replica may get the lease. A new image must first run on a standby too, while the upgrade can still go back.
    var allowsLease: Bool {
        guard let upgrade = state.upgrade, upgrade.progress.phase == .starting, upgrade.progress.kind == .upgrade,
            state.needsStandby, members.count > 1
        else { return !state.isFrozen }
        return members.contains {
            $0.number != upgrade.replica && $0.replica.image == upgrade.target.digest
                && $0.report?.state == "waiting for a primary"
        }
    }

    /// Adds the versions, the notices of the replicas and the state of an upgrade to a view that `describe` has filled.
    package func describeUpgrade(in view: inout DatabaseView) {
        for index in view.members.indices {
            let report: ReplicaHeartbeat.Report? = member(view.members[index].replica)?.report
            (view.members[index].version, view.members[index].oldData) = (report?.version, report?.oldData)
        }
        guard view.status != .stopped else { return }
        view.problems += members.flatMap { ($0.report?.notices ?? []).prefix(5) }
        guard let progress = state.upgrade?.progress, progress.isRunning, progress.phase != .checking, primary == nil
        else { return }
        let step: String = progress.phase == .copying ? "copying the data" : "restarting the replicas"
        let reason: Reason = Reason(.waiting, "writes are stopped: the move to image `\(progress.image)` is \(step)")
        // The advice for a database without a primary does not apply.
        view.problems = [reason] + view.problems.filter { $0.code != .waiting }
        view.status = .unavailable
    }
}
