// SPDX-License-Identifier: Apache-2.0
internal import Admission
internal import Backend
internal import Model
internal import Replication
internal import Store

/// Keeps the scanner's settings and results in feature records.
struct ScanStore: Sendable {
    /// The findings of the last scan.
    static let findings: RecordType<ScopedName, [ScanFinding]> = RecordType(
        "image_findings", coding: .snakeCase, owner: { .record(ScanRecord.records.id($0)) })
    static let notSetUp: Problem = Problem(
        .notFound, "image scanning is not set up", hint: "an admin sets it up with: hivemind image scanner set")

    let backend: NodeBackend

    func settings() async throws -> StoredRecord<NoKey, ScannerSettings>? {
        try await backend.state.read { try $0.get(ScannerSettings.record) }
    }

    func plan() async throws -> ScanPlan { try await backend.state.read { try Self.plan($0) } }

    /// - Parameter name: of the record; nil for the newest one of the digest that `namespace` may see.
    func details(digest: String, record name: String? = nil, in namespace: String?, now: Timestamp) async throws
        -> ImageScan
    {
        try await backend.state.read { view in
            let found: [ImageScan] = try Self.plan(view).scans(in: namespace, now: now).filter { scan in
                scan.digest == digest && scan.attemptedAt != nil
                    && (name == nil || name == ScanRecord.name(digest: digest, owner: scan.owner))
            }
            guard var scan = found.max(by: { ($0.attemptedAt ?? now) < ($1.attemptedAt ?? now) }) else {
                throw Problem(
                    .notFound, "no scan of \(Validation.shown(digest))",
                    hint: "run `hivemind image scan ls` to list them"
                )
            }
            scan.findings = try view.get(Self.findings, ScopedName(owner: scan.owner, name: digest))?.value
            return scan
        }
    }

    /// Stores an attempt. A failed one keeps the earlier result and its findings.
    func save(_ attempt: ScanRecord, findings: [ScanFinding]?) async throws {
        try await backend.updateRecords(of: "the scan of `\(attempt.image)`", as: .duty("image scans")) {
            (try await backend.state.read { try Self.change(attempt, findings, $0) }, ())
        }
    }

    func deleteAll() async throws -> UInt64 {
        let item: ChangeRecords.Item = ScannerSettings.record.delete(NoKey())
        let names: [ScopedName] = try await backend.state.read { try $0.keys(ScanRecord.records) }
        return try await backend.write(.records([item] + Self.deleting(names))).index
    }

    private static func deleting(_ names: [ScopedName]) -> [ChangeRecords.Item] {
        names.flatMap { [ScanRecord.records.delete($0), findings.delete($0)] }
    }

    private static func change(_ attempt: ScanRecord, _ findings: [ScanFinding]?, _ view: StateView) throws
        -> ChangeRecords
    {
        let plan: ScanPlan = try plan(view)
        guard plan.settings != nil else { throw notSetUp }
        let key = ScopedName(owner: attempt.owner, name: attempt.digest)
        let stored = try view.get(ScanRecord.records, key)
        let before: ScanRecord? = stored?.value
        var record: ScanRecord = attempt
        record.result = attempt.result ?? before?.result
        // Users look a result up by its tag.
        if attempt.image.contains("@"), let before { record.image = before.image }
        let earlier: [String] = (before?.namespaces ?? []).filter { !attempt.namespaces.contains($0) }
        record.namespaces = Array((earlier + attempt.namespaces).suffix(100))
        var items: [ChangeRecords.Item] = [try ScanRecord.records.put(key, record, over: stored)]
        if let findings { items.append(try Self.findings.put(key, findings)) }
        return ChangeRecords(items + deleting(plan.evictions(for: record).map { ScopedName($0) }))
    }

    private static func plan(_ view: StateView) throws -> ScanPlan {
        let jobs: Set<ObjectKey> = try view.jobKeys()
        var workloads: [(kind: String, key: ObjectKey, spec: ServiceSpec)] = []
        for row in try view.services() where !row.removed && !jobs.contains(row.app) {
            workloads.append(("app", row.app, row.spec))
        }
        // During a rollout, tasks also run the previous release.
        for task in try view.tasks() where task.goal == .run && task.status.state <= .running {
            workloads.append((jobs.contains(task.app) ? "job" : "app", task.app, task.spec))
        }
        for job in try view.comingJobs() { workloads.append((job.isSchedule ? "cron" : "job", job.key, job.spec)) }
        var names: [String: String] = [:]
        var seen: Set<ImageUse> = []
        var uses: [ImageUse] = []
        for (kind, key, spec) in workloads where key.namespace != ScannerSettings.namespace || kind != "job" {
            for container in spec.containers {
                let name: String = names[container.image] ?? NodeBackend.fullName(container.image)
                names[container.image] = name
                let use: ImageUse = ImageUse(
                    kind: kind, key: key, image: name, digest: container.imageDigest, owner: container.imageOwner)
                if seen.insert(use).inserted { uses.append(use) }
            }
        }
        return ScanPlan(
            settings: try view.get(ScannerSettings.record)?.value,
            records: try view.list(ScanRecord.records).map(\.value), uses: uses)
    }
}
