// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Model
package import Raft
package import Replication
package import Store

/// What a node asks of whoever leads, beside Raft's own messages and proposals. JSON, in a forwarded request.
package enum LeaderCall: Codable, Sendable {
    /// For a machine that knocked here.
    case admit(JoinApplication)
    /// A new certificate for the sender's request, PEM.
    case renew(request: String)
    /// For a node whose certificate the others do not take any more.
    case prove(IdentityProof)
    /// Take a node out of the cluster for good, votes and all.
    case removeNode(NodeID)
    /// The sender is there.
    case report(NodeReport)
    /// Have the rules of all nodes that answer come as far as the state at this index?
    case isReleased(UInt64)
    /// Which nodes have reported that they serve the state at this index? It needs `FeatureLevel.level9`.
    case nodesServing(UInt64)
    /// Make an authority that takes the place of the present one.
    case rotateAuthority
}

/// What a node says twice a second, and at once when what it serves has changed.
package struct NodeReport: Codable, Sendable {
    package var node: NodeID
    /// What it shows the others.
    package var certificate: NodeCertificate?
    /// Its names and rules follow the state at this index. Nil from builds that do not say so.
    package var inForce: UInt64?
    /// Its web proxy also follows the state at this index. The previous release leaves it out.
    var served: UInt64?
    /// Its containers have IPv6. Nil for one without, or that does not say so.
    var hasIPv6: Bool?
    /// Of its system clock, in milliseconds since 1970. Nil from builds that do not say so.
    package var now: Int64?
    /// How far that is ahead of its trusted time. Nil if they agree.
    var skew: Int64?
    /// Of the report before it, in milliseconds.
    var roundTrip: Int64?
}

/// What came of a call: a problem, or the body its kind has.
package struct LeaderAnswer: Codable, Sendable {
    package var problem: Problem?
    package var welcome: JoinWelcome?
    /// PEM, of `renew`.
    package var certificate: String?
    /// PEM, all that are believed.
    package var authorities: [String]?
    package var isReleased: Bool?
    package var nodes: [NodeID]?
    /// Of a report that has IPv6: whether every node that answers has it. Nil: not known yet.
    var isIPv6Shared: Bool?
    /// Of a report: the cluster's time in milliseconds since 1970. Nil until the leader has compared it with the voters' clocks.
    var time: Int64?
}

/// What a machine that wants to become a node shows and says.
package struct JoinApplication: Codable, Sendable, CustomStringConvertible, CustomReflectable {
    package var tokenId: String
    /// Base32. It is sent only over a connection whose CA the token names.
    package var secret: String
    package var node: NodeID
    package var name: String
    /// Host at which nodes reach it.
    package var address: String
    package var peerAddress: String
    package var apiAddress: String
    package var pin: String
    package var cpuMillis: Int
    package var memoryBytes: Int64
    package var version: String
    /// The previous release sends its real version here.
    package var program: String?
    /// PEM request for a certificate.
    package var request: String
    /// Of its clock, in milliseconds since 1970.
    package var now: Int64
    /// The node's first record, so that the others know its private networks from the start.
    package var addresses: NodeAddresses?

    package init(
        tokenId: String, secret: String, node: NodeID, name: String, address: String, peerAddress: String,
        apiAddress: String, pin: String, cpuMillis: Int, memoryBytes: Int64,
        version: String = BuildInfo.version, request: String, now: Int64
    ) {
        self.tokenId = tokenId
        self.secret = secret
        self.node = node
        self.name = name
        self.address = address
        self.peerAddress = peerAddress
        self.apiAddress = apiAddress
        self.pin = pin
        self.cpuMillis = cpuMillis
        self.memoryBytes = memoryBytes
        self.version = version
        self.request = request
        self.now = now
    }

    package var description: String { "join request from `\(name)` with join token \(tokenId)" }
    package var customMirror: Mirror { Mirror(self, children: ["name": name, "tokenId": tokenId]) }
}

/// What makes a machine a node.
package struct JoinWelcome: Codable, Sendable {
    package var clusterId: String
    package var member: MemberID
    package var subnet: IPv4Subnet
    package var ranges: AddressRanges
    /// Nil means the default port.
    package var overlayPort: UInt16?
    /// Nodes encrypt what containers say to those of others. Nil: they do not.
    package var isEncrypted: Bool?
    /// PEM.
    package var certificate: String
    package var authorities: [String]
    package var seeds: [NodeFile.Seed]
}
