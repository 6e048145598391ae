// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
package import Replication
internal import Synchronization

/// What the API needs to let this node found, join or leave a cluster.
package struct NodeMembership: Sendable {
    package var dataDirectory: String
    /// Nil for a node that is alone.
    package var cluster: PeerConfiguration?
    /// Nil where nobody can be let in: alone, or in a cluster that is a list of peers.
    package var duties: LeaderDuties?
    /// The others said that this node was removed and never comes back.
    package var isRemoved: @Sendable () -> Bool
    /// Why containers of other nodes are not reached; nil while they are.
    package var overlayCondition: @Sendable () -> String?
    /// Restarts the node in this process, as what was written as an `IdentityChange`.
    package var restart: @Sendable () -> Void
    /// Where the API was asked for over TLS.
    package var listen: ListenAddress?
    /// Of a node that is alone and serves it there.
    package var loneAuthority: CertificateAuthority?
    /// The daemon's `--advertise` setting.
    package var configuredAddress: String?
    /// Nil unless the cluster was formed with join tokens.
    package var endpoint: NodeEndpoint?

    package init(
        dataDirectory: String, cluster: PeerConfiguration? = nil, duties: LeaderDuties? = nil,
        isRemoved: @escaping @Sendable () -> Bool, overlayCondition: @escaping @Sendable () -> String?,
        restart: @escaping @Sendable () -> Void, listen: ListenAddress? = nil,
        loneAuthority: CertificateAuthority? = nil, configuredAddress: String? = nil, endpoint: NodeEndpoint? = nil
    ) {
        self.dataDirectory = dataDirectory
        self.cluster = cluster
        self.duties = duties
        self.isRemoved = isRemoved
        self.overlayCondition = overlayCondition
        self.restart = restart
        self.listen = listen
        self.loneAuthority = loneAuthority
        self.configuredAddress = configuredAddress
        self.endpoint = endpoint
    }

    /// Where clients reach this node over TLS; nil when they do not.
    package var api: PeerAddress? { cluster?.api ?? listen?.shown }

    /// The ports that a node would open at an address. It leaves out one that `--listen` has opened already.
    package func newPorts(peer: Int, api: Int, at host: String) -> [Int] {
        listen?.covers(PeerAddress(host: host, port: api)) == true ? [peer] : [peer, api]
    }
}

/// Whether the others have said that this node was removed.
package final class RemovalNotice: Sendable {
    private let known = Mutex(false)

    package init() {}

    package var isKnown: Bool { known.withLock { $0 } }
    package func learn() { known.withLock { $0 = true } }
}
