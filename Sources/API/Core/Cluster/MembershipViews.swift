// SPDX-License-Identifier: Apache-2.0
public import Model

// How nodes come to a cluster and leave it. Names are pinned in api-routes.md.

/// `POST /v1/cluster/init`.
public struct ClusterInitRequest: Hashable, Codable, Sendable {
    /// The IPv4 address at which other nodes reach this machine, also through NAT. Nil takes that of its default route.
    public var advertise: String?
    /// Nil: 4484.
    public var peerPort: Int?
    /// Nil: 4483.
    public var apiPort: Int?
    /// Whether container traffic between nodes is encrypted. Nil: on a public address, or if the state already says so.
    public var encrypt: Bool?

    public init(advertise: String? = nil, peerPort: Int? = nil, apiPort: Int? = nil, encrypt: Bool? = nil) {
        self.advertise = advertise
        self.peerPort = peerPort
        self.apiPort = apiPort
        self.encrypt = encrypt
    }
}

/// Shown once: the code opens the cluster's secrets in a backup.
public struct ClusterInitView: Hashable, Codable, Sendable {
    public var id: String
    public var node: String
    /// `host:port` of the API.
    public var address: String
    public var recoveryCode: String
    /// The machine's own address, if NAT has to map `address` to it.
    public var localAddress: String?
    /// Present if container traffic will cross a public network without encryption.
    public var warning: Reason?

    public init(id: String, node: String, address: String, recoveryCode: String) {
        self.id = id
        self.node = node
        self.address = address
        self.recoveryCode = recoveryCode
    }
}

/// `POST /v1/cluster/join`, on the machine that joins.
public struct ClusterJoinRequest: Hashable, Codable, Sendable {
    public var token: String
    public var advertise: String?
    /// voter or observer; nil leaves it to the cluster, and to the token.
    public var role: String?
    public var peerPort: Int?
    public var apiPort: Int?
    /// Whether the cluster must encrypt container traffic. Nil: if this machine or a node has a public address.
    public var encrypt: Bool?

    public init(
        token: String, advertise: String? = nil, role: String? = nil, peerPort: Int? = nil, apiPort: Int? = nil,
        encrypt: Bool? = nil
    ) {
        self.encrypt = encrypt
        self.token = token
        self.advertise = advertise
        self.role = role
        self.peerPort = peerPort
        self.apiPort = apiPort
    }
}

public struct ClusterJoinView: Hashable, Codable, Sendable {
    /// Of the cluster.
    public var id: String
    public var node: String
    public var member: UInt64
    /// The cluster address that the node has joined with.
    public var address: String?

    public init(id: String, node: String, member: UInt64) {
        self.id = id
        self.node = node
        self.member = member
    }
}

/// Something that keeps a machine from joining.
public struct JoinFinding: Hashable, Codable, Sendable, Advising {
    public enum Check: String, Codable, Sendable, CaseIterable {
        /// The machine has apps or volumes of its own.
        case empty
        /// The address it is to be known by is not its own, or not on a link others reach.
        case address
        /// No address of the token leads to its cluster.
        case reach
        case token, version, clock, name
        /// A range of the cluster is something else on this machine.
        case ranges
        /// A port of this machine is taken.
        case ports
        /// The cluster encrypts and this machine cannot, or it does not encrypt and an address is public.
        case encryption
        /// TCP from this machine to nodes, and back.
        case tcpOut = "tcp_out"
        case tcpIn = "tcp_in"
        /// Datagrams to the overlay's port of nodes, and back.
        case udpOut = "udp_out"
        case udpIn = "udp_in"
        /// Small datagrams arrive, whole ones do not.
        case mtu
        /// The cluster refused for another reason.
        case refused
    }

    public var check: Check
    /// As the request would have been refused for it alone.
    public var code: Problem.Code
    public var message: String
    public var hint: String?
    /// The commands in `hint`, as data.
    public var actions: [FixAction]?

    public init(_ check: Check, _ code: Problem.Code, _ message: String, hint: String?) {
        self.check = check
        self.code = code
        self.message = message
        self.hint = hint
    }

    public init(_ check: Check, _ code: Problem.Code, _ message: String, advice: Hint?) {
        self.init(check, code, message, hint: nil)
        self.advice = advice
    }
}

/// `POST /v1/cluster/join/check`: everything that is in the way, and nothing changed.
public struct ClusterJoinCheckView: Hashable, Codable, Sendable {
    public var ready: Bool
    public var findings: [JoinFinding]
    /// Nodes the ways to and from were tried.
    public var nodes: [String]

    public init(findings: [JoinFinding], nodes: [String]) {
        ready = findings.isEmpty
        self.findings = findings
        self.nodes = nodes
    }
}

/// `POST /v1/cluster/tokens`.
public struct JoinTokenRequest: Hashable, Codable, Sendable {
    /// voter or observer; nil leaves it to the cluster.
    public var role: String?
    /// For example `24h`; nil is a day.
    public var ttl: String?
    /// Machines it lets in; nil is any number.
    public var uses: Int?

    public init(role: String? = nil, ttl: String? = nil, uses: Int? = nil) {
        self.role = role
        self.ttl = ttl
        self.uses = uses
    }
}

public struct JoinTokenView: Hashable, Codable, Sendable {
    public var id: String
    /// Only in the reply to its creation.
    public var token: String?
    /// auto, voter or observer.
    public var role: String
    public var usesLeft: Int?
    public var createdAt: Timestamp
    public var expiresAt: Timestamp

    public init(
        id: String, token: String?, role: String, usesLeft: Int?, createdAt: Timestamp, expiresAt: Timestamp
    ) {
        self.id = id
        self.token = token
        self.role = role
        self.usesLeft = usesLeft
        self.createdAt = createdAt
        self.expiresAt = expiresAt
    }
}
