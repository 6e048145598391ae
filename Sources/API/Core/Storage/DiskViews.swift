// SPDX-License-Identifier: Apache-2.0

/// What lies on the disk of one node.
public struct NodeDiskView: Hashable, Codable, Sendable {
    public struct Part: Hashable, Codable, Sendable {
        public var count: Int
        public var sizeBytes: Int64
        /// The items that `hivemind system prune` removes.
        public var unusedCount: Int
        public var unusedBytes: Int64

        public init(count: Int = 0, sizeBytes: Int64 = 0, unusedCount: Int = 0, unusedBytes: Int64 = 0) {
            self.count = count
            self.sizeBytes = sizeBytes
            self.unusedCount = unusedCount
            self.unusedBytes = unusedBytes
        }

        public mutating func add(_ bytes: Int64, isUnused: Bool = false) {
            count += 1
            sizeBytes += bytes
            guard isUnused else { return }
            unusedCount += 1
            unusedBytes += bytes
        }
    }

    /// Name of the node.
    public var node: String
    /// A shared layer counts for each image.
    public var images: Part
    /// What containers wrote outside of volumes.
    public var containers: Part
    public var volumes: Part
    public var logs: Part
    /// The caches of builders.
    public var buildCache: Part?
    /// Of the disk with the node's data, and how large it is.
    public var freeBytes: Int64?
    public var totalBytes: Int64?

    public init(node: String, images: Part, containers: Part, volumes: Part, logs: Part) {
        self.node = node
        self.images = images
        self.containers = containers
        self.volumes = volumes
        self.logs = logs
    }
}

/// Something on the disk of a node that nobody needs.
public struct LeftoverView: Hashable, Codable, Sendable {
    public enum Kind: String, Codable, Sendable, CaseIterable {
        case image, volume
        /// Listed only on request.
        case buildCache = "build_cache"
    }

    public var kind: Kind
    public var name: String
    /// Of a volume or a build cache.
    public var namespace: String?
    /// Name of the node.
    public var node: String
    public var sizeBytes: Int64
    /// An image that was imported: no registry gives it back.
    public var isImported: Bool?
    /// An image that a build has made.
    public var isBuilt: Bool?
    /// Why it could not be removed; nil when it was, or was not to be.
    public var refusal: String?

    public init(_ kind: Kind, name: String, namespace: String? = nil, node: String, sizeBytes: Int64) {
        self.kind = kind
        self.name = name
        self.namespace = namespace
        self.node = node
        self.sizeBytes = sizeBytes
    }
}

/// What to remove: as `GET /v1/system/prune` lists it. What is needed by now stays.
public struct PruneRequest: Hashable, Codable, Sendable {
    public var items: [LeftoverView]
    /// Also removes the named volumes and the images that no registry has. Otherwise they are refused.
    public var all: Bool?

    public init(items: [LeftoverView], all: Bool? = nil) { (self.items, self.all) = (items, all) }
}
