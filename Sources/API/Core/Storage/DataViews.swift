// SPDX-License-Identifier: Apache-2.0
public import Model

// What the API answers. Names are pinned in api-routes.md; JSON.encode writes them in snake_case.

public struct VolumeView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    /// `local`
    public var driver: String
    public var node: String
    public var path: String
    /// Size limit; 0 when there is none.
    public var sizeBytes: Int64
    /// Nil where it was not measured (lists).
    @OrNull public var usedBytes: Int64?
    /// Apps, sorted.
    public var usedBy: [String]
    public var createdAt: Timestamp
    /// The last backup test. Not in lists.
    public var proof: VolumeProof?
    /// Set while its node is down or removed, or its data is missing: the age of the latest backup, and the command that restores it.
    public var lost: Reason?
    /// The time of its latest backup, preferably one outside its node.
    public var lastBackupAt: Timestamp?
    /// Set for an old copy: the volume that was restored on another node, or that was here before the node left its cluster.
    public var oldCopyOf: String?
    /// Set if another node keeps a copy of the volume.
    public var standby: StandbyStatus?
    /// The app of the Compose project that owns the volume, even if that app is deleted.
    public var project: String?
    /// True if the volume was created for an image's `VOLUME` or a mount without a source. Nil if not, or if that is unknown.
    public var anonymous: Bool?
    /// The ID of its data, which its backups carry.
    public var dataId: DataID?

    public init(
        name: String, namespace: String, driver: String, node: String, path: String, sizeBytes: Int64,
        usedBytes: Int64?, usedBy: [String], createdAt: Timestamp, proof: VolumeProof? = nil
    ) {
        self.name = name
        self.namespace = namespace
        self.driver = driver
        self.node = node
        self.path = path
        self.sizeBytes = sizeBytes
        self.usedBytes = usedBytes
        self.usedBy = usedBy
        self.createdAt = createdAt
        self.proof = proof
    }
}

/// A list with the applied index it was read at.
public struct ItemList<Item: Codable & Hashable & Sendable>: Hashable, Codable, Sendable {
    public var items: [Item]
    public var index: UInt64

    public init(items: [Item], index: UInt64) {
        self.items = items
        self.index = index
    }
}
