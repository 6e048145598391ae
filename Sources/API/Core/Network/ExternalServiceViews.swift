// SPDX-License-Identifier: Apache-2.0
public import Model

// Names of the cluster that lead out of it. Names are pinned in api-routes.md.

public struct ExternalServiceRequest: Hashable, Codable, Sendable {
    /// `db.example.org:5432`, `192.0.2.7:53/udp`, or without a port.
    public var external: String
    public init(external: String) { self.external = external }
}

public struct ExternalServiceView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    /// The target host.
    public var external: String
    /// Its DNS name in the cluster.
    public var hostname: String
    public var createdAt: Timestamp
    public var version: UInt64

    public init(
        name: String, namespace: String, external: String, hostname: String, createdAt: Timestamp, version: UInt64
    ) {
        self.name = name
        self.namespace = namespace
        self.external = external
        self.hostname = hostname
        self.createdAt = createdAt
        self.version = version
    }
}
