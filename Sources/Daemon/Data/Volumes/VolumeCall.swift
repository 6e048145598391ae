// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Raft
package import Replication
package import Sessions
package import Store

/// Calls about a node's volumes and their backups.
package enum VolumeCall: NodeCall {
    /// Where the data of volumes lies there, and how much it is if that is to be measured.
    case volumes(VolumesCall)
    /// Opens a session for all files of a volume there.
    case openVolume(ObjectKey, FilePurpose)
    /// What is in a directory of a volume there.
    case listFiles(ObjectKey, path: String)
    /// The entries of a directory of that node.
    case listHostFiles(path: String)
    /// Copies all files of a volume of any node into a new one there. The session ends when that is over.
    case cloneVolume(ObjectKey, into: ObjectKey, freeze: Bool?)
    /// Backups of volumes there.
    case backups(VolumeBackupCall)
    /// These three work on one file of a volume there.
    case readVolumeFile(ObjectKey, path: String)
    case deleteVolumeFile(ObjectKey, path: String)
    /// Opens a session whose input becomes the file.
    case putVolumeFile(ObjectKey, path: String, condition: Precondition)
    /// Opens a session for a directory of a Compose project there.
    case openHostDirectory(HostDirectoryCall)

    package struct Answer: SessionAnswer {
        package var session: UInt64?
        package var volumes: [VolumeFacts]?
        package var backups: [SeenBackups]?
        package var files: VolumeFilesView?
        package var file: VolumeFileContent?
    }
}

package struct VolumesCall: Codable, Sendable {
    /// Volumes of that node alone.
    package var keys: [ObjectKey]
    var isMeasured: Bool
}

package struct VolumeFacts: Codable, Sendable {
    package var key: ObjectKey
    package var path: String
    package var usedBytes: Int64?
    /// Another file system is mounted at the path.
    package var isMount: Bool?
}

extension VolumeCall {
    package static func register(with calls: NodeCalls, local: NodeVolumes, sessions: ServedSessions) {
        calls.register(Self.self) { call, member in
            switch call {
            case .volumes(let call): return Answer(volumes: try await local.ownVolumes(call))
            case .listFiles(let key, let path): return Answer(files: try await local.listFiles(key, path))
            case .listHostFiles(let path): return Answer(files: try await local.listHostFiles(path))
            case .readVolumeFile(let key, let path): return Answer(file: try await local.edit(key, path).read())
            case .deleteVolumeFile(let key, let path):
                try await local.checkEditable(key)
                try await local.edit(key, path).delete()
                return Answer()
            case .putVolumeFile(let key, let path, let condition):
                return Answer(
                    session: try await sessions.add(try await local.putFile(key, path, if: condition), for: member))
            case .openVolume(let key, let purpose):
                return Answer(session: try await sessions.add(try await local.openVolume(key, purpose), for: member))
            case .openHostDirectory(let call):
                return Answer(session: try await sessions.add(try await local.open(call), for: member))
            case .cloneVolume(let source, let target, let freeze):
                let session = try await local.cloneVolume(source, into: target, freeze: freeze)
                return Answer(session: try await sessions.add(session, for: member))
            case .backups(let call):
                switch try await local.backups.carryOut(call) {
                case .session(let session): return Answer(session: try await sessions.add(session, for: member))
                case .seen(let seen): return Answer(backups: seen)
                case .done: return Answer()
                }
            }
        }
    }
}
