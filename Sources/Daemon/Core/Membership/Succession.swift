// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
package import HTTPClient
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
}

/// Moves this node to the cluster that was made from a survivor when its own lost the quorum.
///
/// It asks only while it knows no leader, and believes only nodes with a certificate of its own cluster's authority:
/// those were in the old cluster, too. What this node promised in the old log ends with that log.
package final class Succession: Service {
    /// Without a leader for so long.
    package static let patience = Duration.seconds(10)
    package static let interval = Duration.seconds(2)
    /// Nodes asked in one round.
    static let askedMax = 8
    package static let limits = HTTPLimits(
        connect: .seconds(1), total: .seconds(3), stall: .seconds(3), bodyBytesMax: 1 << 20)

    private let cluster: PeerConfiguration
    private let own: NodeID
    private let dataDirectory: String
    private let core: CoreOwner
    private let state: StateMachine
    private let certificates: PeerCertificates
    private let restart: @Sendable () -> Void
    private let log: Logger
    private let client = HTTPClient()

    package init(
        cluster: PeerConfiguration, own: NodeID, dataDirectory: String, core: CoreOwner, state: StateMachine,
        certificates: PeerCertificates, restart: @escaping @Sendable () -> Void, log: Logger
    ) {
        self.cluster = cluster
        self.own = own
        self.dataDirectory = dataDirectory
        self.core = core
        self.state = state
        self.certificates = certificates
        self.restart = restart
        self.log = log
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
                    if await look(round) { break }
                    round += 1
                }
            }
            // A service that returns ends the group, which is for the restart to do.
            try? await gracefulShutdown()
        }
    }

    /// - Returns: whether the node restarts.
    private func look(_ round: Int) async -> Bool {
        do {
            let (nodes, membership) = try await state.read { [own] in
                (try $0.nodes(seenFrom: own), try $0.meta().configuration.membership)
            }
            for address in Self.asked(nodes, membership, own: own, round: round) {
                guard !Task.isCancelled else { return false }
                if let found = await ask(address), found.clusterId != cluster.clusterID {
                    try follow(found)
                    return true
                }
            }
        } catch {
            log.warning("cannot look for the successor of this cluster", metadata: ["error": "\(error)"])
        }
        return false
    }

    /// Members of the log first, a survivor is one of them; of the others some each time. Pure.
    package static func asked(_ nodes: [NodeRow], _ membership: Membership, own: NodeID, round: Int) -> [String] {
        let others = nodes.filter { $0.id != own && !$0.apiAddress.isEmpty }.sorted { $0.member < $1.member }
        let ordered =
            others.filter { membership.contains($0.member) } + others.filter { !membership.contains($0.member) }
        guard ordered.count > askedMax else { return ordered.map(\.apiAddress) }
        let start = (round * askedMax) % ordered.count
        return (0..<askedMax).map { ordered[(start + $0) % ordered.count].apiAddress }
    }

    private func ask(_ address: String) async -> SuccessionView? {
        for (_, authority) in certificates.current.authorities.sorted(by: { $0.key < $1.key }) {
            do {
                let answer = try await client.send(
                    HTTPRequest(
                        url: "https://\(address)/v1/succession/\(cluster.clusterID)/\(own.raw)", limits: Self.limits,
                        followsRedirects: false, trust: .authority(authority)))
                guard answer.status == 200 else { continue }
                return try JSON.decode(SuccessionView.self, from: Data(answer.body))
            } catch {
                log.debug(
                    "cannot query a node for the successor of this cluster",
                    metadata: ["address": "\(address)", "error": "\(error)"])
            }
        }
        return nil
    }

    private func follow(_ found: SuccessionView) throws {
        var file = try NodeFile.read(dataDirectory)
        (file.formerClusterId, file.clusterId, file.memberId) = (file.clusterId, found.clusterId, found.member)
        file.hasLog = false
        file.joined?.seeds = found.seeds
        try IdentityChange(kind: .succeed, node: file).write(dataDirectory)
        log.notice(
            "this node continues in the cluster that replaced its previous one",
            metadata: ["cluster": "\(found.clusterId)", "before": "\(cluster.clusterID)"])
        restart()
    }
}
