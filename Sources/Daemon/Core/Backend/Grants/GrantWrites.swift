// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPAPI
package import Model
package import Store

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
    package func permit(changingBackupsOf volume: ObjectKey, to place: String?) async throws {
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

private typealias GrantedWork = (work: CoreWork, grant: StoredGrant)

extension Grants {
    /// The grant of work that the holder of `new` stores again. It never has more permissions than `old`.
    package func renewing(_ old: StoredGrant?, with new: StoredGrant?, for namespace: String, in view: StateView) throws
        -> StoredGrant?
    {
        guard var kept = old, let new else { return old ?? new }
        guard new.exceeds(try narrowed(kept, for: namespace, in: view)) else { return new }
        kept.addLimits(of: new)
        return kept
    }

    /// The caller becomes the owner of its work, unless that would raise the permissions of another user's work.
    fileprivate func records(for impact: ChangeImpact, by context: RequestContext, in view: StateView) throws
        -> [ChangeRecords.Item]
    {
        let own: StoredGrant = try grant(of: context.caller, in: view)
        let sender = try context.sender.map { try grant(of: $0, in: view) } ?? own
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
        func narrowerGrant(at key: ObjectPart) throws -> StoredGrant? {
            guard let old = try view.get(StoredGrant.records, key)?.value else { return nil }
            return sender.exceeds(try narrowed(old, for: key.object.namespace, in: view)) ? old : nil
        }
        let stored = try impact.storedWork(in: view)
        let predecessors = try impact.predecessors(of: stored, in: view) { try narrowerGrant(at: $0.ownKey) }
        /// An edit of one command of a backup gives it a new key, but keeps the rest of what its author chose.
        func versions(of work: CoreWork) throws -> [CoreWork] {
            guard work.kind == .backup else { return [work] }
            let all = try backups ?? CoreWork.all(in: view, namespace: impact.namespace).filter { $0.kind == .backup }
            backups = all
            return [work] + all.filter { $0.isSameBackup(as: work) }
        }
        var found: [ObjectPart: StoredGrant] = [:]
        for work in stored {
            let key = work.ownKey
            if case .backup(let rule) = work.content {
                try view.permit(own, changingBackupsOf: work.key, to: rule.directory)
            }
            var item = try work.item(in: view, cache)
            // A deploy changes the workloads too, so only the use of its work can be judged against them.
            if case .deployment = impact.work { item.judge = { try work.judgeContent($0) } }
            if context.caller.isRestricted { try item.judge(context.caller) }
            var earlier: [GrantedWork] = try versions(of: work).compactMap { version in
                let record = try version.grantKey(in: view)
                guard let old = try narrowerGrant(at: record), try isInUse(record) else { return nil }
                return (work, old)
            }
            earlier += predecessors[key] ?? []
            // Each may have a permission that the others lack, and the work is now that of all of them.
            var chosen = earlier.first?.grant ?? own
            for other in earlier.map(\.grant) + [own] { chosen.addLimits(of: other) }
            if let first = earlier.first { try keep(chosen, for: item, listedAs: first.work, context, in: view) }
            found[key] = chosen
        }
        return try found.sorted(on: \.key.recordName).map { try StoredGrant.records.put($0, $1) }
    }

    /// A backup pauses while its volume is in a service that the backup's author could not deploy.
    fileprivate func warnOfPausedBackups(
        _ impact: ChangeImpact, of app: ObjectKey, _ context: RequestContext, in view: StateView
    ) throws {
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
                "this release pauses \(work.text), because `\(holder.label)` stored it and could not deploy the release; "
                    + work.takeOverHint.text
            )
        }
    }

    /// - Parameter listed: the work that can be taken over if the change is rejected.
    private func keep(
        _ grant: StoredGrant, for item: WorkItem, listedAs listed: CoreWork, _ context: RequestContext,
        in view: StateView
    ) throws {
        let fact = "\(item.work.text) keeps the permissions of `\(grant.name)`, who stored it"
        let holder = try resolve(grant, in: view, now: Clock.now()).caller
        // The backups of per-replica volumes are listed, and taken over, under each volume or under their database.
        func hint(_ work: StoredWork) -> Hint {
            ReplicaVolumes.isOwn(work.key.name)
                ? "review it, then take it over under its name in `hivemind auth grant ls --namespace \(work.key.namespace)`"
                : work.takeOverHint
        }
        do { try item.judge(holder) } catch let problem as Problem where problem.code == .forbidden {
            throw Problem(.conflict, "\(fact): \(problem.detail)", advice: hint(listed.work(grant: grant)))
        }
        if item.work.ending != .continuesSilently { context.warn("\(fact); to change that, \(hint(item.work).text)") }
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

    /// For each new declaration, those that it replaces. A deploy can change a declaration's name, volume or entrypoint,
    /// and with that its key, although it still does what its author chose.
    fileprivate func predecessors(of stored: [CoreWork], in view: StateView, grant: (CoreWork) throws -> StoredGrant?)
        throws -> [ObjectPart: [GrantedWork]]
    {
        // The work of an earlier release still has its own grants.
        guard case .deployment(let app) = work, case .services = deployment else { return [:] }
        let current = try view.services(of: app).filter { !$0.removed }.flatMap { CoreWork.all(of: $0.spec, in: app) }
        let (before, after) = (Set(current.map(\.ownKey)), Set(stored.map(\.ownKey)))
        var byChoice: [[String]: GrantedWork] = [:]
        var (wide, narrow): (Set<[[String]]>, Set<[[String]]>) = ([], [])
        for removed in current where !after.contains(removed.ownKey) {
            guard let old = try grant(removed) else {
                wide.insert(removed.choices)
                continue
            }
            narrow.insert(removed.choices)
            for choice in removed.choices { byChoice[choice, default: (removed, old)].grant.addLimits(of: old) }
        }
        var found: [ObjectPart: [GrantedWork]] = [:]
        // The successor of an admin's own declaration may have a command in common with a team's.
        wide.subtract(narrow)
        for added in stored where !before.contains(added.ownKey) && !wide.contains(added.choices) {
            found[added.ownKey, default: []] += added.choices.compactMap { byChoice[$0] }
        }
        return found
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
