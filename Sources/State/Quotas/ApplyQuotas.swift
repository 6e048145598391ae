// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// How much namespaces may have. Judged where a change is applied, one after the other: of two that
// fit each by itself, the second sees the first.
extension Applier {
    static let quotasMax = 10_000

    func putQuota(_ change: PutQuota) throws -> Applied.Outcome {
        let view = StateView(db: db)
        let known = try view.quota(of: change.namespace)
        if known?.limits == change.limits { return .done(.unchanged) }
        let count = try db.row("SELECT count(*) AS n FROM quotas")?.integer("n") ?? 0
        guard known != nil || count < Self.quotasMax else {
            return .refused(
                Problem(
                    .conflict, "limit of \(count) quotas reached",
                    hint: "delete a quota: hivemind quota rm NAMESPACE")
            )
        }
        let limits = change.limits
        try db.run(
            """
            INSERT INTO quotas VALUES (?, ?, ?, ?, ?, ?, ?, ?)
            ON CONFLICT (namespace) DO UPDATE SET cpu_millis = excluded.cpu_millis, memory_bytes = excluded.memory_bytes,
                apps = excluded.apps, tasks = excluded.tasks, volumes = excluded.volumes, version = excluded.version
            """,
            [
                change.namespace, limits.cpuMillis, limits.memoryBytes, limits.apps, limits.tasks, limits.volumes,
                version,
                now.milliseconds,
            ])
        try keepStorageLimits(limits, of: change.namespace)
        // Jobs that wait for room may have it now.
        touched.jobs = true
        return .done(known == nil ? .created : .changed)
    }

    func removeQuota(_ change: QuotaChange) throws -> Applied.Outcome {
        try db.run("DELETE FROM quotas WHERE namespace = ?", [change.namespace])
        guard db.changesCount > 0 else {
            return .refused(
                Problem(
                    .notFound, "namespace `\(change.namespace)` has no quota",
                    hint: "run `hivemind quota ls` to list the quotas"))
        }
        try keepStorageLimits(NamespaceQuota(), of: change.namespace)
        touched.jobs = true
        return .done(.changed)
    }

    private func keepStorageLimits(_ limits: NamespaceQuota, of namespace: String) throws {
        try db.run("DELETE FROM quota_limits WHERE namespace = ?", [namespace])
        for kind in StoredKind.allCases {
            guard let limit = limits[kind] else { continue }
            try db.run("INSERT INTO quota_limits VALUES (?, ?, ?)", [namespace, kind.rawValue, limit])
        }
    }

    /// Applies a change, unless a namespace would have more by it than it may. Whoever is refused has to take back what was written.
    func applyWithinQuota(_ change: Change) throws -> Applied.Outcome {
        let view = StateView(db: db)
        if case .stageFile(let upload) = change { return try stageWithinQuota(upload) }
        let impact = change.impact, kinds = impact.stores
        guard let namespace = impact.namespace, !kinds.isEmpty, let limits = try view.storageLimits(of: namespace)
        else { return try applyWithinTaskQuota(change, impact) }
        if case .putConfig(let put) = change, try !addsBytes(put) { return try apply(change) }
        let before = try view.stored(kinds, in: namespace)
        let outcome = try applyWithinTaskQuota(change, impact)
        guard case .done = outcome,
            let problem = limits.refusal(in: namespace, before: before, after: try view.stored(kinds, in: namespace))
        else { return outcome }
        return .refused(problem)
    }

    /// Uploads that wait for a deploy may be as large as the files of their kind. They are not added to those files, because a user
    /// cannot delete them.
    private func stageWithinQuota(_ upload: StageFile) throws -> Applied.Outcome {
        let outcome = try stageFile(upload), namespace = upload.file.namespace
        guard case .done = outcome, let limits = try StateView(db: db).storageLimits(of: namespace) else {
            return outcome
        }
        let bytes = try db.row(
            "SELECT sum(bytes) AS n FROM staged_files WHERE namespace = ? AND kind = ?",
            [namespace, upload.kind.rawValue])?.integer("n")
        let kind: StoredKind = upload.kind == .config ? .configBytes : .secretBytes
        return limits.refusal(in: namespace, before: [:], after: [kind: Int64(bytes ?? 0)]).map { .refused($0) }
            ?? outcome
    }

    /// False when it replaces a config that no app uses by one that is not larger. Measuring a namespace reads all its configs.
    private func addsBytes(_ put: PutConfig) throws -> Bool {
        let old = try db.row(
            """
            SELECT length(CAST(data AS BLOB)) AS n FROM configs WHERE namespace = ?1 AND name = ?2
                AND NOT EXISTS (SELECT 1 FROM config_versions WHERE namespace = ?1 AND name = ?2)
            """, [put.config.namespace, put.config.name])?.integer("n")
        return put.data.utf8.count > old ?? -1
    }

    /// Whether a quota can refuse the change because of the objects that it stores.
    func hasStorageLimits(for change: Change) throws -> Bool {
        let impact = change.impact
        guard let namespace = impact.namespace, !impact.stores.isEmpty else { return false }
        return try StateView(db: db).hasStorageLimits(namespace)
    }

    /// Why a schedule cannot queue another job; nil when it can.
    func refusal(ofQueueingIn namespace: String) throws -> Problem? {
        let view = StateView(db: db)
        guard let limits = try view.storageLimits(of: namespace) else { return nil }
        let before = try view.stored([.queuedJobs], in: namespace)
        return limits.refusal(in: namespace, before: before, after: before.mapValues { $0 + 1 })
    }

    private func applyWithinTaskQuota(_ change: Change, _ impact: ChangeImpact) throws -> Applied.Outcome {
        let view = StateView(db: db)
        if case .restoreVolume(let restore) = change, let problem = try refusal(ofCreating: restore) {
            return .refused(problem)
        }
        guard impact.grows, let namespace = impact.namespace, let quota = try view.quota(of: namespace) else {
            return try apply(change)
        }
        let before = try view.use(of: namespace)
        let outcome = try apply(change)
        guard case .done = outcome,
            let problem = quota.limits.refusal(in: namespace, before: before, after: try view.use(of: namespace))
        else { return outcome }
        return .refused(problem)
    }

    /// Only a new volume is judged: the old copy that the restore of a lost one leaves must not block a recovery.
    private func refusal(ofCreating restore: RestoreVolume) throws -> Problem? {
        let (view, key) = (StateView(db: db), restore.volume)
        guard restore.step == .begin || restore.step == .commit, let quota = try view.quota(of: key.namespace) else {
            return nil
        }
        let before = try view.use(of: key.namespace)
        var after = before
        after.volumes.insert(key.name)
        return quota.limits.refusal(in: key.namespace, before: before, after: after)
    }

    /// Why a job would wait for ever; nil when it has room as soon as others have ended.
    func refusal(ofEver job: JobSpec, in namespace: String) throws -> Problem? {
        try StateView(db: db).quota(of: namespace)?.limits.refusal(
            in: namespace, before: NamespaceUse(), after: NamespaceUse().adding(job, id: job.service.name))
    }
}
