// SPDX-License-Identifier: Apache-2.0
public import Model

// What nodes show one another, and who vouches for it. Names are pinned in api-routes.md.

/// `GET /v1/security/certificates`.
public struct CertificatesView: Hashable, Codable, Sendable {
    /// The issuing CA comes first.
    public var authorities: [AuthorityStateView]
    /// Present until the old CA of a rotation is retired.
    public var exchange: AuthorityExchangeView?
    /// By the nodes' names.
    public var items: [CertificateView]
    public var index: UInt64

    public init(
        authorities: [AuthorityStateView], exchange: AuthorityExchangeView?, items: [CertificateView], index: UInt64
    ) {
        self.authorities = authorities
        self.exchange = exchange
        self.items = items
        self.index = index
    }
}

public struct AuthorityStateView: Hashable, Codable, Sendable {
    /// SHA-256 of its public key, hexadecimal.
    public var id: String
    /// coming (trusted), issuing or going (still trusted).
    public var phase: String
    public var createdAt: Timestamp

    public init(id: String, phase: String, createdAt: Timestamp) {
        self.id = id
        self.phase = phase
        self.createdAt = createdAt
    }
}

public struct AuthorityExchangeView: Hashable, Codable, Sendable {
    /// spreading (nodes learn to trust the new CA) or renewing (nodes get its certificates).
    public var step: String
    /// Names of nodes.
    public var waitingFor: [String]

    public init(step: String, waitingFor: [String]) {
        self.step = step
        self.waitingFor = waitingFor
    }
}

/// The certificate of a node, as the node said itself. Without the fields after `state` nothing is known of it yet.
public struct CertificateView: Hashable, Codable, Sendable {
    public var node: String
    /// Of the node: ready, suspect, down or drained.
    public var state: String
    /// The name in the certificate.
    public var subject: String?
    /// Hexadecimal.
    public var serial: String?
    /// The ID of the CA that signed it.
    public var authority: String?
    public var notBefore: Timestamp?
    public var notAfter: Timestamp?
    /// Whole days until its end; negative once it has expired.
    public var daysLeft: Int?
    /// When the node renews it automatically.
    public var renewsAt: Timestamp?
    /// A renewal is due now.
    public var isRenewing: Bool?

    public init(node: String, state: String) {
        self.node = node
        self.state = state
    }
}

/// `POST /v1/security/certificates/renew`.
public struct CertificateRenewRequest: Hashable, Codable, Sendable {
    /// Names or ids; nil is all.
    public var nodes: [String]?
    public init(nodes: [String]? = nil) { self.nodes = nodes }
}
