// SPDX-License-Identifier: Apache-2.0

/// The CA certificates of a cluster, which a machine may read before it joins.
public struct AuthorityView: Codable, Sendable {
    /// PEM.
    public var authorities: [String]

    public init(authorities: [String]) { self.authorities = authorities }
}
