// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import Model
internal import Replication
internal import VolumeData

/// Calls between nodes for the cluster's backups. They need feature level 7.
enum ClusterBackupCall: NodeCall {
    case listLocalImages

    struct Answer: Codable, Sendable {
        var images: [ClusterBackupImage]?
    }

    static func register(_ backend: NodeBackend) {
        TargetCall.register(with: backend.calls)
        backend.calls.register(Self.self) { call, _ in
            switch call {
            case .listLocalImages: return Answer(images: try await LocalImages.own(backend.effects.runtime))
            }
        }
    }
}
