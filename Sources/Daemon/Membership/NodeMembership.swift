// SPDX-License-Identifier: Apache-2.0
internal import Synchronization

/// What the API needs to let this node found, join or leave a cluster.
struct NodeMembership: Sendable {
    var dataDirectory: String
    /// Nil for a node that is alone.
    var cluster: PeerConfiguration?
    /// Nil where nobody can be let in: alone, or in a cluster that is a list of peers.
    var duties: LeaderDuties?
    /// The others said that this node was removed and never comes back.
    var isRemoved: @Sendable () -> Bool
    /// Why containers of other nodes are not reached; nil while they are.
    var overlayCondition: @Sendable () -> String?
    /// Restarts the node in this process, as what was written as an `IdentityChange`.
    var restart: @Sendable () -> Void
    /// Where the API was asked for over TLS.
    var listen: ListenAddress?
    /// Of a node that is alone and serves it there.
    var loneAuthority: CertificateAuthority?

    /// Where clients reach this node over TLS; nil when they do not.
    var api: PeerAddress? { cluster?.api ?? listen?.shown }

    /// Whether this daemon has the port already that the API is to have in a cluster.
    func servesAPI(of joined: NodeFile.JoinedCluster) -> Bool {
        listen?.covers(PeerAddress(host: joined.advertise, port: joined.apiPort)) ?? false
    }
}

/// Whether the others have said that this node was removed.
final class RemovalNotice: Sendable {
    private let known = Mutex(false)

    var isKnown: Bool { known.withLock { $0 } }
    func learn() { known.withLock { $0 = true } }
}
