// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterMembership
internal import FeatureAPI
internal import Model
internal import Replication
internal import VolumeData

/// Calls between nodes for the cluster's backups.
enum ClusterBackupCall: NodeCall {
    case listLocalImages
    case listImageParts(ClusterBackupImage)
    /// To the leader: see `TargetClaim`.
    case claimBackupTarget(TargetClaim)
    /// Fails unless the node sees the same directory as the leader.
    case checkBackupDirectory(ClusterTarget, owner: String)
    case inspectHostPaths([String])

    struct Answer: Codable, Sendable {
        var images: [ClusterBackupImage]?
        var parts: [ImageArchives.Part]?
        var claim: TargetClaim.Result?
        var hostPaths: [HostPathFacts]?
        var dataDirectory: String?
    }

    static func register(_ backend: NodeBackend) {
        TargetCall.register(with: backend.calls)
        backend.calls.register(Self.self) { call, _ in
            switch call {
            case .listLocalImages: return Answer(images: try await LocalImages.own(backend.effects.runtime))
            case .listImageParts(let image):
                return Answer(parts: try await ImageArchives.parts(of: image, backend.effects.runtime))
            case .claimBackupTarget(let claim): return Answer(claim: try await claim.carryOut(backend))
            case .inspectHostPaths(let paths):
                return Answer(
                    hostPaths: await HostPathFacts.read(paths), dataDirectory: backend.membership.dataDirectory)
            case .checkBackupDirectory(let target, let owner):
                try await TargetConnection(target, credentials: nil, secret: nil).requireOwner(owner)
                return Answer()
            }
        }
    }
}
