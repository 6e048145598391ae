// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Store
internal import VolumeData

/// Brings a project's directory or file back at its old path. It never replaces files.
struct DirectoryRestore: Sendable {
    let backend: NodeBackend
    let part: RestorePart
    let directory: RestorePart.Directory

    /// Nil for a part that is not a directory.
    init?(_ part: RestorePart, _ backend: NodeBackend) {
        guard let directory = part.directory else { return nil }
        (self.backend, self.part, self.directory) = (backend, part, directory)
    }

    /// The user has brought such files back already, for example from git.
    private static let kept: Reason = Reason(.completed, "it is mounted read-only and exists, so it stays as it is")

    private var path: String { part.item.name }

    var hint: Hint {
        let starts: Hint? = Hint.joined(directory.apps.map { "`\(FixAction(.appStart, $0))`" }, separator: " and ")
        let lead: String = "move any files at that path away; to keep them, or to do without the backup"
        return "\(lead), create the directory and run \(starts ?? "")"
    }

    func run(from repository: ClusterRepository, until limit: Timestamp?, _ transfers: VolumeTransfers) async throws
        -> RestorePart
    {
        guard let (snapshot, time) = repository.newestBackup(ofDirectory: path, until: limit) else {
            throw Problem(.notFound, "`\(repository.connection.target)` has no backup of it")
        }
        let node = try await node()
        if directory.isReadOnly == true, try await isOccupied(on: node) {
            return part.with(.done, Self.kept, at: Clock.now())
        }
        try await transfers.restoreHostPath(
            part.key, parents: directory.parents, isFile: directory.isFile, on: node, from: snapshot,
            in: repository.restic)
        var done = part.with(.done, nil, at: Clock.now())
        (done.item.dataAt, done.item.bytes) = (time, snapshot.bytes == 0 ? nil : snapshot.bytes)
        return done
    }

    /// Its line in a dry run.
    func plan(from repository: ClusterRepository, until limit: Timestamp?) async throws -> ClusterRestoreView.Item {
        let node = try await node()
        var item = part.item
        (item.node, item.dataAt) = (node.name, repository.newestBackup(ofDirectory: path, until: limit)?.at)
        if try await isOccupied(on: node) {
            let conflict = Reason(.waiting, "it already has files, and a restore does not overwrite them", advice: hint)
            item.reason = directory.isReadOnly == true ? Self.kept : conflict
        }
        return item
    }

    private func isOccupied(on node: NodeRow) async throws -> Bool {
        let call = ClusterBackupCall.inspectHostPaths([path])
        return try await backend.calls.ask(call, ofAny: node, deadline: .seconds(5)).hostPaths?.first?.hasFiles == true
    }

    private func node() async throws -> NodeRow {
        guard let node = try await backend.state.read({ try $0.node(directory.node) }), node.liveness != .down else {
            throw Problem(.conflict, "the node for its apps is not available")
        }
        return node
    }

    /// A user who starts one of its services has chosen the files that are there.
    static func fact(of path: String, _ directory: RestorePart.Directory, _ view: StateView) throws -> RestorePlan.Fact
    {
        let services = try directory.apps.flatMap { try view.services(of: $0) }.filter {
            !$0.removed && $0.spec.mounts(hostDirectory: path)
        }
        guard !services.isEmpty else { return .gone }
        // The restore itself starts the service of a database.
        let isStarted = try services.contains {
            try $0.spec.operatorName == nil && view.stopTime(of: $0.app) == nil
                && !view.stoppedServices(of: $0.app).contains($0.name)
        }
        return isStarted ? .present(nil) : .lost(nil)
    }
}
