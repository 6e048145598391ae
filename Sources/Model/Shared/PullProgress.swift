// SPDX-License-Identifier: Apache-2.0

/// An image on its way to a node.
public struct PullProgress: Hashable, Codable, Sendable {
    public struct Layer: Hashable, Codable, Sendable {
        public var digest: String
        public var receivedBytes: Int64
        /// Compressed.
        public var sizeBytes: Int64

        public init(digest: String, receivedBytes: Int64 = 0, sizeBytes: Int64) {
            self.digest = digest
            self.receivedBytes = receivedBytes
            self.sizeBytes = sizeBytes
        }
    }

    /// Name of the node; the runtime does not know it.
    public var node: String?
    /// As it was asked for.
    public var image: String
    /// Empty until its manifest is there.
    public var layers: [Layer]
    /// True if it has advanced in the last seconds. That includes work which adds no bytes, such as unpacking.
    public var isAdvancing: Bool?

    public init(node: String? = nil, image: String, layers: [Layer] = []) {
        self.node = node
        self.image = image
        self.layers = layers
    }

    /// For a push: the bytes sent.
    public var receivedBytes: Int64 { layers.reduce(0) { $0 + $1.receivedBytes } }
    public var sizeBytes: Int64 { layers.reduce(0) { $0 + $1.sizeBytes } }
}
