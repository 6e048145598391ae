// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import NIOCore
package import NIOPosix
package import Raft
internal import Synchronization

/// What all connections of a transport share.
package final class PeerEnvironment: Sendable {
    package let limits: PeerLimits
    package let certificates: PeerCertificates
    let incarnations: KnownIncarnations
    package let log: Logger
    let rateLimitedLog: RateLimitedLogger
    /// For the rare write to disk when a member is seen for the first time.
    package let threads: NIOThreadPool
    private let state: Mutex<PeerDirectory>

    init(
        directory: PeerDirectory, certificates: PeerCertificates, incarnations: KnownIncarnations, limits: PeerLimits,
        threads: NIOThreadPool, log: Logger
    ) {
        self.limits = limits
        self.certificates = certificates
        self.incarnations = incarnations
        self.threads = threads
        self.log = log
        rateLimitedLog = RateLimitedLogger(log)
        state = Mutex(directory)
    }

    package var directory: PeerDirectory { state.withLock { $0 } }

    package func replace(_ peers: [Peer], removed: Set<MemberID>) {
        state.withLock { $0.replace(peers, removed: removed) }
    }

    /// Whether `peer` is who it was; on `loop`. Goes to disk only for a member never seen.
    package func admit(_ peer: Peer, incarnation: UInt64, on loop: any EventLoop) -> EventLoopFuture<Bool> {
        if let known = incarnations.isKnown(peer.id, incarnation: incarnation) {
            return loop.makeSucceededFuture(known)
        }
        return threads.runIfActive(eventLoop: loop) { [incarnations] in
            try incarnations.admit(peer.id, incarnation: incarnation)
        }
    }
}
