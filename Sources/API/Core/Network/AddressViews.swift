// SPDX-License-Identifier: Apache-2.0

/// `PUT /v1/cluster/address`, on the node whose address changes.
public struct NodeAddressRequest: Hashable, Codable, Sendable {
    /// An IPv4 address of this machine.
    public var address: String
    /// If given, the request fails on any other node.
    public var node: String?
    /// The new IPv4 addresses of other nodes that have also moved, by node name.
    public var peers: [String: String]?
    /// Skips the checks that involve other nodes.
    public var force: Bool?
    /// Whether the cluster must encrypt container traffic. Nil: if the node moves from a private to a public address.
    public var encrypt: Bool?

    public init(address: String, node: String? = nil, peers: [String: String]? = nil, force: Bool? = nil) {
        self.address = address
        self.node = node
        self.peers = peers
        self.force = force
    }
}

/// The address of the node that answers.
public struct NodeAddressView: Hashable, Codable, Sendable {
    public var node: String
    public var address: String
    /// The node has a leader, and the cluster state has this address.
    public var isRegistered: Bool
    /// Only in the reply to a change: whether a majority of the voters responded.
    public var hasQuorum: Bool?

    public init(node: String, address: String, isRegistered: Bool, hasQuorum: Bool? = nil) {
        self.node = node
        self.address = address
        self.isRegistered = isRegistered
        self.hasQuorum = hasQuorum
    }
}
