// SPDX-License-Identifier: Apache-2.0
internal import ClusterMembership
internal import Images
internal import Logging
internal import Model
internal import NIOPosix
internal import Raft
internal import Replication
internal import Sessions
internal import Store

/// The parts that a node has because there are other nodes.
struct Peers {
    let transport: PeerTransport
    /// Nil in a cluster that is a list of peers: nodes neither come nor go there.
    let duties: LeaderDuties?
    let follower: NodeFollower?
}

// Connects a node to the other nodes of its cluster.
extension Services {
    /// Another program may have the overlay's port. Only the cluster can choose another one, and this node hears of that only if
    /// it starts: until then it runs without reaching the others' containers.
    /// - Returns: why there is no overlay; nil when all is there.
    func prepare(_ network: NodeNetwork) async throws -> String? {
        do { try await effects.networking.prepare(network) } catch {
            guard network.overlay != nil else { throw error }
            var alone = network
            alone.overlay = nil
            try await effects.networking.prepare(alone)
            let reason = reason(for: error)
            log.error(
                "cannot reach containers on other nodes",
                metadata: ["reason": "\(reason.message)", "hint": "\(reason.hint ?? "this is retried automatically")"])
            return reason.message
        }
        return nil
    }

    /// - Returns: nil for a node that is alone.
    func connectPeers(
        _ calls: NodeCalls, _ sessions: ServedSessions, _ files: ClusterFiles, _ network: NodeNetwork,
        _ endpoint: NodeEndpoint?, overlayFault: String?
    ) async throws -> Peers? {
        guard let cluster else { return nil }
        guard !cluster.isFixed else {
            let transport = try await connectTransport(cluster, nil, nil, calls, sessions)
            return Peers(transport: transport, duties: nil, follower: nil)
        }
        let readmission = Readmission(
            clusterID: identity.clusterID, own: identity.id, name: identity.name, state: state, files: files, log: log)
        try files.settle()
        try await readmission.renewIfExpired()
        let duties = LeaderDuties(clusterID: identity.clusterID, core: core, state: state, calls: calls, log: log)
        let transport = try await connectTransport(cluster, endpoint, duties, calls, sessions)
        let follower = NodeFollower(
            cluster: cluster, own: identity.id, core: core, state: state, transport: transport,
            networking: effects.networking, network: network, overlayFault: overlayFault, duties: duties, calls: calls,
            readmission: readmission,
            files: files, log: log)
        try await follower.loadPeers()
        return Peers(transport: transport, duties: duties, follower: follower)
    }

    /// How this member reaches the others and is reached.
    private func connectTransport(
        _ cluster: PeerConfiguration, _ endpoint: NodeEndpoint?, _ duties: LeaderDuties?, _ calls: NodeCalls,
        _ sessions: ServedSessions
    ) async throws -> PeerTransport {
        let incarnations = try KnownIncarnations(dataDirectory: configuration.dataDirectory)
        let others = cluster.members.filter { $0.id != cluster.own.id }
        let transport = PeerTransport(
            listen: cluster.listen, otherHosts: endpoint?.local.dropFirst().map(\.description) ?? [],
            directory: PeerDirectory(
                clusterID: cluster.clusterID, own: cluster.own, incarnation: incarnations.own, peers: others,
                announcesAddress: !cluster.isFixed),
            certificates: try await PeerCertificates.load(cluster.files, name: cluster.own.name),
            incarnations: incarnations, group: MultiThreadedEventLoopGroup.singleton,
            events: PeerEvents(
                messages: { [core] in core.consensus.receive($0) },
                disconnected: { [core] in core.consensus.put(.unreachable($0)) },
                refused: { [removal] in if $1 == .removed { removal.learn() } },
                request: { [core, images, effects, log] member, request in
                    await core.answer(
                        request, from: member, call: { await duties?.answer($0, from: member) ?? [] },
                        node: { await calls.answer($0, from: member) },
                        blob: { await images.answer($0, from: member, effects.runtime) },
                        session: { await sessions.answer($0, from: member, log: log) }) ?? []
                },
                snapshot: { [core] in try await core.transfers.receive(from: $0, $1) }),
            log: log)
        core.connect(transport)
        calls.connect(transport)
        return transport
    }
}
