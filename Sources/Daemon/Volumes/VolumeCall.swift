// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft

/// Calls about a node's volumes and their backups.
enum VolumeCall: NodeCall {
    /// Where the data of volumes lies there, and how much it is if that is to be measured.
    case volumes(VolumesCall)
    /// Opens a session for all files of a volume there.
    case openVolume(ObjectKey, FilePurpose)
    /// What is in a directory of a volume there.
    case listFiles(ObjectKey, path: String)
    /// Copies all files of a volume of any node into a new one there. The session ends when that is over.
    case cloneVolume(ObjectKey, into: ObjectKey)
    /// Backups of volumes there.
    case backups(VolumeBackupCall)

    struct Answer: SessionAnswer {
        var session: UInt64?
        var volumes: [VolumeFacts]?
        var backups: [SeenBackups]?
        var files: VolumeFilesView?
    }
}

struct VolumesCall: Codable, Sendable {
    /// Volumes of that node alone.
    var keys: [ObjectKey]
    var isMeasured: Bool
}

struct VolumeFacts: Codable, Sendable {
    var key: ObjectKey
    var path: String
    var usedBytes: Int64?
    /// Another file system is mounted at the path.
    var isMount: Bool?
}

extension VolumeCall {
    static func register(with calls: NodeCalls, local: NodeVolumes, sessions: ServedSessions) {
        calls.register(Self.self) { call, member in
            switch call {
            case .volumes(let call): return Answer(volumes: try await local.ownVolumes(call))
            case .listFiles(let key, let path): return Answer(files: try await local.listFiles(key, path))
            case .openVolume(let key, let purpose):
                return Answer(session: try await sessions.add(try await local.openVolume(key, purpose), for: member))
            case .cloneVolume(let source, let target):
                let session = try await local.cloneVolume(source, into: target)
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
