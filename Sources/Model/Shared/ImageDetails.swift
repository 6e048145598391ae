// SPDX-License-Identifier: Apache-2.0

/// What an image that a node has is made of and says about running it.
public struct ImageDetails: Hashable, Codable, Sendable {
    /// One step of its making, the oldest first.
    public struct Step: Hashable, Codable, Sendable {
        public var createdAt: Timestamp?
        public var createdBy: String
        public var comment: String?
        /// Compressed; 0 for a step that changed no file.
        public var sizeBytes: Int64

        public init(createdAt: Timestamp?, createdBy: String, comment: String?, sizeBytes: Int64) {
            self.createdAt = createdAt
            self.createdBy = createdBy
            self.comment = comment
            self.sizeBytes = sizeBytes
        }
    }

    public var name: String
    /// What the name stands for, an index where the image is made for several platforms.
    public var digest: String
    /// Of the image for this node's platform: what `docker image inspect` calls its id.
    public var configDigest: String
    /// `linux/amd64`
    public var platform: String
    public var createdAt: Timestamp?
    public var author: String?
    public var sizeBytes: Int64
    public var entrypoint: [String]
    public var command: [String]
    /// `NAME=value`
    public var environment: [String]
    public var user: String?
    public var workingDirectory: String?
    public var stopSignal: String?
    /// `80/tcp`
    public var ports: [String]
    public var volumes: [String]
    public var labels: [String: String]
    /// Digests, the lowest first.
    public var layers: [String]
    public var history: [Step]

    public init(
        name: String, digest: String, configDigest: String, platform: String, createdAt: Timestamp? = nil,
        author: String? = nil, sizeBytes: Int64, entrypoint: [String] = [], command: [String] = [],
        environment: [String] = [], user: String? = nil, workingDirectory: String? = nil, stopSignal: String? = nil,
        ports: [String] = [], volumes: [String] = [], labels: [String: String] = [:], layers: [String] = [],
        history: [Step] = []
    ) {
        self.name = name
        self.digest = digest
        self.configDigest = configDigest
        self.platform = platform
        self.createdAt = createdAt
        self.author = author
        self.sizeBytes = sizeBytes
        self.entrypoint = entrypoint
        self.command = command
        self.environment = environment
        self.user = user
        self.workingDirectory = workingDirectory
        self.stopSignal = stopSignal
        self.ports = ports
        self.volumes = volumes
        self.labels = labels
        self.layers = layers
        self.history = history
    }
}

/// An image that a registry has by now.
public struct PushedImage: Hashable, Codable, Sendable {
    public var name: String
    public var digest: String
    /// Without the layers that the registry had.
    public var sentBytes: Int64
    public var sizeBytes: Int64

    public init(name: String, digest: String, sentBytes: Int64, sizeBytes: Int64) {
        self.name = name
        self.digest = digest
        self.sentBytes = sentBytes
        self.sizeBytes = sizeBytes
    }
}
