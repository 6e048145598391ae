// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
package import Raft
package import Replication
internal import ServiceLifecycle
package import Store

/// What a node needs to move to the cluster that was made from a survivor when its own lost the quorum. Its node id and
/// everything it runs stay.
package struct SuccessionView: Codable, Hashable, Sendable {
    package var clusterId: String
    /// The node's member id there.
    package var member: MemberID
    /// Members of the new cluster whose log it can follow.
    package var seeds: [NodeFile.Seed]

    package init(clusterId: String, member: MemberID, seeds: [NodeFile.Seed]) {
        self.clusterId = clusterId
        self.member = member
        self.seeds = seeds
    }

    /// Writes the identity that this node has in the new cluster from its next start on.
    func follow(in dataDirectory: String) throws {
        var file: NodeFile = try NodeFile.read(dataDirectory)
        (file.formerClusterId, file.clusterId, file.memberId) = (file.clusterId, clusterId, member)
        file.hasLog = false
        file.joined?.seeds = seeds
        try IdentityChange(kind: .succeed, node: file).write(dataDirectory)
    }
}

/// Moves this node to the cluster that was made from a survivor when its own lost the quorum.
///
/// It asks only while it knows no leader, and believes only nodes with a certificate of its own cluster's authority:
/// those were in the old cluster, too. What this node promised in the old log ends with that log.
package final class Succession: Service {
    /// Without a leader for so long.
    package static let patience = Duration.seconds(10)
    package static let interval = Duration.seconds(2)

    private let core: CoreOwner
    private let state: StateMachine
    private let restart: @Sendable () -> Void
    private let dataDirectory: String
    private let log: Logger
    private let search: SuccessorSearch

    package init(
        cluster: PeerConfiguration, own: NodeID, dataDirectory: String, core: CoreOwner, state: StateMachine,
        certificates: PeerCertificates, restart: @escaping @Sendable () -> Void, log: Logger
    ) {
        self.core = core
        self.state = state
        self.restart = restart
        self.dataDirectory = dataDirectory
        self.log = log
        search = SuccessorSearch(clusterID: cluster.clusterID, own: own, log: log) {
            certificates.current.authorities.sorted { $0.key < $1.key }.map(\.value)
        }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            var ledAt = ContinuousClock.now
            var round = 0
            while !Task.isCancelled {
                _ = await Clock.tick(every: Self.interval)
                if core.consensus.status.leader != nil {
                    ledAt = .now
                } else if ContinuousClock.now - ledAt >= Self.patience {
                    if let found = await search.find(from: state, round: round), follow(found) { break }
                    round += 1
                }
            }
            // A service that returns ends the group, which is for the restart to do.
            try? await gracefulShutdown()
        }
    }

    /// - Returns: whether the node restarts.
    private func follow(_ found: SuccessionView) -> Bool {
        do { try found.follow(in: dataDirectory) } catch {
            log.warning("cannot move to the successor of this cluster", metadata: ["error": "\(error)"])
            return false
        }
        log.notice(
            "this node continues in the cluster that replaced its previous one",
            metadata: ["cluster": "\(found.clusterId)", "before": "\(search.clusterID)"])
        restart()
        return true
    }
}
