// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import Control
internal import DaemonSupport
internal import Databases
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Replication
internal import Secrets
package import Store
package import VolumeData

/// The routes, controllers and alerts of `cluster backup`.
package struct ClusterBackupService: Sendable {
    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// Also makes the node answer the calls of other nodes.
    package func controllers(transfers: VolumeTransfers) -> [any Controller] {
        ClusterBackupCall.register(backend)
        return [
            ClusterRuleKeeper(backend: backend), StateBackupMaker(backend: backend, transfers: transfers),
            RequestedRuns(backend: backend, transfers: transfers),
            VolumeExpiry(backend: backend), TargetWatcher(backend: backend),
        ]
    }

    package func alerts() async throws -> [Alert] {
        guard let setup = try await backend.state.read(BackupSetup.init) else { return [] }
        return StateBackupPlan.alerts(setup.rule, setup.status, now: Clock.now())
    }

    package var routes: [Route] { backupRoutes + RecoveryCodeRoutes(backend: backend).routes }

    private var backupRoutes: [Route] {
        [
            Route(ClusterBackupAPI.get, reads: .linearizable) { _ in try .json(try await view()) },
            Route(ClusterBackupAPI.put, endsByItself: true) { request in
                let wanted: ClusterBackupRequest = try request.json(for: ClusterBackupAPI.put)
                if wanted.credentials != nil {
                    try Authorization.require(.secret, of: request.caller, to: "name the secret of a backup target")
                }
                try await put(wanted)
                var view: ClusterBackupView = try await view()
                // A standalone node has never printed the code. It would outlast a single sign-on session.
                if wanted.target != nil, backend.membership.duties == nil, request.caller.session == nil,
                    !request.caller.without.contains(.secret)
                {
                    view.recoveryCode = backend.seal.files.clusterKey()?.recoveryCode
                }
                return try .json(view)
            },
            Route(ClusterBackupAPI.delete) { _ in
                try await change { rule, status in
                    (rule.schedule, rule.zone, rule.isOff, status.nextAt) = (nil, nil, true, nil)
                    guard status.run?.finishedAt == nil else { return }
                    let reason: Reason = Reason(.stopped, "the backups were turned off")
                    status.run?.pieces = [ClusterBackupPiece(.state, "cluster", .failed, reason: reason)]
                    status.run?.finishedAt = Clock.now()
                }
                return APIReply(.noContent)
            },
            Route(ClusterBackupAPI.test) { request in
                request.audit(action: "test")
                try await change { _, status in
                    guard !status.backups.isEmpty else { throw Self.noBackups }
                    try status.start(isTest: true)
                }
                return try .json(try await view(), .accepted)
            },
            Route(ClusterBackupAPI.exclude) { try await setExclusion(true, $0) },
            Route(ClusterBackupAPI.include) { try await setExclusion(false, $0) },
            Route(ClusterBackupAPI.deleteVolumeData, endsByItself: true) { request in
                let data: DataID = DataID(request.query["data_id"] ?? "")
                guard data.isValid else {
                    throw Problem(
                        .badRequest, "\(Validation.shown(data.raw)) is not a data ID",
                        hint: "use the part before `.tar` in the name of a backup")
                }
                let files: [VolumeBackupFile] = try await VolumeBackups(backend).deleteBackups(
                    of: data, named: request.key("volume"))
                return try .json(ItemList(items: files, index: backend.appliedIndex))
            },
        ]
    }

    private static let firstBackup: FixAction = FixAction(
        .clusterBackup, options: FixAction.bucketPlaceholders + [("schedule", "@daily")], needsInput: true)
    private static let noBackups: Problem = Problem(
        .notFound, "the cluster has no backups",
        advice: "\(firstBackup)")

    private func view() async throws -> ClusterBackupView {
        let (setup, databases, volumes) = try await backend.state.read { view in
            guard let setup = try BackupSetup(view) else { throw Self.noBackups }
            let databases: [DatabaseSummary] = try view.protectedDatabases()
            return (setup, databases, try view.protectedVolumes(setup.rule.target, databases))
        }
        let status: ClusterBackupStatus = setup.status
        var view: ClusterBackupView = ClusterBackupView(rule: setup.rule)
        view.nextAt = try status.nextAt ?? setup.next(after: Clock.now())
        view.failure = status.takeover ?? status.taskFailures.first?.reason
        (view.backups, view.run) = (status.backups, status.run)
        (view.testedAt, view.testFailure) = (status.test?.at, status.test?.failure)
        view.deletedApps = try await backend.state.read { try status.restorableApps(in: $0) }
        let details: [DatabaseView] = databases.isEmpty ? [] : try await DatabaseControl(backend).views()
        let databasePieces: [ClusterBackupPiece] = databases.filter(setup.hasOwnPiece).map { database in
            let piece: ClusterBackupPiece = setup.piece(of: database)
            // Without a schedule, the database has its rule only while a run lasts.
            if setup.rule.schedule == nil, status.requestedAt == nil,
                let last = status.run?.pieces.first(where: { $0.kind == .database && $0.name == piece.name })
            {
                return last
            }
            let fault: String? = details.first { $0.dataId == database.id }?.targets?.first(where: \.cluster)?.fault
            return fault.map { piece.failed(Reason(.volumeFailed, $0)) } ?? piece
        }
        view.pieces = status.pieces + databasePieces + volumes.compactMap { setup.piece(of: $0, since: nil) }
        view.pieces += try await HostPathSurvey(backend).hostPaths().pieces(status.directories ?? [])
        return view
    }

    private func put(_ request: ClusterBackupRequest) async throws {
        try await backend.readBarrier(.linearizable)
        let (old, known) = try await backend.state.read { view in
            (try view.get(ClusterBackupRule.records)?.value, try view.list(StoredTarget.records).map(\.value.target))
        }
        let rule: ClusterBackupRule = try request.rule(replacing: old, known: known)
        if rule.keepOnly != nil { try await backend.core.require(.level9) }
        _ = try Problem.at("zone", ZoneFile.rule(named: rule.zone))
        let claim: TargetClaim.Result = try await claim(
            TargetClaim(
                target: rule.target, secret: request.credentials, createsParents: request.creates == true,
                takesOver: request.takeOver == true))
        let key: String = StoredTarget.key(of: rule.target)
        try await backend.updateRecords(of: "the cluster's backups") { () -> (ChangeRecords?, Void) in
            let (present, stored, keys) = try await backend.state.read { view in
                (
                    try view.get(ClusterBackupRule.records), try view.get(ClusterBackupStatus.records),
                    try view.get(StoredTarget.records, key)
                )
            }
            // Two first requests for one target would each have made a data key.
            guard (keys == nil) == (claim.version == nil), present?.value == old || present?.value == rule
            else { throw Problem(.conflict, "another request has changed the cluster's backups", hint: "try again") }
            var status: ClusterBackupStatus = ClusterBackupStatus()
            if let stored, old?.target.url == rule.target.url { status = stored.value }
            (status.backups, status.takeover, status.taskFailures) = (claim.backups, nil, [])
            if rule.schedule != old?.schedule || rule.zone != old?.zone { status.nextAt = nil }
            if request.schedule == nil || request.now == true { try status.start(isTest: false) }
            var target: StoredTarget = StoredTarget(target: rule.target, secret: claim.secret)
            if request.credentials == nil { target.outdatedVersion = keys?.value.outdatedVersion }
            let items: [ChangeRecords.Item] = [
                try StoredTarget.records.put(key, target, sealed: claim.sealed, over: keys),
                try ClusterBackupRule.records.put(NoKey(), rule, over: present),
                try ClusterBackupStatus.records.put(NoKey(), status, over: stored),
            ]
            return (ChangeRecords(items), ())
        }
    }

    private func claim(_ claim: TargetClaim) async throws -> TargetClaim.Result {
        let member = backend.core.consensus.status.leader
        let found: NodeRow? = try await backend.state.read { try $0.nodes().first { $0.member == member } }
        if found?.id == backend.identity.id { return try await claim.carryOut(backend) }
        guard let leader = found,
            let result = try await backend.calls.ask(
                ClusterBackupCall.claimBackupTarget(claim), of: leader, deadline: .seconds(150), isLong: true
            ).claim
        else { throw Problem(.noLeader, "the cluster has no leader", hint: "try again in a moment") }
        return result
    }

    private func change(_ edit: (inout ClusterBackupRule, inout ClusterBackupStatus) throws -> Void) async throws {
        try await backend.updateRecords(of: "the cluster's backups") { () -> (ChangeRecords?, Void) in
            let (rule, status) = try await backend.state.read {
                (try $0.get(ClusterBackupRule.records), try $0.get(ClusterBackupStatus.records))
            }
            guard let rule, let status else { throw Self.noBackups }
            var (newRule, newStatus): (ClusterBackupRule, ClusterBackupStatus) = (rule.value, status.value)
            try edit(&newRule, &newStatus)
            return (ChangeRecords([try rule.replaced(by: newRule), try status.replaced(by: newStatus)]), ())
        }
    }

    private func setExclusion(_ isExcluded: Bool, _ request: APIRequest) async throws -> APIReply {
        guard request.name.hasPrefix("/") else { return try await setExclusion(isExcluded, of: request.key("volume")) }
        let path: String = request.name
        try await backend.readBarrier(.linearizable)
        let (records, id) = (ClusterBackupRule.excludedPaths, HostPath.id(of: path))
        let found: HostPath? = try await HostPathSurvey(backend).hostPaths().first { $0.path == path }
        let isListed: Bool = try await backend.state.read { try $0.version(records, id) != nil }
        guard found != nil || isListed else {
            throw Problem(
                .notFound, "no app has data at the host path \(Validation.shown(path)), or it is inside another one",
                hint: "run `hivemind cluster risks` to list the host paths")
        }
        if !isExcluded, !isListed, found?.canBeIncluded == false, let reason = found?.leftOut {
            throw Problem(.conflict, "cannot include `\(path)`: \(reason.message)", advice: reason.advice)
        }
        var items: [ChangeRecords.Item] = [isExcluded ? try records.put(id, path) : records.delete(id)]
        let included: RecordType<String, String> = ClusterBackupRule.includedPaths
        if try await backend.state.read({ try $0.meta().level >= .level9 })
            || found?.canBeIncluded == true && !isExcluded
        {
            items.append(isExcluded ? included.delete(id) : try included.put(id, path))
        }
        try await backend.write(.records(items))
        return APIReply(.noContent)
    }

    private func setExclusion(_ isExcluded: Bool, of key: ObjectKey) async throws -> APIReply {
        try await backend.updateRecords(of: "volume `\(key)`") { () -> (ChangeRecords?, Void) in
            let (isReplica, isListed, reason) = try await backend.state.read { view in
                guard let volume = try view.volume(key), !volume.deleting else { throw ClusterVolumes.noVolume(key) }
                return (
                    try view.operatorService(of: volume) != nil,
                    try view.version(ClusterBackupRule.exclusions, key) != nil, try view.volumesLeftOut()[key]
                )
            }
            guard !isReplica else {
                throw Problem(.conflict, "volume `\(key)` is a replica of a database, which is always backed up")
            }
            if !isExcluded, !isListed, let reason {
                throw Problem(
                    .conflict, "cannot include volume `\(key)`: \(reason)",
                    hint: "to include the volume of an app, remove `cluster_backup: false` from its Compose file")
            }
            let records: RecordType<ObjectKey, NoValue> = ClusterBackupRule.exclusions
            return (ChangeRecords([isExcluded ? try records.put(key, NoValue()) : records.delete(key)]), ())
        }
        return APIReply(.noContent)
    }
}

extension ClusterBackupStatus {
    /// A new backup replaces one that is running, so that it has the newest data.
    fileprivate mutating func start(isTest: Bool) throws(Problem) {
        if let run, run.finishedAt == nil {
            guard run.isTest == isTest else {
                throw Problem(
                    .conflict, "a \(run.isTest ? "test" : "backup") of the cluster is running",
                    hint: "wait until `hivemind cluster backup ls` no longer shows it")
            }
            if isTest { return }
        }
        let now: Timestamp = Clock.now()
        run = ClusterBackupRun(isTest: isTest, startedAt: run.map { max(now, $0.startedAt + 1) } ?? now)
    }
}
