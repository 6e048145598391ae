// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BackupFormat
internal import ClusterAdmin
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import GitSources
internal import Images
internal import Model
internal import OfflineTools
internal import Replication
internal import Store
internal import VolumeData

/// Writes the state, the images and the projects' directories to the repository `cluster`, and reads them back. It holds one piece in memory.
struct StateBackup: Sendable {
    struct Outcome: Sendable {
        var entry: ClusterBackupEntry
        var backups: [ClusterBackupEntry]
        var bytes: Int64
        var images: [ClusterBackupImage]
        var missingImages: [ClusterBackupPiece]
        var hostPaths: [HostPath]
        var directories: [DirectoryBackup]
        var apps: BackedUpApps
        var expiryFailure: Reason?
    }

    let backend: NodeBackend
    let transfers: VolumeTransfers
    let setup: BackupSetup

    /// An image or directory that cannot be stored does not fail the backup of the state.
    func make(_ kind: ClusterBackupEntry.Kind) async throws -> Outcome {
        let target: OpenTarget = try await OpenTarget(setup, backend)
        try await target.connection.requireOwner(setup.clusterID)
        var repository: ClusterRepository = try await ClusterRepository(target.connection, key: target.key)
        // Restic does not upload data that its index lists, even if the file with that data is gone.
        let repairs: Bool = setup.status.test?.failure != nil
        if repairs { try await repository.restic.rebuildIndex() }
        let (images, missing) = try await storeImages(in: repository, again: repairs)
        let hostPaths: [HostPath] = try await HostPathSurvey(backend).hostPaths()
        let directories: [DirectoryBackup] = try await DirectoryArchives(
            backend: backend, transfers: transfers, repository: repository
        )
        .store(hostPaths, kind, earlier: setup.status.directories ?? [])

        try await target.connection.requireOwner(setup.clusterID)
        let (entry, tags) = repository.contents.next(
            kind, at: Clock.now(), images: images.map(\.digest), directories: directories.compactMap(\.fileName))
        let before: Set<ObjectKey> = try await backend.state.read { try $0.lastingApps() }
        let stream: BackupStream = try await ClusterSnapshots(backend).backup()
        // An app that was deleted meanwhile may be missing in this backup.
        let present: Set<ObjectKey> = try await backend.state.read { try $0.lastingApps() }.intersection(before)
        let apps: BackedUpApps = (setup.status.apps ?? BackedUpApps()).next(
            present: present, after: setup.status.backups.first, now: entry.at)
        let bytes: Int64 = try await repository.write(RepositoryContents.stateName(entry.id)) { take in
            try await BackupFile.produce(stream.reader, stream.worker, node: stream.node, take)
        }
        let manifest: ClusterManifest = ClusterManifest(
            clusterId: setup.clusterID, createdAt: entry.at, recoveryCode: Secret(target.key.recoveryCode),
            dataKey: target.keys.dataKey, rule: setup.rule, credentials: setup.stored.value.secret, images: images,
            directories: directories.nilIfEmpty, apps: apps)
        try await repository.write(RepositoryContents.manifestName(entry.id), tags: tags) { take in
            try await take(Array(try JSON.encode(manifest)))
        }

        var outcome: Outcome = Outcome(
            entry: entry, backups: [entry] + repository.backups, bytes: bytes, images: images, missingImages: missing,
            hostPaths: hostPaths, directories: directories, apps: apps)
        do {
            try await repository.refresh()
            let expired: [RepositoryContents.File] = repository.contents.expired(
                keep: setup.rule.retention, pinned: Set(apps.deleted.map(\.backup)))
            let leftovers: [String] = kind == .change ? [] : try await repository.restic.leftovers()
            try await target.connection.requireOwner(setup.clusterID)
            try await repository.restic.forget(
                expired.map(\.id) + leftovers, prunes: kind != .change, patience: .seconds(5))
            outcome.backups =
                RepositoryContents(files: repository.contents.files.filter { !expired.contains($0) }).backups
        } catch {
            try Task.checkCancellation()
            // Someone else has a lock. The next backup tries again.
            if !error.hasCode(.busy) { outcome.expiryFailure = VolumeCopy.fault(error) }
        }
        return outcome
    }

    private func storeImages(in repository: ClusterRepository, again: Bool) async throws
        -> (stored: [ClusterBackupImage], missing: [ClusterBackupPiece])
    {
        let (local, contents): (LocalImages, RepositoryContents) = (try await LocalImages(backend), repository.contents)
        var (stored, missing): ([ClusterBackupImage], [ClusterBackupPiece]) = ([], [])
        var written: Set<String> = []
        let previews: Set<String> = try await backend.state.read { try $0.previewNamespaces() }
        for held in local.images where held.users.isEmpty || !held.users.allSatisfy({ previews.contains($0.namespace) })
        {
            let image: ClusterBackupImage = held.image
            do {
                if !written.contains(image.digest), again || !contents.has(image: image.digest) {
                    try await store(held, in: repository)
                    written.insert(image.digest)
                }
                stored.append(image)
            } catch {
                try Task.checkCancellation()
                missing.append(ClusterBackupPiece(.image, image.name, .failed, reason: VolumeCopy.fault(error)))
            }
        }
        // The target may have the only copy: the image's node is down, or a restore has not reached it yet.
        stored += setup.status.images.filter { contents.has(image: $0.digest) }.compactMap(local.stillNeeded)
            .filter { !stored.contains($0) }
        missing += local.silent.map { node in
            let reason: Reason = Reason(
                .waiting, "the node does not respond, so images that only it has may be missing",
                hint: "hivemind why node \(node.name)")
            return ClusterBackupPiece(
                .image, "on node \(node.name)", node.liveness == .ready ? .failed : .skipped, reason: reason)
        }
        return (stored, missing)
    }

    private func store(_ held: LocalImages.Image, in repository: ClusterRepository) async throws {
        var failure: any Error = Problem(.notFound, "no node has the image")
        let own: NodeID = backend.identity.id
        for node in held.nodes.filter({ $0.id == own }) + held.nodes.filter({ $0.id != own }) {
            do {
                let archive: ImageArchiveStream = try await ImageArchives.open(held.image, on: node, backend)
                try await repository.write(RepositoryContents.imageName(held.image.digest)) { take in
                    try await archive.forEachPiece(take)
                }
                return
            } catch {
                try Task.checkCancellation()
                failure = error
            }
        }
        throw failure
    }

    /// Reads the newest backup from the target. Restic authenticates every block that it returns.
    /// - Returns: the ID of that backup, and the result for the state and for each image and directory.
    func test() async throws -> (backup: String, pieces: [ClusterBackupPiece]) {
        var pieces: [ClusterBackupPiece] = []
        let id: String = setup.status.backups.first?.id ?? ""
        do {
            let target: OpenTarget = try await OpenTarget(setup, backend)
            var repository: ClusterRepository = try await ClusterRepository(target.connection, key: target.key)
            repository.restic.usesCache = false
            guard let entry = repository.backups.first(where: { $0.id == id }) else {
                throw Problem(.notFound, "the newest backup of the state is missing in `\(setup.rule.target)`")
            }
            let manifest: ClusterManifest = try await repository.manifest(of: entry)
            var check: BackupCheck = BackupCheck()
            try await repository.read(RepositoryContents.stateName(entry.id)) { check.take($0) }
            let bytes: Int64 = Int64(clamping: try check.finish("the backup of the state").bytes)
            pieces.append(ClusterBackupPiece(.state, "cluster", .done, at: entry.at, bytes: bytes))
            var failures: [String: Reason] = [:]
            for digest in Set(manifest.images.map(\.digest)) {
                do { try await repository.read(RepositoryContents.imageName(digest)) { _ in } } catch {
                    try Task.checkCancellation()
                    failures[digest] = VolumeCopy.fault(error)
                }
            }
            pieces += manifest.images.map { image in
                ClusterBackupPiece(
                    .image, image.name, failures[image.digest] == nil ? .done : .failed, at: entry.at,
                    bytes: image.sizeBytes, reason: failures[image.digest])
            }
            for backup in manifest.directories ?? [] { pieces.append(try await test(backup, in: repository)) }
        } catch {
            try Task.checkCancellation()
            pieces = [ClusterBackupPiece(.state, "cluster", .failed, reason: VolumeCopy.fault(error))]
        }
        return (id, pieces)
    }

    private func test(_ backup: DirectoryBackup, in repository: ClusterRepository) async throws -> ClusterBackupPiece {
        var piece = ClusterBackupPiece(.volume, backup.path, .done, at: backup.file?.at, bytes: backup.file?.bytes)
        piece.hostPath = true
        guard let name = backup.fileName else { return piece.failed(Reason(.volumeFailed, "it has no backup")) }
        do { try await repository.read(name) { _ in } } catch {
            try Task.checkCancellation()
            return piece.failed(VolumeCopy.fault(error))
        }
        return piece
    }
}

extension LocalImages {
    /// An image of the previous backup, if it must stay although no node has listed it.
    fileprivate func stillNeeded(_ old: ClusterBackupImage) -> ClusterBackupImage? {
        var image: ClusterBackupImage = old
        let listed: [ClusterBackupImage] = images.map(\.image)
        if listed.contains(where: { $0.name == old.name && $0.digest != old.digest }) {
            // Its tag has moved on.
            image.name = "\((try? ImageReference(old.name).name) ?? old.name)@\(old.digest)"
        }
        guard silent.isEmpty else { return image }
        return !listed.contains { $0.digest == old.digest } && needs.contains(image.summary) ? image : nil
    }
}
