// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Model
internal import Sessions
internal import Store

/// Opens a directory of a node for the cluster's backups. The name in a key is its path. It needs feature level 8.
///
/// No API route makes these calls, so a token that may read or restore volumes gets no access to the host.
package enum HostDirectoryCall: Codable, Sendable {
    /// The files as a tar stream. If that succeeds, the error output is a `HostDirectoryCopy`.
    case read(ObjectKey)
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
        case .restore(let key, let parents, let isFile):
            try await calls.state.read { try $0.checkMounted(key) }
            let staged = try await DaemonSupport.Thread.value {
                Result { try StagedDirectory(for: key.name, parents: parents) }
            }.get()
            let discard: @Sendable () async -> Void = { await DaemonSupport.Thread.value { staged.discard() } }
            let commit: @Sendable () async throws -> Void = {
                try await DaemonSupport.Thread.value { Result { try staged.commit(isFile: isFile == true) } }.get()
            }
            do {
                let files = try await runtime.openFiles(of: key, below: staged.path, .write)
                return VolumeReplacement(files, commit: commit, discard: discard)
            } catch {
                await discard()
                throw error
            }
        }
    }
}

extension ResticRepository {
    /// Writes a snapshot to the session of a `HostDirectoryCall.restore`, and closes that session.
    package func restore(_ snapshot: Snapshot, of key: ObjectKey, into sink: any ContainerSession) async throws {
        var repository = self
        // A cluster that died may have left a lock.
        repository.locksToRead = false
        let source: any ContainerSession
        do { source = try await repository.open(snapshot.name, snapshot: snapshot.id) } catch {
            await sink.close()
            throw error
        }
        try await VolumeStream.pour(
            key, source, from: "the backup location", into: sink, complaint: "cannot write the files of `\(key.name)`",
            count: { _ in })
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
