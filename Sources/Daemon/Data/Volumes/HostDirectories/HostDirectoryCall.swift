// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Model
internal import Sessions
package import Store

/// Opens a directory of a node for the cluster's backups. The name in a key is its path.
///
/// No API route makes these calls, so a token that may read or restore volumes gets no access to the host.
package enum HostDirectoryCall: Codable, Sendable {
    /// The files as a tar stream. If that succeeds, the error output is a `HostDirectoryCopy`.
    case read(ObjectKey)
    /// Gives restic the files, and ends with their size. Needs feature level 9.
    case backUp(ObjectKey, name: String, host: String, TargetAccess)
    /// Takes a tar stream. The directory must be missing or empty. A single file needs feature level 9.
    case restore(ObjectKey, parents: [HostPathFacts.Parent], isFile: Bool?)
}

package struct HostDirectoryCopy: Codable, Sendable {
    package var consistency: CopyConsistency
    /// Only from a node of 0.5.0: why the files are not from one instant.
    package var fault: Reason?
}

extension NodeVolumes {
    package func open(_ call: HostDirectoryCall) async throws -> any ContainerSession {
        switch call {
        case .read(let key): return try await snapshots.ofHostDirectories.stream(key, freeze: nil)
        case .backUp(let key, let name, let host, let access):
            let snapshots: VolumeSnapshots = snapshots.ofHostDirectories
            return VolumeWork { count in
                let repository: ResticRepository = try access.repository()
                let baseline: Int = BackupBaselines.take(key, in: repository)
                let source: VolumeSource = try await snapshots.take(.init(key: key, baseline: baseline))
                let result: Result<Int64, any Error> = await Result.catching {
                    try await repository.backUp(source, of: snapshots, as: name, host: host, progress: count)
                }
                await snapshots.discard(source)
                return "\(try result.get())"
            }
        case .restore(let key, let parents, let isFile):
            return try await restore(key, parents: parents, isFile: isFile == true, filling: nil)
        }
    }

    fileprivate func restore(_ key: ObjectKey, parents: [HostPathFacts.Parent], isFile: Bool, filling: Filling?)
        async throws -> any ContainerSession
    {
        try await calls.state.read { try $0.checkMounted(key) }
        let staged = try await DaemonSupport.Thread.value {
            Result { try StagedDirectory(for: key.name, parents: parents) }
        }.get()
        let discard: @Sendable () async -> Void = { await DaemonSupport.Thread.value { staged.discard() } }
        let commit: @Sendable () async throws -> Void = {
            try await DaemonSupport.Thread.value { Result { try staged.commit(isFile: isFile) } }.get()
        }
        do {
            let files = try await runtime.fill(staged.path, of: key, with: filling)
            return VolumeReplacement(files, commit: commit, discard: discard)
        } catch {
            await discard()
            throw error
        }
    }
}

extension VolumeTransfers {
    /// Brings a host path back on a node. Only this node gets the key of the repository.
    package func restoreHostPath(
        _ key: ObjectKey, parents: [HostPathFacts.Parent], isFile: Bool?, on node: NodeRow,
        from snapshot: ResticRepository.Snapshot, in source: ResticRepository
    ) async throws {
        var repository: ResticRepository = source
        // A cluster that died may have left a lock.
        repository.locksToRead = false
        let filling: Filling = { [repository] in try await repository.restore(snapshot.id, into: $0) { _ in } }
        if snapshot.hasFiles, node.id == local.own {
            try await local.restore(key, parents: parents, isFile: isFile == true, filling: filling).complete()
            return
        }
        let scratch: ObjectKey = ScratchVolumes.newKey(for: .test)
        var failure: (any Error)?
        do {
            let stream: any ContainerSession
            if snapshot.hasFiles {
                let directory: String = try await local.volumes.ensure(scratch).path
                try await filling(directory)
                stream = try await local.runtime.openFiles(of: key, below: directory, .read)
            } else {
                stream = try await repository.open(snapshot.name, snapshot: snapshot.id)
            }
            let sink: any ContainerSession
            do { sink = try await openHostDirectory(.restore(key, parents: parents, isFile: isFile), on: node) } catch {
                await stream.close()
                throw error
            }
            try await VolumeStream.pour(
                key, stream, from: "the backup location", into: sink,
                complaint: "cannot write the files of `\(key.name)`", count: { _ in })
        } catch { failure = error }
        await ScratchVolumes(volumes: local.volumes, log: local.log).remove(scratch)
        if let failure { throw failure }
    }
}

extension StateView {
    /// A node opens only the host paths that a service mounts anyway.
    func checkMounted(_ directory: ObjectKey) throws {
        let mounts = try services().filter { !$0.removed }.flatMap(\.spec.mounts)
        guard mounts.contains(where: { $0.source == .bind(directory.name) }) else {
            throw Problem(.notFound, "no app mounts the host path \(Validation.shown(directory.name))")
        }
    }
}

extension ObjectKey {
    /// No volume's name has a slash.
    var isHostDirectory: Bool { name.utf8.first == UInt8(ascii: "/") }
}

extension TaskRow {
    /// False for the key of a volume.
    package func writes(toHostDirectory key: ObjectKey) -> Bool {
        key.isHostDirectory && app.namespace == key.namespace
            && ownSpec.mounts.contains { mount in
                guard !mount.readOnly, case .bind(let path) = mount.source else { return false }
                return path.isWithin(directory: key.name)
            }
    }
}
