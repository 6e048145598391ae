// SPDX-License-Identifier: Apache-2.0

public struct VolumeMoveRequest: Hashable, Codable, Sendable {
    /// Name or id of a node.
    public var to: String
    public init(to: String) { self.to = to }
}

public struct VolumeCloneRequest: Hashable, Codable, Sendable {
    /// Of the new volume.
    public var name: String
    /// Name or id of a node; nil for that of the volume.
    public var to: String?
    /// See `VolumeBackupOrder.freeze`.
    public var freeze: Bool?

    public init(name: String, to: String? = nil, freeze: Bool? = nil) {
        self.freeze = freeze
        self.name = name
        self.to = to
    }
}
