// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Replication
internal import VolumeData

/// The restic repository `cluster` in a target. Reading takes no lock and changes nothing.
struct ClusterRepository: Sendable {
    private static let manifestBytesMax: Int = 16 << 20

    let connection: TargetConnection
    var restic: ResticRepository
    /// Its password is the cluster's key, so only a voter may get it.
    let access: TargetAccess
    private var snapshots: [ResticRepository.Snapshot] = []

    /// Opens the repository and lists it.
    /// - Throws: `forbidden` for a wrong code or wrong credentials, `notFound` if the target has no cluster backup.
    init(_ connection: TargetConnection, key: ClusterKey, usesCache: Bool = true) async throws {
        self.connection = connection
        access = TargetAccess(
            connection: connection, path: ClusterTarget.statePath, password: Secret(key.recoveryCode), isWritable: true)
        restic = try connection.repository(access.path, password: access.password)
        restic.usesCache = usesCache
        // This fails within seconds and names the cause, where restic would retry for minutes.
        _ = try await connection.read(.owner)
        do { try await refresh() } catch  where error.hasCode(.forbidden) {
            throw Problem(
                .forbidden, "the recovery code does not open the backups in `\(connection.target)`",
                hint: "use the recovery code of the cluster that wrote them")
        } catch  where error.hasCode(.notFound) {
            throw Problem(
                .notFound, "`\(connection.target)` contains no cluster backup",
                hint: "specify the target that `hivemind cluster backup --to` was given")
        }
    }

    mutating func refresh() async throws { snapshots = try await restic.snapshots() }

    var contents: RepositoryContents {
        RepositoryContents(
            files: snapshots.map { RepositoryContents.File(id: $0.id, name: $0.name, tags: $0.tags ?? []) })
    }

    /// The complete backups of the state, newest first.
    var backups: [ClusterBackupEntry] { contents.backups }

    func manifest(of backup: ClusterBackupEntry) async throws -> ClusterManifest {
        var bytes: [UInt8] = []
        try await read(RepositoryContents.manifestName(backup.id)) {
            bytes += $0.prefix(Self.manifestBytesMax - bytes.count)
        }
        return try ClusterManifest.decode(bytes)
    }

    /// - Returns: the path of a file in the format of `cluster backup export`.
    func downloadState(of backup: ClusterBackupEntry, into directory: String) async throws -> String {
        try await restic.download(try snapshot(RepositoryContents.stateName(backup.id)), into: directory)
    }

    /// - Returns: the path of an OCI archive with one image, which may have no name.
    func downloadImage(_ digest: String, into directory: String) async throws -> String {
        try await restic.download(try snapshot(RepositoryContents.imageName(digest)), into: directory)
    }

    func newestBackup(ofDirectory path: String, until limit: Timestamp?) -> (
        snapshot: ResticRepository.Snapshot, at: Timestamp
    )? {
        // A file that no manifest lists is from an interrupted backup.
        let listed = Set(contents.files.flatMap { $0.values("directory") })
        let all = snapshots.filter { listed.contains($0.name) }.compactMap { snapshot in
            RepositoryContents.time(of: snapshot.name, directory: path).map { (snapshot: snapshot, at: $0) }
        }
        return all.filter { $0.at <= limit ?? $0.at }.max { $0.at < $1.at }
    }

    func read(_ name: String, _ take: ([UInt8]) async throws -> Void) async throws {
        try await restic.read(try snapshot(name), take)
    }

    /// - Parameter produce: passes the content to its argument, piece by piece.
    /// - Returns: the size.
    @discardableResult
    func write(
        _ name: String, tags: [String] = [], _ produce: (([UInt8]) async throws -> Void) async throws -> Void
    ) async throws -> Int64 {
        let upload: any BackupTarget = try restic.upload(name, tags: tags)
        var size: Int64 = 0
        do {
            try await produce { piece in
                size += Int64(piece.count)
                try await upload.write(piece)
            }
            try await upload.finish()
        } catch {
            await upload.discard()
            throw error
        }
        return size
    }

    private func snapshot(_ name: String) throws(Problem) -> ResticRepository.Snapshot {
        guard let found = snapshots.last(where: { $0.name == name }) else {
            throw Problem(
                .notFound, "`\(name)` is missing in the backups in `\(connection.target)`", hint: "use another backup")
        }
        return found
    }
}

extension TargetConnection {
    /// Finds out whether another cluster still uses the target. If its last sign of life is recent, this waits for the
    /// next one, for up to 25 seconds (150 for a `restic:` target).
    /// - Returns: the sign of life of a living owner.
    func livingOwner(besides own: String) async throws -> TargetNote? {
        guard let owner = try await read(.owner), owner.cluster != own, let first = try await read(.alive),
            first.cluster == owner.cluster
        else { return nil }
        // The clock of a new machine may be wrong, so the bucket's own times come first.
        let times: (written: String?, now: String?) = try await serverTimes(of: .alive)
        let age: Duration =
            Self.age(from: times.written, to: times.now) ?? .milliseconds(max(0, Clock.now() - first.at))
        let end: ContinuousClock.Instant = .now + noteInterval * 2.5 - age
        while ContinuousClock.now < end {
            try await Task.sleep(for: noteInterval / 10)
            if let next = try await read(.alive), next != first { return next }
        }
        return nil
    }

    /// The time between two HTTP dates.
    static func age(from start: String?, to end: String?) -> Duration? {
        let seconds: [Int] = [start, end].compactMap { RetryAfter.seconds($0 ?? "", now: Timestamp(milliseconds: 0)) }
        return seconds.count == 2 ? .seconds(max(0, seconds[1] - seconds[0])) : nil
    }
}
