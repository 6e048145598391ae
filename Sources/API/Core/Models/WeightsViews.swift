// SPDX-License-Identifier: Apache-2.0
public import Model

// Weights of models. Names are pinned in api-routes.md.

/// `POST /v1/weights`
public struct InstallWeightsRequest: Hashable, Codable, Sendable {
    /// As the hub calls it, `owner/name`.
    public var model: String
    /// A branch, a tag or a commit; nil for `main`.
    public var revision: String?
    /// Patterns of files; nil for all.
    public var include: [String]?
    public var exclude: [String]?
    /// Its name in the cluster; nil derives it from `model`.
    public var name: String?
    /// Names or IDs. Each gets a volume; nil selects the node with the most space.
    public var nodes: [String]?
    /// Address of the hub; nil for Hugging Face.
    public var endpoint: String?
    /// Kept, encrypted, until all files are there.
    public var token: Secret?

    public init(
        model: String, revision: String? = nil, include: [String]? = nil, exclude: [String]? = nil,
        name: String? = nil, nodes: [String]? = nil, endpoint: String? = nil, token: Secret? = nil
    ) {
        self.model = model
        self.revision = revision
        self.include = include
        self.exclude = exclude
        self.name = name
        self.nodes = nodes
        self.endpoint = endpoint
        self.token = token
    }
}

/// A model that is installed, or is to be.
public struct WeightsView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    /// As the hub calls it.
    public var model: String
    public var endpoint: String
    /// What was asked for, and the commit that was then.
    public var revision: String
    public var commit: String
    public var sizeBytes: Int64
    public var fileCount: Int
    /// Nil in lists.
    public var files: [WeightsFile]?
    public var volumes: [WeightsVolumeView]
    public var createdAt: Timestamp
    /// The last time that a running container had the files mounted; nil if none has.
    public var lastUsedAt: Timestamp?
    /// Nil in lists.
    public var proposal: RuntimeProposal?

    public init(
        name: String, namespace: String, model: String, endpoint: String, revision: String, commit: String,
        sizeBytes: Int64, fileCount: Int, files: [WeightsFile]?, volumes: [WeightsVolumeView], createdAt: Timestamp
    ) {
        self.name = name
        self.namespace = namespace
        self.model = model
        self.endpoint = endpoint
        self.revision = revision
        self.commit = commit
        self.sizeBytes = sizeBytes
        self.fileCount = fileCount
        self.files = files
        self.volumes = volumes
        self.createdAt = createdAt
    }

    public var isReady: Bool { volumes.allSatisfy { $0.phase == .ready } }
    public var isUnderWay: Bool { volumes.contains { !$0.phase.isOver } }
    /// Apps that use any of its volumes, sorted.
    public var users: [String] { Set(volumes.flatMap(\.usedBy)).sorted() }
}

/// The disk of a node, and what installed models take of it.
public struct WeightsRoomView: Hashable, Codable, Sendable {
    public var node: String
    public var volumes: Int
    public var sizeBytes: Int64
    /// Of those that no app uses.
    public var unusedBytes: Int64
    public var freeBytes: Int64
    public var totalBytes: Int64
    /// The space that running downloads still need.
    public var comingBytes: Int64?
    /// Whether the model that was asked about could be installed there.
    public var hasRoom: Bool?
    /// Of its GPUs that can be reserved, whether they are or not; nil when it has none.
    public var gpuCount: Int?
    /// Of all of them together; nil where the node does not know it of each.
    public var gpuMemoryBytes: Int64?
    /// Whether the GPUs seem to have enough memory for the requested model.
    public var hasGpuMemory: Bool?

    public init(
        node: String, volumes: Int, sizeBytes: Int64, unusedBytes: Int64, freeBytes: Int64, totalBytes: Int64,
        comingBytes: Int64? = nil, hasRoom: Bool? = nil, gpuCount: Int? = nil, gpuMemoryBytes: Int64? = nil,
        hasGpuMemory: Bool? = nil
    ) {
        self.node = node
        self.volumes = volumes
        self.sizeBytes = sizeBytes
        self.unusedBytes = unusedBytes
        self.freeBytes = freeBytes
        self.totalBytes = totalBytes
        self.comingBytes = comingBytes
        self.hasRoom = hasRoom
        self.gpuCount = gpuCount
        self.gpuMemoryBytes = gpuMemoryBytes
        self.hasGpuMemory = hasGpuMemory
    }
}
