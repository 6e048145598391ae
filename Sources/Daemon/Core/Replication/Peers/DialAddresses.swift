// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
package import Raft

/// The origin of a suggested address, in order of precedence.
package enum AddressSource: Hashable, Sendable {
    /// An address change that is being checked.
    case request
    /// The search of a node that has no leader.
    case search
}

/// Decides at which address each peer is dialled. Pure.
///
/// The cluster state cannot be the only source: a node that has moved needs the leader's messages before it can record
/// its new address, and a node that was down during the move has an old state.
package struct DialAddresses<Connection: Hashable & Sendable>: Sendable {
    private struct Announcement {
        var address: PeerAddress
        var connections: Set<Connection>
    }

    /// The peers according to the cluster state.
    package var recorded: [Peer] = []
    /// Addresses from the user or from other nodes. A wrong one is harmless, because certificates identify the peers.
    package var suggested: [AddressSource: [MemberID: PeerAddress]] = [:]
    private var announcements: [MemberID: Announcement] = [:]

    package init() {}

    /// The addresses that peers gave in the hellos of connections that are still open.
    package var announced: [MemberID: PeerAddress] { announcements.mapValues { $0.address } }

    package var peers: [Peer] {
        recorded.map { (known: Peer) -> Peer in
            var peer: Peer = known
            let suggestion: PeerAddress? = suggested[.request]?[known.id] ?? suggested[.search]?[known.id]
            peer.address = announcements[known.id]?.address ?? suggestion ?? known.address
            return peer
        }
    }

    /// Connections from before a move may stay open for some seconds, so the newest hello counts.
    package mutating func opened(_ connection: Connection, by member: MemberID, announcing address: PeerAddress) {
        if announcements[member]?.address != address {
            announcements[member] = Announcement(address: address, connections: [])
        }
        announcements[member]?.connections.insert(connection)
    }

    package mutating func closed(_ connection: Connection, by member: MemberID) {
        announcements[member]?.connections.remove(connection)
        if announcements[member]?.connections.isEmpty == true { announcements[member] = nil }
    }
}
