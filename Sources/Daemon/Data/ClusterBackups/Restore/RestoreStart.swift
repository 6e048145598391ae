// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import OfflineTools
internal import Replication
internal import Store
internal import VolumeData

/// Handles a request for a restore on the leader. It checks the backup and imports its state, or resumes the restore
/// that has done so. Until the import commits, nothing changes in the cluster or in the target.
struct RestoreStart: Sendable {
    private static let listedBackupsMax: Int = 20

    let backend: NodeBackend
    let request: ClusterRestoreRequest
    /// That of the app in the backup.
    let namespace: String

    func run() async throws -> ClusterRestoreView {
        let scope: StateImporter.Scope = try scope()
        var name: String = RestoreRecord.wholeName
        if let app {
            name = RestoreRecord.name(ofCopy: ObjectKey(namespace: request.intoNamespace ?? namespace, name: app.name))
        }
        try await backend.readBarrier(.linearizable)
        let source: RestoreSource = try await RestoreSource(request, namespace: namespace, backend)
        let repository: ClusterRepository = try await source.open()
        let (earlier, hasObjects): (StoredRestore?, Bool) = try await backend.state.read { [name] view in
            let stored: StoredRestore? = try StoredRestore(name, view)
            // A deleted app may have left its volumes.
            if case .deletedApp(let app) = scope {
                return (stored, try stored?.record.value.isUndelete == true && view.app(app)?.deleting == false)
            }
            return (stored, try stored?.hasObjects(in: view) ?? false)
        }
        if let earlier, hasObjects { return try await resume(earlier, source, repository) }
        return try await ClusterRestores(backend).withRestoreScratch { directory in
            try await begin(name, scope, source, repository, replacing: earlier, in: directory)
        }
    }

    private func scope() throws -> StateImporter.Scope {
        guard request.credentials == nil || request.keys == nil else {
            throw Problem(.badRequest, "cannot use both `credentials` and `keys`", hint: "use only one of them")
        }
        if request.app == nil, request.intoNamespace == nil { return .everything }
        guard let app = request.app else {
            throw Problem(.badRequest, "`into_namespace` requires `app`", hint: "name the app to copy")
        }
        try Problem.at("app", Validation.name(app, kind: "app"))
        guard let into = request.intoNamespace else { return .deletedApp(ObjectKey(namespace: namespace, name: app)) }
        try Problem.at("into_namespace", Validation.name(into, kind: "namespace"))
        return .app(ObjectKey(namespace: namespace, name: app), into: into)
    }

    private var app: ObjectKey? { request.app.map { ObjectKey(namespace: namespace, name: $0) } }
    private var readers: [String: String] { app == nil ? [:] : [request.intoNamespace ?? namespace: namespace] }

    /// - Parameter backups: newest first.
    static func choose(among backups: [ClusterBackupEntry], _ request: ClusterRestoreRequest) throws(Problem)
        -> ClusterBackupEntry
    {
        let found: ClusterBackupEntry? = backups.first { backup in
            request.backup.map { $0 == backup.id } ?? (backup.at <= request.toTime ?? backup.at)
        }
        if let found { return found }
        let wanted: String =
            request.backup.map { " \(Validation.shown($0))" } ?? request.toTime.map { " from \($0) or earlier" } ?? ""
        let known: [String] = backups.prefix(listedBackupsMax).map { "\($0.id) (\($0.at))" }
        throw Problem(
            .notFound, "\(request.from.map { "`\($0)`" } ?? "the cluster") has no backup\(wanted)",
            hint: known.isEmpty
                ? "specify the target that `hivemind cluster backup --to` was given"
                : "its backups are \(known.joined(separator: ", "))")
    }

    // MARK: - A new restore

    private func begin(
        _ name: String, _ scope: StateImporter.Scope, _ source: RestoreSource, _ repository: ClusterRepository,
        replacing earlier: StoredRestore?, in directory: String
    ) async throws -> ClusterRestoreView {
        var search: DeletedAppSearch?
        if case .deletedApp(let app) = scope {
            search = try await DeletedAppSearch(app, in: source.connection.target, backend)
        }
        let newest: ClusterBackupEntry = try Self.choose(among: repository.backups, request)
        let own: String = try await backend.state.read { try $0.meta().clusterID }
        let needsDeadOwner: Bool = scope == .everything && request.force != true
        // It waits for the next sign of life, so it runs beside the download.
        async let owner: TargetNote? = needsDeadOwner ? source.connection.livingOwner(besides: own) : nil
        let (backup, manifest, old) = try await find(from: newest, search, repository, into: directory)
        defer { try? old.state.close() }
        let record: RestoreRecord = RestoreRecord(
            id: newID(), target: source.connection.target,
            backup: ClusterRestoreView.Backup(id: backup.id, at: backup.at), toTime: request.toTime, app: app,
            isUndelete: search == nil ? nil : true, startedAt: Clock.now())
        let saved: [DirectoryBackup] = (manifest.directories ?? []).filter { $0.file != nil }
        let directories: [DirectoryBackup] = try await search?.missing(saved) ?? saved
        let importer: StateImporter = StateImporter(
            backend: backend, old: old, key: try ClusterKey.parse(recoveryCode: manifest.recoveryCode.text),
            scope: scope, id: record.id, directories: directories.map(\.path))
        let planned: ImportReport = try await importer.check()
        let (history, cluster): (RestoreInventory.History, OldCluster) = try await old.state.read {
            (try RestoreInventory.History($0, target: record.target), try OldCluster($0))
        }
        let node: NodeRow? = needsDeadOwner && cluster.id != own ? await cluster.runningNode() : nil
        var evidence: String? = node.map { "its node `\($0.name)` answers at \($0.apiAddress)" }
        if evidence == nil, let sign = try await owner { evidence = "it wrote to `\(record.target)` at \(sign.at)" }
        let rejection: Problem? = evidence.map(Self.stillRunning)
        if let rejection, request.dryRun != true { throw rejection }
        let inventory: RestoreInventory = RestoreInventory(
            history: history, images: manifest.images,
            presentImages: try await LocalImages(backend).images.map(\.image),
            isCopy: request.intoNamespace != nil, now: Clock.now(), directories: directories,
            isUndelete: search != nil, stateTimes: repository.backups.map(\.at))
        if request.dryRun == true {
            var view = try await plan(name, record, planned, inventory, repository, manifest, search?.known?.deletedAt)
            if let rejection {
                view.notes.insert("a restore would be rejected now, because \(rejection.detail)", at: 0)
            }
            return view
        }
        if let earlier { try await ClusterRestores(backend).forget(earlier) }
        let sealed: String = try await source.sealed(backend)
        let target: ChangeRecords.Item = try await TargetAdoption(backend).sourceRecord(
            record.sourceKey, source.connection, manifest, readers: readers)
        _ = try await importer.run { report in
            var record: RestoreRecord = record
            record.notes = Array(report.notes.prefix(100))
            return try [target, RestoreRecord.records.put(name, record, sealed: sealed, if: .absent)]
                + inventory.parts(of: report).map {
                    try RestorePart.records.put(StoredRestore.key(of: $0, in: name), $0)
                }
        }
        return try await ClusterRestores(backend).restoreView(name)
    }

    /// Downloads `newest`, or for a deleted app the last backup that has it.
    private func find(
        from newest: ClusterBackupEntry, _ search: DeletedAppSearch?, _ repository: ClusterRepository,
        into directory: String
    ) async throws -> (ClusterBackupEntry, ClusterManifest, OldState) {
        guard let search, request.backup == nil else {
            let (manifest, old) = try await download(newest, repository, into: directory)
            return (newest, manifest, old)
        }
        for backup in search.candidates(from: newest, among: repository.backups) {
            let (manifest, old) = try await download(backup, repository, into: directory)
            if try await old.state.read({ try $0.app(search.app)?.deleting == false }) {
                return (backup, manifest, old)
            }
            try old.state.close()
        }
        throw Problem(
            .notFound, "no backup\(request.toTime.map { " from \($0) or earlier" } ?? "") has the app `\(search.app)`",
            hint: "check its name and namespace; `hivemind cluster backup ls` lists the deleted apps")
    }

    private func download(_ backup: ClusterBackupEntry, _ repository: ClusterRepository, into directory: String)
        async throws -> (ClusterManifest, OldState)
    {
        do {
            async let manifest: ClusterManifest = repository.manifest(of: backup)
            let file: String = try await repository.downloadState(of: backup, into: directory)
            return (try await manifest, try await OldState(backup: file, scratch: directory))
        } catch {
            try Task.checkCancellation()
            let problem: Problem? = error as? Problem
            let older: ClusterBackupEntry? = repository.backups.drop { $0 != backup }.dropFirst().first
            let hints: [Hint?] = [
                problem?.advice, older.map { "to restore the state of \($0.at), add --backup \($0.id)" },
            ]
            throw Problem(
                problem?.code ?? .conflict,
                "cannot read the backup \(backup.id) of \(backup.at): \(failureText(error))",
                advice: Hint.joined(hints) ?? "repair the target, then run the same command again")
        }
    }

    private static func stillRunning(_ evidence: String) -> Problem {
        Problem(
            .conflict, "the cluster that wrote the backup is still running: \(evidence)",
            hint: "stop it first, or both clusters will run the apps; add --force to restore anyway, or restore a copy "
                + "of one app with --app and --into-namespace")
    }

    /// The reply to a dry run. It shows which backup each volume would get.
    /// - Parameter deletedAt: of a deleted app.
    private func plan(
        _ name: String, _ record: RestoreRecord, _ report: ImportReport, _ inventory: RestoreInventory,
        _ repository: ClusterRepository, _ manifest: ClusterManifest, _ deletedAt: Timestamp?
    ) async throws -> ClusterRestoreView {
        var parts: [RestorePart] = inventory.parts(of: report)
        let keys: TargetKeys = TargetKeys(credentials: nil, dataKey: manifest.dataKey)
        var times: [DataID: Timestamp] = [:]
        for source in Set(parts.compactMap(\.volume?.sourceNamespace)) {
            let found: NewestBackups = try await repository.connection.newestBackups(
                in: source, password: keys.password(of: ClusterTarget.volumesPath(source)), until: record.toTime)
            times.merge(found.mapValues(\.file.at), uniquingKeysWith: max)
        }
        for index in parts.indices {
            if let directory = DirectoryRestore(parts[index], backend) {
                parts[index].item = try await directory.plan(from: repository, until: record.toTime)
            }
            guard let volume = parts[index].volume else { continue }
            parts[index].item.dataAt = volume.data.compactMap { times[$0] }.max()
            if parts[index].item.dataAt == nil {
                parts[index].item.reason = Reason(.waiting, volume.withoutBackup.text)
            }
        }
        var view: ClusterRestoreView = ClusterRestoreView(
            name: name, from: record.target.url, state: .planned, backup: record.backup, items: parts.map(\.item))
        view.notes = report.notes
        // A database archives its commits for as long as its cluster gives signs of life.
        let alive: Timestamp? = try await repository.connection.read(.alive)?.at
        let end: Timestamp =
            deletedAt ?? max(alive ?? record.backup.at, repository.backups.first?.at ?? record.backup.at)
        view.summarize(parts, databasesAt: min(end, record.toTime ?? end))
        view.backups = repository.backups.prefix(Self.listedBackupsMax).map { .init(id: $0.id, at: $0.at) }
        return view
    }

    // MARK: - The same command again

    /// Takes the request's keys and time, and retries the parts that have failed.
    private func resume(_ earlier: StoredRestore, _ source: RestoreSource, _ repository: ClusterRepository) async throws
        -> ClusterRestoreView
    {
        let before: RestoreRecord = earlier.record.value
        let isFinished: Bool = before.finishedAt != nil
        // Another time is the way out of a failure. Otherwise it would mix data of two times unnoticed.
        let hasFailed: Bool = earlier.parts.contains { $0.value.item.state == .failed }
        guard before.target.url == source.connection.target.url, before.app == app,
            request.backup ?? before.backup.id == before.backup.id, hasFailed || request.toTime == before.toTime
        else {
            throw Problem(
                .conflict,
                "\(request.intoNamespace.map { "namespace `\($0)`" } ?? app.map { "namespace `\($0.namespace)`" } ?? "this cluster") is not empty: it has the restore "
                    + "of backup \(before.backup.id) from `\(before.target)`"
                    + (before.toTime.map { " with --to-time \($0)" } ?? ""),
                hint:
                    "use \(app == nil ? "an empty cluster" : "another namespace"), or delete the restored apps and volumes"
            )
        }
        if isFinished { return try await ClusterRestores(backend).restoreView(earlier.name) }
        if request.dryRun == true {
            var view: ClusterRestoreView = try await ClusterRestores(backend).restoreView(earlier.name)
            (view.state, view.items) = (.planned, view.items.filter { $0.state != .done && $0.state != .skipped })
            return view
        }
        let sealed: String = try await source.sealed(backend)
        let target: ChangeRecords.Item = try await TargetAdoption(backend).sourceRecord(
            before.sourceKey, source.connection, try await repository.manifest(for: before), readers: readers)
        try await backend.updateRecords(of: "the restore") { () -> (ChangeRecords?, Void) in
            guard let stored = try await backend.state.read({ try StoredRestore(earlier.name, $0) }),
                stored.record.value.finishedAt == nil
            else { return (nil, ()) }
            var record: RestoreRecord = stored.record.value
            (record.target, record.toTime) = (source.connection.target, request.toTime)
            (record.adoptionFault, record.adoptionFailedAt) = (nil, nil)
            let retried: [ChangeRecords.Item] = try stored.parts.filter { $0.value.item.state == .failed }.map {
                try $0.replaced(by: $0.value.retried(at: Clock.now()))
            }
            let head: ChangeRecords.Item = try RestoreRecord.records.put(
                stored.name, record, sealed: sealed, over: stored.record)
            return (ChangeRecords([head, target] + retried), ())
        }
        return try await ClusterRestores(backend).restoreView(earlier.name)
    }
}

extension RestorePart {
    /// An app that was started already only gets more time.
    func retried(at now: Timestamp) -> RestorePart {
        var part: RestorePart = with(app?.isStarted == true ? .running : .waiting, nil, at: now)
        (part.node, part.term, part.item.node, part.item.bytes) = (nil, nil, nil, nil)
        part.database?.retries = true
        part.database?.firstFailure = nil
        return part
    }
}

extension RestorePart.Volume.Fallback {
    var text: String {
        switch self {
        case .stayLost: "the target has no backup of it, so it stays lost"
        case .startEmpty: "it was excluded from the cluster's backups, so it starts empty"
        case .useOwnBackups: "it is restored from its own backups"
        case .rebuild: "the target has no copy of it, so only the backups of its database have its data"
        case .skip: "the target has no copy of this database, so it is restored from its own bucket"
        }
    }
}

extension StoredRestore {
    /// False once a user has deleted all that it restored. Another restore can then replace it.
    fileprivate func hasObjects(in view: StateView) throws -> Bool {
        let objects: [RestorePart] = parts.map(\.value).filter { $0.item.kind == .app || $0.item.kind == .volume }
        return try objects.isEmpty && record.value.finishedAt == nil
            || objects.contains { try $0.item.kind == .app ? view.app($0.key) != nil : view.volume($0.key) != nil }
    }
}

extension ClusterRepository {
    /// The manifest of the restored backup, or the newest one if that has expired. All have the same data key.
    func manifest(for restore: RestoreRecord) async throws -> ClusterManifest {
        guard let backup = backups.first(where: { $0.id == restore.backup.id }) ?? backups.first else {
            throw Problem(.notFound, "`\(connection.target)` no longer contains a backup", hint: "repair the target")
        }
        return try await manifest(of: backup)
    }
}
