// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Orchestrator
package import Secrets
internal import Store

/// Where a backup is being written.
enum BackupDestination: Sendable {
    case stream(any BackupTarget)
    case files(ResticRepository, name: String)

    var path: String {
        switch self {
        case .stream(let file): file.path
        case .files(let repository, let name): "\(repository.place)/\(name)"
        }
    }
}

/// A backup that can be read.
enum BackupContent: Sendable {
    case stream(any ContainerSession)
    case files(ResticRepository, snapshot: String)
}

/// Directories of this node, buckets and repositories of restic, as places for backups. What opens them is opened here when it is
/// needed, and nowhere kept.
package struct BackupPlaces: Sendable {
    /// This node may hear of a new secret a moment after the one that was asked.
    private static let patience = Duration.seconds(5)

    package let seal: ClusterSeal

    package init(seal: ClusterSeal) {
        self.seal = seal
    }

    /// - Parameter size: of the volume; nil when nobody knows.
    /// - Throws: `Problem` when nothing can be written there.
    func begin(_ name: String, of volume: ObjectKey, _ order: VolumeBackupOrder, size: Int64?) async throws
        -> BackupDestination
    {
        if let repository = try await repository(order.directory, order.bucket, volume, toWrite: true) {
            // The check costs a start of restic. It protects the app from a hook or a snapshot that would be in vain.
            if order.creates == true || order.before != nil || !BackupBaselines.has(volume, in: repository) {
                try await repository.prepare(creates: order.creates == true)
            }
            // During a rolling upgrade, a node of 0.5.0 could not restore the files.
            let takesFiles: Bool = try await seal.state.read { try $0.meta().level } >= .level9
            return takesFiles ? .files(repository, name: name) : .stream(try repository.upload(name))
        }
        guard let client = try await client(order.directory, order.bucket, volume) else {
            return .stream(try await VolumeFile.make(name, in: order.directory))
        }
        return .stream(
            try await BucketUpload.make(name, start: VolumeBackupPlan.nameStart(volume), in: client, size: size))
    }

    /// Whether backups can be written there.
    package func check(_ order: VolumeBackupOrder, for volume: ObjectKey) async throws {
        if let repository = try await repository(order.directory, order.bucket, volume, toWrite: true) {
            return try await repository.check(creates: order.creates == true)
        }
        guard let client = try await client(order.directory, order.bucket, volume) else {
            return try await VolumeFile.check(order.directory)
        }
        // An upload that never ends is no object.
        let name = "hivemind-check"
        do { try await client.abort(try await client.begin(name), name) } catch { throw client.problem(error) }
    }

    /// Newest first.
    /// - Parameter start: what their names start with; nil for the backups that are named after the volume.
    package func files(
        of volume: ObjectKey, in place: String, _ bucket: BucketAccess?, start: String? = nil
    ) async throws -> [VolumeBackupFile] {
        let start = start ?? VolumeBackupPlan.nameStart(volume)
        let found: [(name: String, bytes: Int64)]
        if let repository = try await repository(place, bucket, volume) {
            found = try await repository.snapshots().map { ($0.name, $0.bytes) }
        } else if let client = try await client(place, bucket, volume) {
            do { found = try await client.objects(start) } catch { throw client.problem(error) }
        } else {
            found = try await VolumeFile.list(start, in: place)
        }
        return found.compactMap { file in
            guard file.name.hasPrefix(start) else { return nil }
            return VolumeBackupPlan.file(at: "\(place)/\(file.name)", bytes: file.bytes)?.file
        }.sorted { $0.at > $1.at }
    }

    /// Whether a path names a file or object, and not a directory, prefix or repository. False if that cannot be told: listing
    /// the path then reports the fault.
    package func isFile(_ path: String, of volume: ObjectKey, _ bucket: BucketAccess?) async -> Bool {
        guard VolumeBackupOrder.isSealed(path) else { return await VolumeFile.isFile(path) }
        guard let place = try? BucketPlace(path), !place.prefix.isEmpty,
            let client = try? await client(VolumeBackupFile.place(of: path), bucket, volume)
        else { return false }
        // Some servers answer for a prefix as for an empty object.
        return ((try? await client.size(of: Self.name(path), tries: 1)) ?? 0) > 0
    }

    /// No error for those that are gone already.
    /// - Parameter isRequested: a user has asked for it, so it is not an expiry that can wait.
    /// - Returns: those that could not be removed, and why not.
    package func remove(
        _ files: [VolumeBackupFile], of volume: ObjectKey, isRequested: Bool = false
    ) async -> (left: [VolumeBackupFile], fault: (any Error)?) {
        var (left, fault) = ([VolumeBackupFile](), (any Error)?.none)
        for (place, files) in Dictionary(grouping: files, by: \.place) {
            do {
                // All volumes of a namespace share the cluster's repository, so the leader expires them together.
                if !isRequested, place.hasPrefix(ResticPlace.scheme), try await known(place, nil, volume).isOfCluster {
                    left += files
                    continue
                }
                if let repository = try await repository(place, nil, volume, toWrite: true) {
                    // All at once: each time it looks through all that is there.
                    try await repository.remove(Set(files.map { Self.name($0.path) }))
                    continue
                }
            } catch {
                left += files
                // Others back up into it for hours, perhaps. One that stays locked takes no backup either.
                if isRequested || (error as? Problem)?.code != .busy { fault = error }
                continue
            }
            for file in files {
                do { try await remove(file, of: volume) } catch {
                    left.append(file)
                    fault = error
                }
            }
        }
        return (left, fault)
    }

    private func remove(_ file: VolumeBackupFile, of volume: ObjectKey) async throws {
        guard let client = try await client(file.place, nil, volume) else {
            return try await VolumeFile.remove(file.path)
        }
        let name = Self.name(file.path)
        do { try await client.delete(name) } catch { throw client.problem(error, name) }
    }

    /// - Parameter snapshot: in a repository, if the caller has listed it.
    func open(
        _ path: String, of volume: ObjectKey, _ bucket: BucketAccess?, snapshot: (id: String, hasFiles: Bool)? = nil
    )
        async throws -> BackupContent
    {
        guard let repository = try await repository(VolumeBackupFile.place(of: path), bucket, volume) else {
            return .stream(try await openFile(path, of: volume, bucket))
        }
        var (id, hasFiles): (String, Bool) = snapshot ?? ("", false)
        if snapshot == nil {
            let found: ResticRepository.Snapshot = try await repository.snapshot(named: Self.name(path))
            (id, hasFiles) = (found.id, found.hasFiles)
        }
        return hasFiles
            ? .files(repository, snapshot: id) : .stream(try await repository.open(Self.name(path), snapshot: id))
    }

    /// - Returns: a session that gives all of a file or object.
    func openFile(_ path: String, of volume: ObjectKey, _ bucket: BucketAccess?) async throws -> any ContainerSession {
        if let client = try await client(VolumeBackupFile.place(of: path), bucket, volume) {
            let object = BucketObject(Self.name(path), in: client)
            return PieceSession { try await object.next() }
        }
        let file = try await StoredFile.open(path)
        return PieceSession { try await file.next() }
    }

    static func name(_ path: String) -> String {
        path.lastIndex(of: "/").map { String(path[path.index(after: $0)...]) } ?? path
    }

    // MARK: - What a secret opens

    /// Nil for what is no bucket.
    /// - Parameter access: nil for what is known of the place.
    private func client(_ place: String, _ access: BucketAccess?, _ volume: ObjectKey) async throws -> BucketClient? {
        guard place.hasPrefix(BucketPlace.scheme) else { return nil }
        let access = try await known(place, access, volume)
        let secret = volume.sibling(access.credentials)
        var client = try BucketClient(
            try BucketPlace(place), access, try BucketCredentials(try await open(secret), of: secret))
        (client.namespace, client.secret) = (volume.namespace, secret)
        return client
    }

    /// Nil for what is no repository of restic.
    private func repository(
        _ place: String, _ access: BucketAccess?, _ volume: ObjectKey, toWrite: Bool = false
    ) async throws -> ResticRepository? {
        guard place.hasPrefix(ResticPlace.scheme) else { return nil }
        let access = try await known(place, access, volume)
        if access.isOfCluster {
            return try await seal.openTarget(place, for: volume.namespace, toWrite: toWrite).repository()
        }
        let secret = volume.sibling(access.credentials)
        return ResticRepository(
            place: try ResticPlace(place), secret: secret, keys: try ResticSecret(try await open(secret), of: secret))
    }

    private func known(_ place: String, _ access: BucketAccess?, _ volume: ObjectKey) async throws -> BucketAccess {
        let known = try await seal.state.read { view in
            let row = try view.volumeBackup(of: volume, to: place)
            let places = try view.backupPlaces(namespace: volume.namespace, volume: volume.name)
            return row?.rule.bucket ?? places.first { $0.place == place }?.bucket
        }
        guard let access = access ?? known else {
            throw Problem(
                .notFound, "the credentials for `\(place)` are no longer configured",
                hint: "add --credentials SECRET to the command")
        }
        return access
    }

    private func open(_ secret: ObjectKey) async throws -> SecretBytes {
        let end = ContinuousClock.now + Self.patience
        while true {
            do { return try await openNow(secret) } catch {
                guard ContinuousClock.now < end else { throw error }
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    private func openNow(_ secret: ObjectKey) async throws -> SecretBytes {
        let (state, files) = (seal.state, seal.files)
        guard let row = try await state.read({ try $0.newestSecret(secret) }) else {
            throw Problem(
                .notFound, "secret `\(secret)` with the backup credentials does not exist",
                advice: "create it: \(FixAction(.secretSet, secret))")
        }
        do {
            return try await seal.open(
                SealCall.secret(SecretCall(secret: secret, version: row.version)), result: \.secret,
                here: { try SecretResponder(state: state, files: files).open(row) })
        } catch let fault as ClusterSeal.Fault {
            throw Problem(
                .busy, "no node with the cluster key can decrypt secret `\(secret)`\(fault.text)",
                hint: "run `hivemind node ls` to check that the voters are reachable")
        }
    }
}
