// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
package import Raft

/// Another member, as this one knows it.
package struct Peer: Hashable, Sendable {
    package var id: MemberID
    /// Stands in its certificate.
    package var name: String
    package var address: PeerAddress
    /// On a private network that the two nodes share. It is dialled first.
    package var privateAddress: PeerAddress?
    /// What its certificate must name, too, where the cluster has an authority of its own: a later node of the same name
    /// is another one.
    package var uri: String?
    /// The same of the cluster whose place this one took: certificates are exchanged one after the other.
    var formerURI: String?

    package init(id: MemberID, name: String, address: PeerAddress, uri: String? = nil, formerURI: String? = nil) {
        self.id = id
        self.name = name
        self.address = address
        self.uri = uri
        self.formerURI = formerURI
    }
}

/// Who belongs to the cluster, and what follows from that for those who knock.
package struct PeerDirectory: Hashable, Sendable {
    package var clusterID: String
    package var own: Peer
    var incarnation: UInt64
    private(set) var peers: [MemberID: Peer] = [:]
    package private(set) var removed: Set<MemberID> = []
    /// Whether hellos carry this node's address. Static peer lists may give a node different addresses on purpose.
    private let announcesAddress: Bool

    package init(
        clusterID: String, own: Peer, incarnation: UInt64, peers: [Peer] = [], removed: Set<MemberID> = [],
        announcesAddress: Bool = false
    ) {
        self.announcesAddress = announcesAddress
        self.clusterID = clusterID
        self.own = own
        self.incarnation = incarnation
        replace(peers, removed: removed)
    }

    package mutating func replace(_ peers: [Peer], removed: Set<MemberID>) {
        self.removed = removed
        self.peers = Dictionary(
            keepingFirst: peers.filter { $0.id != own.id && !removed.contains($0.id) }.map { ($0.id, $0) })
    }

    package func hello(to peer: MemberID, stream: StreamKind) -> Hello {
        Hello(
            versions: PeerProtocol.versions, stream: stream, from: own.id, to: peer, incarnation: incarnation,
            clusterID: clusterID, address: announcesAddress ? own.address : nil)
    }

    package func welcome(version: UInt16) -> Welcome {
        Welcome(version: version, from: own.id, incarnation: incarnation, clusterID: clusterID)
    }

    // MARK: - Judgement

    /// - Parameter names: DNS names in the certificate of whoever says hello.
    /// - Returns: the member it is, or why it is not taken.
    package func judge(_ hello: Hello, names: [String]) -> Result<Peer, PeerRefusal> {
        if hello.clusterID != clusterID {
            return .failure(PeerRefusal(.otherCluster, Self.otherCluster(own: clusterID, other: hello.clusterID)))
        }
        if removed.contains(hello.from) {
            return .failure(
                PeerRefusal(
                    .removed,
                    "member id \(hello.from) was removed from cluster `\(clusterID)` and cannot be reused; to "
                        + "rejoin, run `hivemind cluster leave --yes` on that node first"))
        }
        guard let peer = peers[hello.from] else {
            return .failure(
                PeerRefusal(
                    .notMember,
                    "member id \(hello.from) is not a member of cluster `\(clusterID)`, according to `\(own.name)`"))
        }
        if let wrong = wrongCertificate(of: peer, names: names) { return .failure(wrong) }
        guard hello.to == own.id else {
            return .failure(
                PeerRefusal(
                    .notYou,
                    "the connection is for member id \(hello.to), but reached `\(own.name)` (member id \(own.id)); "
                        + "check the addresses in the peer list"))
        }
        return .success(peer)
    }

    /// As the side that dialled `peer`; nil when all is well.
    package func judge(_ welcome: Welcome, from peer: Peer) -> PeerRefusal? {
        if welcome.clusterID != clusterID {
            return PeerRefusal(.otherCluster, Self.otherCluster(own: clusterID, other: welcome.clusterID))
        }
        guard welcome.from == peer.id else {
            return PeerRefusal(
                .notYou,
                "`\(own.name)` expected member id \(peer.id) at \(peer.address), but member id "
                    + "\(welcome.from) responded")
        }
        guard PeerProtocol.versions.contains(welcome.version) else {
            return PeerRefusal(.version, Self.foreignVersion(welcome.version, welcome.version))
        }
        return nil
    }

    /// A certificate belongs to the member named in it: without this check, any member could speak for any other.
    func wrongCertificate(of peer: Peer, names: [String]) -> PeerRefusal? {
        let isNamed = names.contains { $0.lowercased() == peer.name.lowercased() }
        let isNode = peer.uri.map { names.contains($0) || peer.formerURI.map(names.contains) == true } ?? true
        guard !isNamed || !isNode else { return nil }
        let said = names.isEmpty ? "no DNS name" : names.prefix(4).map { "`\($0.prefix(64))`" }.joined(separator: ", ")
        return PeerRefusal(
            .certificate,
            "the certificate names \(said), but member id \(peer.id) is `\(peer.name)`; "
                + (peer.uri.map { "its certificate must name \($0)" }
                    ?? "give it a certificate with the DNS subject alternative name `\(peer.name)`"))
    }

    static func foreignVersion(_ low: UInt16, _ high: UInt16) -> String {
        "protocol versions \(low) to \(high) were offered, but this member supports "
            + "\(PeerProtocol.versions.lowerBound) to \(PeerProtocol.versions.upperBound); upgrade the older node"
    }

    static func otherIncarnation(of peer: Peer) -> String {
        "`\(peer.name)` (member id \(peer.id)) reconnected with an empty data directory and has lost its votes; "
            + "remove the node and add it again"
    }

    private static func otherCluster(own: String, other: String) -> String {
        "a node of cluster `\(other.prefix(64))` connected to cluster `\(own)`; check `cluster_id` in the peer list"
    }

}
