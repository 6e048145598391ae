// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPAPI
internal import Model
internal import Store

extension NodeBackend {
    /// The grants of the work in a caller's change.
    func grantRecords(for change: Change) async throws -> [ChangeRecords.Item] {
        if case .putJob(let job) = change, JobAuthor.needsOwnGrant(job.spec, cron: job.cron),
            try RequestContext.required()?.caller.isRestricted == true, let own = try await currentGrant()
        {
            return [try await state.read { try JobAuthor.record(own, for: job, in: $0) }]
        }
        let impact = change.impact
        guard impact.work != nil, let context = try RequestContext.required(), let namespace = impact.namespace else {
            return []
        }
        if case .rename = impact.work {
            try await requireRoomForGrants(in: namespace)
            if case .renameVolume(let volume, let name) = impact.access {
                try await state.read { try $0.protectGrants(fromRenaming: volume, to: name) }
            }
            return []
        }
        if case .deployment(let app) = impact.work, impact.mayMountVolumes {
            try await state.read { [grants] in try grants.warnOfPausedBackups(impact, of: app, context, in: $0) }
        }
        guard try await !reader.read({ try impact.storedWork(in: $0).isEmpty }) else { return [] }
        try await catchUp()
        return try await state.read { [grants] in try grants.records(for: impact, by: context, in: $0) }
    }

    /// - Parameter place: nil for all targets.
    /// - Throws: `forbidden` if a user with more permissions than the running request has set such a schedule.
    func permit(changingBackupsOf volume: ObjectKey, to place: String?) async throws {
        guard try RequestContext.required()?.caller.isRestricted == true, let own = try await currentGrant() else {
            return
        }
        try await catchUp()
        try await state.read { try $0.permit(own, changingBackupsOf: volume, to: place) }
    }

    /// A rename copies grants, and the state machine does not count the copies.
    private func requireRoomForGrants(in namespace: String) async throws {
        let count = try await state.read { try $0.keys(StoredGrant.records, prefix: "\(namespace)/").count }
        guard count >= StoredGrant.records.limits.perNamespace else { return }
        throw Problem(
            .conflict, "namespace `\(namespace)` has reached its limit of stored grants",
            hint: "try again in 20 minutes, when the unused ones are deleted")
    }
}

extension Grants {
    /// The caller becomes the owner of its work, unless that would raise the permissions of another user's work.
    fileprivate func records(for impact: ChangeImpact, by context: RequestContext, in view: StateView) throws
        -> [ChangeRecords.Item]
    {
        guard let own = try grant(of: context.caller, in: view) else { return [] }
        let sender = try context.sender.flatMap { try grant(of: $0, in: view) } ?? own
        let cache = WorkloadCache(view)
        var used: Set<ObjectPart>?
        var backups: [CoreWork]?
        func isInUse(_ key: ObjectPart) throws -> Bool {
            if case .release = impact.deployment { return true }
            let keys =
                try used ?? Set(CoreWork.all(in: view, namespace: impact.namespace).map { try $0.grantKey(in: view) })
            used = keys
            return keys.contains(key)
        }
        /// An edit of one command of a backup gives it a new key, but keeps the rest of what its author chose.
        func versions(of work: CoreWork) throws -> [CoreWork] {
            guard work.kind == .backup else { return [work] }
            let all = try backups ?? CoreWork.all(in: view, namespace: impact.namespace).filter { $0.kind == .backup }
            backups = all
            return [work] + all.filter { $0.isSameBackup(as: work) }
        }
        var found: [ObjectPart: StoredGrant] = [:]
        for work in try impact.storedWork(in: view) {
            let key = work.ownKey
            if case .backup(let rule) = work.content {
                try view.permit(own, changingBackupsOf: work.key, to: rule.directory)
            }
            var (item, chosen) = (try work.item(in: view, cache), own)
            // A deploy changes the workloads too, so only the use of its work can be judged against them.
            if case .deployment = impact.work { item.judge = { try work.judgeContent($0) } }
            if context.caller.isRestricted { try item.judge(context.caller) }
            for record in try versions(of: work).map({ try $0.grantKey(in: view) }) {
                guard let old = try view.get(StoredGrant.records, record)?.value,
                    sender.exceeds(try narrowed(old, for: work.key.namespace, in: view)), try isInUse(record)
                else { continue }
                // Each may have a permission that the other lacks, and the work is now that of both.
                chosen = old
                chosen.addLimits(of: own)
                try keep(chosen, for: item, context, in: view)
                break
            }
            found[key] = chosen
        }
        return try found.sorted { $0.key.recordName < $1.key.recordName }.map { try StoredGrant.records.put($0, $1) }
    }

    /// A backup pauses while its volume is in a service that the backup's author could not deploy.
    fileprivate func warnOfPausedBackups(
        _ impact: ChangeImpact, of app: ObjectKey, _ context: RequestContext, in view: StateView
    ) throws {
        guard try view.meta().level >= .level7 else { return }
        let (services, declared) = (try impact.deployedServices(in: view), try impact.storedWork(in: view))
        for row in try view.volumeBackups() where row.volume.namespace == app.namespace && !row.rule.isOfCluster {
            let backup = CoreWork(row.volume, .backup(row.rule))
            let users = services.filter { $0.volumeNames.contains { ReplicaVolumes.stands($0, for: row.volume.name) } }
            guard !users.isEmpty, row.rule.declared != true || declared.contains(where: backup.isSameBackup(as:)) else {
                continue
            }
            let work = try backup.item(in: view, WorkloadCache(view)).work
            guard let holder = try caller(for: work, in: view), holder.isRestricted,
                (try? Authorization.judge(holder, to: "", affecting: "", users)) == nil
            else { continue }
            context.warn(
                "this release pauses \(work.text), because `\(holder.label)` stored it and could not deploy the release; \(work.takeOverHint)"
            )
        }
    }

    private func keep(_ grant: StoredGrant, for item: WorkItem, _ context: RequestContext, in view: StateView) throws {
        let fact = "\(item.work.text) keeps the permissions of `\(grant.name)`, who stored it"
        let holder = try resolve(grant, in: view, now: Clock.now()).caller
        // The backups of per-replica volumes are listed, and taken over, under each volume or under their database.
        let hint: String =
            ReplicaVolumes.isOwn(item.work.key.name)
            ? "review it, then take it over under its name in `hivemind auth grant ls --namespace \(item.work.key.namespace)`"
            : item.work.takeOverHint
        do { try item.judge(holder) } catch let problem as Problem where problem.code == .forbidden {
            throw Problem(.conflict, "\(fact): \(problem.detail)", hint: hint)
        }
        if item.work.ending != .continuesSilently { context.warn("\(fact); to change that, \(hint)") }
    }
}

extension StoredGrant {
    mutating func addLimits(of other: StoredGrant) {
        namespace = namespace ?? other.namespace
        let added = (other.without ?? []).filter { without?.contains($0) != true }
        if !added.isEmpty { without = (without ?? []) + added }
    }
}

extension StateView {
    /// A rename copies the volume's grants over those of the new name, which a rollback may still use.
    fileprivate func protectGrants(fromRenaming volume: ObjectKey, to name: String) throws {
        let target = ObjectKey(namespace: volume.namespace, name: name)
        for key in try keys(StoredGrant.records, prefix: ObjectPart.prefix(target) + WorkKind.backup.rawValue + "/") {
            guard let kept = try get(StoredGrant.records, key)?.value,
                try get(StoredGrant.records, ObjectPart(volume, key.part))?.value.exceeds(kept) == true
            else { continue }
            throw Problem(
                .conflict,
                "cannot rename volume `\(volume)`: backups that `\(kept.name)` set for an earlier volume `\(name)` would get more permissions",
                hint: "choose another name")
        }
    }

    /// A declared schedule belongs to its app, so everyone who may deploy the app may change it.
    fileprivate func permit(_ own: StoredGrant, changingBackupsOf volume: ObjectKey, to place: String?) throws {
        // A declaration for per-replica volumes replaces the schedules of all of them.
        let rows: [VolumeBackupRow] =
            try ReplicaVolumes.isOwn(volume.name) ? volumeBackups() : volumeBackups(of: volume)
        for row in rows
        where row.volume.namespace == volume.namespace && ReplicaVolumes.stands(volume.name, for: row.volume.name) {
            let rule: VolumeBackupRule = row.rule
            guard rule.declared != true, place == nil || rule.directory == place else { continue }
            let record = CoreWork(row.volume, .backup(rule)).ownKey
            guard let grant = try get(StoredGrant.records, record)?.value, grant.exceeds(own) else { continue }
            throw Problem(
                .forbidden,
                "`\(own.name)` has fewer permissions than `\(grant.name)`, who set the backups of volume `\(row.volume)` to "
                    + Validation.shown(rule.directory),
                hint: "use another target with --to, or ask an operator whose token has no limits")
        }
    }
}

extension ChangeImpact {
    fileprivate var mayMountVolumes: Bool {
        guard case .services(let services) = deployment else { return true }
        return services.contains { !$0.volumeNames.isEmpty }
    }

    fileprivate func storedWork(in view: StateView) throws -> [CoreWork] {
        switch work {
        case .deployment(let app): try deployedServices(in: view).flatMap { CoreWork.all(of: $0, in: app) }
        case .schedule(let key, let job): [CoreWork(key, .schedule(job))]
        case .autoscale(let app, let service, let command):
            [CoreWork(app, .autoscale(service: service, command: command))]
        case .backup(let volume, let rule): [CoreWork(volume, .backup(rule))]
        case .rename, nil: []
        }
    }
}
