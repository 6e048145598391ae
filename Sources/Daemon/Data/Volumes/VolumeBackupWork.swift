// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import FoundationEssentials
package import Logging
package import Model
internal import Orchestrator
internal import Sessions
package import Store

/// What a node is asked to do with backups of its volumes.
package enum VolumeBackupCall: Codable, Sendable {
    /// A session that makes one now, and ends with a `VolumeBackupOutcome`.
    case make(ObjectKey, VolumeBackupOrder)
    /// A session that puts the files of one in the place of those of the volume.
    case restore(ObjectKey, BackupSource)
    /// A session that restores one into a scratch volume, and ends with a `VolumeProof`.
    case prove(ObjectKey, BackupSource)
    /// A session that gives a backup from a directory there.
    case read(ObjectKey, path: String)
    /// What there is, in all places that are known.
    case look(ObjectKey)
    /// Whether one can be written.
    case check(ObjectKey, VolumeBackupOrder)
    /// The backups in one place: those of the volume, or else all of its namespace.
    case search(ObjectKey, place: String, BucketAccess?)
    /// A session that makes the node the home of a volume that is lost or absent.
    case recover(ObjectKey, RecoverySource)
    /// A session that gives the files of the volume as a tar stream: see `VolumeSnapshots.stream`.
    case stream(ObjectKey, freeze: Bool?)
    /// Deletes backups from their targets.
    case delete(ObjectKey, [VolumeBackupFile])
}

/// Where a volume that is lost or absent gets its files.
package enum RecoverySource: Codable, Sendable {
    case backup(BackupSource)
    /// The input of the session.
    case input
    case empty
}

/// A backup, and how to get at it.
package struct BackupSource: Codable, Sendable {
    package var file: VolumeBackupFile
    /// Nil for what is known of the place.
    package var bucket: BucketAccess?
    /// That has the file in a directory; nil for whoever is asked.
    package var node: NodeID?
    /// A newer backup that cannot be read.
    package var skipped: VolumeBackupFile?
    /// The ID that the volume gets; nil for new data.
    package var continues: DataID?
    /// See `VolumeRestoreOutcome.others`.
    package var others: [VolumeBackupFile]?
    /// The ID of its restic snapshot, if the caller has listed the repository.
    package var snapshot: String?
    /// That snapshot has the files themselves, and no tar stream.
    package var hasFiles: Bool?

    package init(
        file: VolumeBackupFile, bucket: BucketAccess? = nil, node: NodeID? = nil, skipped: VolumeBackupFile? = nil
    ) {
        self.skipped = skipped
        self.file = file
        self.bucket = bucket
        self.node = node
    }
}

/// What was found in one place.
package struct SeenBackups: Codable, Sendable {
    package var place: String
    package var files: [VolumeBackupFile]
    /// Why nobody could look.
    package var fault: Reason?
    /// The place of a search turned out to be a file or object.
    package var isFile: Bool?
}

/// Carries out what a node is asked about backups.
package struct VolumeBackupWork: Sendable {
    package enum Answer: Sendable {
        case session(any ContainerSession)
        case seen([SeenBackups])
        case done
    }

    private static let lookLimit = Duration.seconds(15)

    package let own: NodeID
    package let state: StateMachine
    package let runtime: any Runtime
    package let volumes: any VolumeDriver
    package let local: NodeVolumes
    package let places: BackupPlaces
    package let log: Logger

    package func carryOut(_ call: VolumeBackupCall) async throws -> Answer {
        switch call {
        case .make(let key, let order): return .session(make(key, order))
        case .restore(let key, let source): return .session(restore(key, source))
        case .prove(let key, let source): return .session(prove(key, source))
        case .read(let key, let path): return .session(try await places.openFile(path, of: key, nil))
        case .stream(let key, let freeze): return .session(try await local.snapshots.stream(key, freeze: freeze))
        case .look(let key): return .seen(try await look(key))
        case .search(let key, let place, let bucket): return .seen([try await search(key, in: place, bucket)])
        case .recover(let key, .input): return .session(try await local.restorer.open(key))
        case .recover(let key, .backup(let source)): return .session(restore(key, source, isRecovery: true))
        case .recover(let key, .empty):
            return .session(
                VolumeWork { _ in
                    try await local.restorer.startEmpty(key)
                    return nil
                })
        case .check(let key, let order):
            try await places.check(order, for: key)
            return .done
        case .delete(let key, let files):
            if let fault = await places.remove(files, of: key, isRequested: true).fault { throw fault }
            return .done
        }
    }

    private func make(_ key: ObjectKey, _ order: VolumeBackupOrder) -> any ContainerSession {
        VolumeWork { count in
            guard let node = try await state.read({ [own] in try $0.node(own) }) else {
                throw Problem(.notFound, "this node was removed from the cluster")
            }
            let run = VolumeBackupRun(
                node: node, state: state, runtime: runtime, volumes: volumes, places: places,
                shared: SharedSnapshot(of: [key], local.snapshots), log: log)
            return try Self.text(try await run.make(key, order, at: Clock.now(), count: count))
        }
    }

    private func restore(_ key: ObjectKey, _ source: BackupSource, isRecovery: Bool = false) -> any ContainerSession {
        VolumeWork { count in
            let filling: Filling = { try await unpack(key, source, into: $0, count: count) }
            let sink: any ContainerSession =
                try await isRecovery
                ? local.restorer.open(key, data: source.continues, filling: filling)
                : local.replaceFiles(of: key, data: source.continues, filling: filling)
            try await sink.complete()
            var outcome: VolumeRestoreOutcome = VolumeRestoreOutcome(file: source.file, skipped: source.skipped)
            outcome.others = source.others
            return try Self.text(outcome)
        }
    }

    private func unpack(
        _ key: ObjectKey, _ source: BackupSource, into directory: String, count: @escaping @Sendable (Int) -> Void
    ) async throws {
        switch try await open(key, source) {
        case .files(let repository, let snapshot): try await repository.restore(snapshot, into: directory, count: count)
        case .stream(let session):
            // Restic checks the content of a snapshot against its ID, so a second checksum would only cost time.
            let reading: any ContainerSession =
                source.snapshot == nil ? BackupReading(session, of: source.file) : session
            try await VolumeStream.unpack(
                key, reading, from: "the backup location", into: directory, runtime, count: count)
        }
    }

    private func prove(_ key: ObjectKey, _ source: BackupSource) -> any ContainerSession {
        VolumeWork { count in
            let proof = try await TestRestore(runtime: runtime, volumes: volumes, log: log)
                .prove(source.file, of: key, count: count, open: { try await self.open(key, source) })
            return try Self.text(proof)
        }
    }

    private static func text(_ value: some Encodable) throws -> String {
        String(utf8: try JSON.encode(value))
    }

    private func open(_ key: ObjectKey, _ source: BackupSource) async throws -> BackupContent {
        guard let id = source.node, id != own else {
            let snapshot: (String, Bool)? = source.snapshot.map { ($0, source.hasFiles == true) }
            return try await places.open(source.file.path, of: key, source.bucket, snapshot: snapshot)
        }
        guard let node = try await state.read({ try $0.node(id) }) else {
            throw Problem(.notFound, "the node that has `\(source.file.path)` was removed from the cluster")
        }
        return .stream(
            try await RemoteSession(VolumeCall.backups(.read(key, path: source.file.path)), on: node, local.calls))
    }

    private func search(_ key: ObjectKey, in place: String, _ bucket: BucketAccess?) async throws -> SeenBackups {
        if await places.isFile(place, of: key, bucket) { return SeenBackups(place: place, files: [], isFile: true) }
        do {
            let own = try await files(of: key, in: place, bucket)
            guard own.isEmpty else { return SeenBackups(place: place, files: own) }
            let all = try await places.files(of: key, in: place, bucket, start: "\(key.namespace).")
            return SeenBackups(place: place, files: all)
        } catch { return SeenBackups(place: place, files: [], fault: VolumeCopy.fault(error)) }
    }

    /// Also those that were made before the volume was renamed, and carry its former name.
    private func files(of key: ObjectKey, in place: String, _ bucket: BucketAccess?) async throws -> [VolumeBackupFile]
    {
        let known = Set(try await state.read { try $0.knownBackups(of: key) }.filter { $0.place == place }.map(\.path))
        let start = "\(place)/\(VolumeBackupPlan.nameStart(key))"
        let isRenamed = known.contains { !$0.hasPrefix(start) }
        return try await places.files(of: key, in: place, bucket, start: isRenamed ? "\(key.namespace)." : nil).filter {
            $0.path.hasPrefix(start) || known.contains($0.path)
        }
    }

    /// All places at the same time; one that does not answer holds up nobody for long.
    private func look(_ key: ObjectKey) async throws -> [SeenBackups] {
        let found = try await state.read { view in
            Set(try view.backupPlaces(namespace: key.namespace, volume: key.name).map(\.place))
                .union(try view.volumeBackups(of: key).map(\.rule.directory))
        }
        return await found.concurrentMap { await look(key, in: $0) }.sorted(on: \.place)
    }

    private func look(_ key: ObjectKey, in place: String) async -> SeenBackups {
        // A disk of the network may never answer, nor hear that nobody waits any more: a group would wait with it.
        let seen: SeenBackups? = await result(within: Self.lookLimit) { () -> SeenBackups in
            do { return SeenBackups(place: place, files: try await files(of: key, in: place, nil)) } catch {
                return SeenBackups(place: place, files: [], fault: VolumeCopy.fault(error))
            }
        }
        let silence: Problem = Problem(.timeout, "`\(place)` did not respond in time")
        return seen ?? SeenBackups(place: place, files: [], fault: VolumeCopy.fault(silence))
    }
}
