// SPDX-License-Identifier: Apache-2.0
public import Model

/// Asks for files of a model in new volumes, or once more for those that failed.
public struct PutWeights: Hashable, Codable, Sendable {
    public struct Place: Hashable, Codable, Sendable {
        /// Name of the volume.
        public var volume: String
        public var node: NodeID

        public init(volume: String, node: NodeID) {
            self.volume = volume
            self.node = node
        }
    }

    public var weights: ObjectKey
    public var source: WeightsSource
    public var files: [WeightsFile]
    /// The first one is fetched from the hub, the others are copied from it.
    public var places: [Place]
    public var sealedToken: String?

    public init(
        weights: ObjectKey, source: WeightsSource, files: [WeightsFile], places: [Place], sealedToken: String?
    ) {
        self.weights = weights
        self.source = source
        self.files = files
        self.places = places
        self.sealedToken = sealedToken
    }
}

public struct ChangeWeights: Hashable, Codable, Sendable {
    public enum Action: Hashable, Codable, Sendable {
        /// What the node of a volume says of it. Nothing where it speaks of an earlier version.
        case record(volume: String, version: UInt64, phase: WeightsVolumeView.Phase, reason: Reason?)
        /// Deletes the volumes, too.
        /// - Parameter unfinished: only if not all of them are there.
        case remove(unfinished: Bool)
    }

    public var weights: ObjectKey
    public var action: Action

    public init(weights: ObjectKey, action: Action) {
        self.weights = weights
        self.action = action
    }
}
