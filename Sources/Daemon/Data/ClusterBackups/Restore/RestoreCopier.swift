// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
package import Control
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Orchestrator
package import Replication
package import Store
internal import Synchronization
package import VolumeData

/// Copies the images, volumes and directories that `RestoreController` has set running. The key is the record of a part.
package struct RestoreCopier: Controller {
    package struct Memory: Sendable {
        /// When this leader's attempts began to fail.
        var failingSince: ContinuousClock.Instant?
    }

    private typealias Stored = StoredRecord<String, RestorePart>

    package static let name: String = "cluster_restore_copies"
    /// Enough for a node to restart, and to end the session that a previous leader has left there.
    private static let patience: Duration = .seconds(60)

    let backend: NodeBackend
    let transfers: VolumeTransfers
    /// The copies share one listing of a repository, because each run of restic takes half a second of CPU time.
    private let repositories: SharedAnswers<String, ClusterRepository> = .init(countMax: 16, kept: .seconds(300))
    private let listings: SharedAnswers<String, NewestBackups> = .init(countMax: 256, kept: .seconds(300))

    package init(backend: NodeBackend, transfers: VolumeTransfers) {
        self.backend = backend
        self.transfers = transfers
    }

    /// The plan limits the copies, and restic's silence ends one that hangs.
    package var limits: WorkLimits { WorkLimits(workers: 32, workersPerNamespace: 32, deadline: nil) }

    package func allKeys(in state: StateView) throws -> [String] {
        try state.list(RestorePart.records).filter { Self.isCopied($0.value) }.map(\.key)
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [String] {
        try touched.keys(RestorePart.records).filter {
            try state.get(RestorePart.records, $0).map { Self.isCopied($0.value) } ?? false
        }
    }

    package func subject(of key: String) -> ControllerSubject {
        ControllerSubject(kind: "restore", name: StoredRestore.name(ofPart: key))
    }

    package func makeMemory() -> Memory { Memory() }

    private static func isCopied(_ part: RestorePart) -> Bool {
        part.item.state == .running && (part.item.kind == .image || part.item.kind == .volume)
    }

    package func reconcile(_ key: String, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        let (stored, restore): (Stored?, StoredRecord<String, RestoreRecord>?) = try await backend.state.read {
            (try $0.get(RestorePart.records, key), try $0.get(RestoreRecord.records, StoredRestore.name(ofPart: key)))
        }
        guard let part = stored?.value, let restore, Self.isCopied(part) else { return .done }
        var next: RestorePart
        do {
            if let volume = part.volume {
                next = try await copy(volume, of: part, key: key, restore.value)
            } else if let directory = DirectoryRestore(part, backend) {
                next = try await directory.run(
                    from: try await repository(of: restore), until: restore.value.toTime, transfers)
            } else {
                next = try await ImageCaller.$isTrusted.withValue(part.isTrusted == true) {
                    try await copyImage(part, restore)
                }
            }
        } catch {
            // A user may repair the target, and a living cluster expires backups.
            repositories.forgetAll()
            listings.forgetAll()
            try Task.checkCancellation()
            let since: ContinuousClock.Instant = memory.failingSince ?? .now
            let isTransient: Bool =
                error is PeerError || (error as? Problem)?.isTransient == true || part.term != leader.term
            // The end of a session on a restarted node looks like any other error, so each gets a second attempt.
            if memory.failingSince == nil || isTransient && .now - since < Self.patience {
                memory.failingSince = since
                return .after(.seconds(2))
            }
            next = part.with(.failed, Reason(restoreFailure: error, advice: hint(for: part)), at: Clock.now())
        }
        next.since = Clock.now()
        try await update(key) { [next] in $0 = next }
        return .done
    }

    private func repository(of restore: StoredRecord<String, RestoreRecord>) async throws -> ClusterRepository {
        try await repositories.answer(to: restore.value.id) { try await RestoreSource(restore, backend).open() }
    }

    private func hint(for part: RestorePart) -> Hint {
        if let directory = DirectoryRestore(part, backend) { return directory.hint }
        guard part.item.kind == .volume else {
            return "repair the target, or import the image with `hivemind image import`"
        }
        var empty: FixAction = .emptyRestore(ofVolume: part.key)
        if let database: String = part.volume?.database {
            empty = FixAction(
                .databaseRestore, [database], namespace: part.key.namespace, options: [("empty", "")],
                label: "Restore database \(database) without its data")
        }
        return "for an older backup add --to-time TIME; to start without the data: \(empty)"
    }

    /// Does nothing if the part was skipped meanwhile.
    private func update(_ key: String, _ change: (inout RestorePart) -> Void) async throws {
        try await backend.updateRecords(of: "the restore") { () -> (ChangeRecords?, Void) in
            guard let stored = try await backend.state.read({ try $0.get(RestorePart.records, key) }),
                Self.isCopied(stored.value)
            else { return (nil, ()) }
            var part: RestorePart = stored.value
            change(&part)
            return (part == stored.value ? nil : ChangeRecords([try stored.replaced(by: part)]), ())
        }
    }

    // MARK: - Images

    /// The other nodes fetch the image from this one.
    private func copyImage(_ part: RestorePart, _ restore: StoredRecord<String, RestoreRecord>) async throws
        -> RestorePart
    {
        var done: RestorePart = part.with(.done, nil, at: Clock.now())
        done.item.node = backend.identity.name
        let (name, digest): (String, String) = (part.item.name, part.digest ?? "")
        let present: [ImageSummary] = try await backend.effects.runtime.images().filter { $0.digest == digest }
        if present.contains(where: { $0.name == name }) { return done }
        // A name with a digest cannot be a tag. The download below works for it too.
        if let other = present.first, let tagged = try? await ImageLibrary(backend).tagImage(other.name, as: name) {
            done.item.bytes = tagged.sizeBytes
            return done
        }
        let repository: ClusterRepository = try await repository(of: restore)
        let images: [ImageSummary] = try await ClusterRestores(backend).withRestoreScratch { directory in
            let archive: String = try await repository.downloadImage(digest, into: directory)
            return try await ImageLibrary(backend).importImages(archive: archive, name: name) { _ in name }.items
        }
        if let other = images.first(where: { $0.digest != digest }) {
            throw Problem(.imageInvalid, "the backup has the image \(other.digest) in place of \(digest)")
        }
        done.item.bytes = images.first?.sizeBytes
        return done
    }

    // MARK: - Volumes

    private func copy(_ volume: RestorePart.Volume, of part: RestorePart, key: String, _ restore: RestoreRecord)
        async throws
        -> RestorePart
    {
        let (fact, node): (RestorePlan.Fact, NodeRow?) = try await backend.state.read { view in
            (try RestoreFacts.fact(ofVolume: part.key, [], view), try part.node.flatMap(view.node))
        }
        var done: RestorePart = part.with(.done, nil, at: Clock.now())
        func newest() async throws -> BackupSource? {
            let (namespace, source): (String, String) = (part.key.namespace, volume.sourceNamespace)
            let all: NewestBackups = try await listings.answer(
                to: "\(restore.id) \(source) \(restore.toTime?.milliseconds ?? 0)"
            ) {
                try await ClusterRestores(backend).newestBackups(of: restore, namespace: namespace, source: source)
            }
            return volume.data.compactMap { all[$0] }.max { $0.file.at < $1.file.at }
        }
        if case .present = fact {
            // The previous leader has copied it, but could not record that.
            done.item.dataAt = try await newest()?.file.at
            return done
        }
        guard let node, node.liveness != .down, node.availability == .active else {
            guard volume.pinnedNode == nil else {
                throw Problem(.conflict, "the node of its container is not available")
            }
            return part.retried(at: Clock.now())
        }
        func run(from place: String, _ chosen: BackupSource? = nil) async throws -> RestorePart {
            let request: VolumeRestoreRequest = VolumeRestoreRequest(
                from: place, bucket: chosen == nil ? nil : .ofCluster, node: node.name)
            let file: VolumeBackupFile? = try await self.restore(part.key, request, chosen, reportingTo: key)?.file
            // Restic lists no sizes before version 0.17.
            (done.item.dataAt, done.item.bytes) = (file?.at, file?.bytes == 0 ? nil : file?.bytes)
            return done
        }
        let prefersOwn: Bool = volume.isExcluded && volume.withoutBackup == .useOwnBackups
        // Only a listing may decide that there is no backup. A missing object must not start a volume empty.
        if !prefersOwn, let chosen = try await newest() {
            let place: String = restore.target.volumesPlace(volume.sourceNamespace)
            let result: RestorePart = try await run(from: place, chosen)
            // The place belongs to another namespace, or to other data.
            if restore.app != nil, restore.isUndelete != true {
                try await backend.write(.putBackupPlace(PutBackupPlace(volume: part.key, place: place, forgets: true)))
            }
            return result
        }
        switch volume.withoutBackup {
        case .stayLost: throw Problem(.notFound, "`\(restore.target)` has no backup of it, so it stays lost")
        case .skip: return done.with(.skipped, Reason(.completed, "the target has no copy of it"), at: Clock.now())
        case .useOwnBackups:
            done.item.reason = Reason(
                .completed,
                "it was restored from a backup target of its own"
                    + (restore.toTime == nil ? "" : ", where --to-time does not apply"))
            return try await run(from: VolumeRestoreRequest.latest)
        case .startEmpty, .rebuild:
            let reason: Reason = Reason(.completed, volume.withoutBackup.text)
            return try await run(from: VolumeRestoreRequest.empty).with(.skipped, reason, at: Clock.now())
        }
    }

    private final class Counter: Sendable {
        let bytes: Atomic<Int64> = Atomic(0)
    }

    private func restore(
        _ volume: ObjectKey, _ request: VolumeRestoreRequest, _ chosen: BackupSource?,
        reportingTo key: String
    ) async throws
        -> VolumeRestoreOutcome?
    {
        let counter: Counter = Counter()
        return try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                while true {
                    try await Task.sleep(for: .seconds(5))
                    // Progress is not worth a failed copy.
                    try? await update(key) { $0.item.bytes = counter.bytes.load(ordering: .relaxed) }
                }
            }
            return try await transfers.completeRestore(volume, request, chosen: chosen) {
                counter.bytes.store($0, ordering: .relaxed)
            }
        }
    }
}
