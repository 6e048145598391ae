// SPDX-License-Identifier: Apache-2.0
package import Raft

/// Names and addresses of the members, and how connections to them stand.
package struct Members: Sendable {
    private let own: Peer?
    package let transport: PeerTransport?

    package init(_ cluster: PeerConfiguration?, _ transport: PeerTransport?) {
        own = cluster?.own
        self.transport = transport
    }

    private var peers: [Peer] { (own.map { [$0] } ?? []) + (transport?.peers ?? []) }

    package func peer(_ id: MemberID) -> Peer? { own?.id == id ? own : transport?.peer(id) }

    /// By name, or by the number the peer list gives it.
    package func peer(named text: String) -> Peer? { peers.first { $0.name == text || "\($0.id)" == text } }

    package var status: [PeerTransport.PeerStatus] { transport?.status() ?? [] }
}
