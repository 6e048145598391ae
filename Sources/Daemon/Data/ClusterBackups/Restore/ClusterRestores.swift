// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Replication
internal import Secrets
internal import Store
internal import VolumeData

/// The reads, writes and files that the routes and the controllers of restores share.
struct ClusterRestores: Sendable {
    let backend: NodeBackend

    init(_ backend: NodeBackend) { self.backend = backend }

    func restoreView(_ name: String) async throws -> ClusterRestoreView {
        guard let stored = try await backend.state.read({ try StoredRestore(name, $0) }) else {
            throw Problem(
                .notFound, "no restore \(Validation.shown(name))", hint: "start one with `hivemind cluster restore`")
        }
        return stored.plan(now: Clock.now()).view(named: name)
    }

    func forget(_ restore: StoredRestore) async throws {
        try await releaseImport(restore.record.value.id)
        try await backend.writePrerequisite(.records(restore.deletion))
    }

    /// Lets the schedules, git sources and declarations of imported namespaces run.
    /// - Parameter namespaces: nil for all.
    func releaseImport(_ id: String, namespaces: [String]? = nil) async throws {
        try await backend.readBarrier(.linearizable)
        let change: ImportState? = try await backend.state.read {
            try $0.release(ofImport: id, namespaces: namespaces, now: Clock.now())
        }
        if let change { try await backend.writePrerequisite(.importState(change)) }
    }

    /// Lists the backups of a namespace's volumes in the source of a restore.
    /// - Parameter namespace: of this cluster; `source` is its name in the backup.
    /// - Returns: the newest backup of each body of data.
    func newestBackups(of restore: RestoreRecord, namespace: String, source: String) async throws -> NewestBackups {
        let access: TargetAccess = try await backend.seal.openTarget(
            restore.target.volumesPlace(source), for: namespace, toWrite: false)
        return try await access.connection.newestBackups(in: source, password: access.password, until: restore.toTime)
    }

    /// Downloads go below the data directory, because /tmp may be small or in memory.
    var restoreScratch: String { "\(backend.membership.dataDirectory)/restore-downloads" }

    /// Runs `body` with an empty directory that only root can read, and deletes it afterwards.
    func withRestoreScratch<Value>(_ body: (String) async throws -> Value) async throws -> Value {
        let directory: String = "\(restoreScratch)/\(newID())"
        do {
            try FileManager.default.createDirectory(
                atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        } catch {
            throw Problem(
                .noSpace, "cannot create `\(directory)` on node `\(backend.identity.name)`",
                hint: "free some space on its disk"
            )
        }
        // The next start of the daemon deletes what is left.
        defer { removeIfPossible(directory) }
        return try await body(directory)
    }
}
