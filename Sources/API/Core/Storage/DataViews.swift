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
    public var usedBytes: Int64?
    /// Apps, sorted.
    public var usedBy: [String]
    public var createdAt: Timestamp
    /// The last time a backup was read whole; left out when none was, and of lists.
    public var proof: VolumeProof?
    /// Set while its node is down or removed, or its data is missing: the age of the latest backup, and the command that restores it.
    public var lost: Reason?
    /// The time of the latest backup that the cluster knows.
    public var lastBackupAt: Timestamp?
    /// Set for an old copy: the volume that was restored on another node, or that was here before the node left its cluster.
    public var oldCopyOf: String?
    /// Set if another node keeps a copy of the volume.
    public var standby: StandbyStatus?
    /// The app of the Compose project that owns the volume, even if that app is deleted.
    public var project: String?
    /// True if the volume was created for an image's `VOLUME` or a mount without a source. Nil if not, or if that is unknown.
    public var anonymous: Bool?
    /// The ID of its data, which its backups carry. From feature level 7 on.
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

    private enum CodingKeys: String, CodingKey {
        case name, namespace, driver, node, path, sizeBytes, usedBytes, usedBy, createdAt, proof
        case lost, lastBackupAt, oldCopyOf, standby, project, anonymous, dataId
    }

    /// Absent values are written as null: every name of 0.1.0 is always there.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(name, forKey: .name)
        try container.encode(namespace, forKey: .namespace)
        try container.encode(driver, forKey: .driver)
        try container.encode(node, forKey: .node)
        try container.encode(path, forKey: .path)
        try container.encode(sizeBytes, forKey: .sizeBytes)
        try container.encode(usedBytes, forKey: .usedBytes)
        try container.encode(usedBy, forKey: .usedBy)
        try container.encode(createdAt, forKey: .createdAt)
        try container.encodeIfPresent(proof, forKey: .proof)
        try container.encodeIfPresent(lost, forKey: .lost)
        try container.encodeIfPresent(lastBackupAt, forKey: .lastBackupAt)
        try container.encodeIfPresent(oldCopyOf, forKey: .oldCopyOf)
        try container.encodeIfPresent(standby, forKey: .standby)
        try container.encodeIfPresent(project, forKey: .project)
        try container.encodeIfPresent(anonymous, forKey: .anonymous)
        try container.encodeIfPresent(dataId, forKey: .dataId)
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
