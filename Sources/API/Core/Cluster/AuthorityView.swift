// SPDX-License-Identifier: Apache-2.0

/// The CA certificates of a cluster, which a machine may read before it joins.
public struct AuthorityView: Codable, Sendable {
    /// PEM.
    public var authorities: [String]
    /// Tells apart two clusters with the same CA, such as one that was restored from a backup of the other. Nil on a
    /// standalone node.
    public var clusterId: String?

    public init(authorities: [String], clusterId: String? = nil) {
        self.authorities = authorities
        self.clusterId = clusterId
    }
}
