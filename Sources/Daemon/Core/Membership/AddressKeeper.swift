// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
internal import Model
internal import Raft
package import Replication
internal import ServiceLifecycle
package import Store

/// Reconnects nodes whose states have outdated addresses, and keeps this node's address in the state correct.
package struct AddressKeeper: Service {
    private static let interval: Duration = .seconds(2)

    private let identity: NodeIdentity
    private let core: CoreOwner
    private let calls: NodeCalls
    private let state: StateMachine
    private let transport: PeerTransport
    private let roster: Roster
    private let log: Logger

    package init(
        identity: NodeIdentity, core: CoreOwner, state: StateMachine, calls: NodeCalls, transport: PeerTransport,
        log: Logger
    ) {
        self.identity = identity
        self.core = core
        self.state = state
        self.calls = calls
        self.transport = transport
        roster = Roster(core)
        self.log = log
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var hints: [MemberID: PeerAddress] = identity.joined?.movedPeers?.addresses ?? [:]
            transport.suggest(hints, from: .search)
            while await Clock.tick(every: Self.interval) {
                do { try await look(&hints) } catch {
                    log.debug("cannot update the addresses of nodes", metadata: ["error": "\(error)"])
                }
            }
        }
    }

    private func look(_ hints: inout [MemberID: PeerAddress]) async throws {
        let status: ConsensusOwner.Status = core.consensus.status
        if status.leader != nil, !status.isLeader, hints.isEmpty {
            // The usual case needs no other node's row.
            return try await correctOwnRow(try await state.read { [identity] in try $0.node(identity.id) })
        }
        let (nodes, meta) = try await roster.current()
        let others: [NodeRow] = nodes.filter { $0.id != identity.id }
        let members: Membership = meta.configuration.membership
        guard core.status.consensus.leader != nil else {
            // The leader may have moved, too. Any node that it is connected to knows its address.
            let asked: [NodeRow] = others.filter { members.contains($0.member) || hints[$0.member] != nil }
            hints.merge(await announcedAddresses(askingOf: asked)) { _, new in new }
            return transport.suggest(hints, from: .search)
        }
        try await correctOwnRow(nodes.first { $0.id == identity.id })
        if !hints.isEmpty {
            _ = try await core.readBarrier()
            try identity.updateFile { $0.joined?.movedPeers = nil }
            hints = [:]
            transport.suggest(hints, from: .search)
        }
        if core.status.isLeader {
            // Members do not dial observers. One that missed all moves learns the leader's address from this call.
            _ = await announcedAddresses(askingOf: others.filter { $0.liveness != .ready && $0.role == .observer })
        }
    }

    /// The node records its address when it starts, but a change from before that start may be applied later.
    private func correctOwnRow(_ known: NodeRow?) async throws {
        guard let joined = identity.joined, let known, known.address != joined.advertise else { return }
        // The other fields of an outdated row must not be written back.
        _ = try await core.readBarrier()
        guard var row = try await state.read({ try $0.node(known.id) }) else { return }
        row.address = joined.advertise
        row.peerAddress = "\(PeerAddress(host: joined.advertise, port: joined.peerPort))"
        row.apiAddress = "\(PeerAddress(host: joined.advertise, port: joined.apiPort))"
        try await core.propose(.putNode(row), as: .duty("node registration"), deadline: Self.interval)
    }

    private func announcedAddresses(askingOf nodes: [NodeRow]) async -> [MemberID: PeerAddress] {
        var found: [MemberID: PeerAddress] = [:]
        for (_, answer) in await calls.answers(to: AddressCall.peerAddresses, of: nodes, deadline: Self.interval) {
            // Some nodes are expected to be down.
            guard case .success(let reply) = answer else { continue }
            for peer in reply.peers ?? [] { found[peer.member] = PeerAddress(peer.address) }
        }
        return found
    }
}
