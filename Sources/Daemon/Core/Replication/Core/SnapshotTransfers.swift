// SPDX-License-Identifier: Apache-2.0
internal import Logging
internal import Model
package import Raft
internal import Store
internal import Synchronization

/// Sends whole states to nodes that lack more than the log still holds, and receives them.
package final class SnapshotTransfers: Sendable {
    /// Nodes that wait for one to be sent.
    static let wantedMax = 256

    private let snapshots: SnapshotWorker
    private let state: StateMachine
    private let stateOwner: StateOwner
    private let consensus: ConsensusOwner
    private let proposals: Proposals
    private let comparer: StateComparer
    private let follower: LogFollower
    private let log: Logger
    /// Nodes that get a snapshot now.
    private let sending = Mutex<Set<MemberID>>([])
    private struct Want {
        var member: MemberID
        var isCurrent: Bool
    }
    private let wanted: AsyncStream<Want>
    private let wantedInput: AsyncStream<Want>.Continuation

    init(
        snapshots: SnapshotWorker, state: StateMachine, stateOwner: StateOwner, consensus: ConsensusOwner,
        proposals: Proposals, comparer: StateComparer, follower: LogFollower, log: Logger
    ) {
        self.snapshots = snapshots
        self.state = state
        self.stateOwner = stateOwner
        self.consensus = consensus
        self.proposals = proposals
        self.comparer = comparer
        self.follower = follower
        self.log = log
        (wanted, wantedInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.wantedMax))
    }

    package func stop() { wantedInput.finish() }

    // MARK: - Sending

    /// This member or observer needs a snapshot. Any thread; never blocks.
    /// - Parameter isCurrent: the snapshot is taken now. A member with a wrong state may have begun its log after the
    ///   newest snapshot, and could not go on from that one.
    package func want(_ member: MemberID, isCurrent: Bool = false) {
        wantedInput.yield(Want(member: member, isCurrent: isCurrent))
    }

    /// Sends snapshots to nodes that need one, until the node stops.
    package func send(over transport: any PeerLink) async {
        await withDiscardingTaskGroup { group in
            for await want in wanted {
                group.addTask { [self] in await send(to: want.member, isCurrent: want.isCurrent, over: transport) }
            }
        }
    }

    private func send(to member: MemberID, isCurrent: Bool, over transport: any PeerLink) async {
        // A node that asks again while a snapshot is on its way gets that one.
        guard sending.withLock({ $0.insert(member).inserted }) else { return }
        defer { sending.withLock { _ = $0.remove(member) } }
        let status = consensus.status
        do {
            let (source, meta) = try await snapshots.source(
                term: status.term, applied: proposals.appliedIndex, logBase: status.baseIndex,
                isCurrent: isCurrent)
            log.info("sending a snapshot", metadata: ["member": "\(member)", "index": "\(meta.position.index)"])
            let verdict = try await transport.sendSnapshot(source, to: member)
            log.info("snapshot sent", metadata: ["member": "\(member)", "verdict": "\(verdict)"])
            consensus.put(.snapshotSent(to: member, meta, succeeded: verdict == .accepted))
        } catch {
            log.warning(
                "cannot send a snapshot; will retry", metadata: ["member": "\(member)", "error": "\(error)"])
            let origin = SnapshotMeta(
                position: .origin, configuration: ConfigurationPoint(index: 0, membership: Membership(voters: [])))
            consensus.put(.snapshotSent(to: member, origin, succeeded: false))
        }
    }

    // MARK: - Receiving

    /// A snapshot that the leader sends because the log no longer holds what this member lacks, or that any member
    /// sends because this observer asked for it.
    /// - Throws: `PeerError` when it is of no use here, or another one arrives; `SnapshotError` when it cannot be taken.
    package func receive(from member: MemberID, _ offer: SnapshotOffer) async throws -> any SnapshotReception {
        let status = consensus.status
        let replaces = comparer.isWrong || (status.isObserver && follower.isDiverged)
        let have = status.isObserver ? proposals.appliedIndex : status.commitIndex
        guard offer.term >= status.term, replaces || offer.meta.position.index > have
        else { throw PeerError(.refused, "the snapshot is older than this member's state") }
        let clusterID = try await state.read { try $0.meta().clusterID }
        log.info("receiving a snapshot", metadata: ["member": "\(member)", "index": "\(offer.meta.position.index)"])
        guard status.isObserver else {
            return try await snapshots.receive(offer, clusterID: clusterID) { [consensus] manifest in
                consensus.put(
                    .snapshotReceived(from: member, term: offer.term, manifest.meta, replacesState: replaces))
            }
        }
        guard follower.begin() else { throw PeerError(.busy, "another snapshot is already being received") }
        do {
            let reception = try await snapshots.receive(offer, clusterID: clusterID) { [stateOwner] manifest in
                stateOwner.put(.replace(manifest.meta, isForced: replaces))
            }
            return ObserverReception(reception, ended: { [follower] in follower.end() })
        } catch {
            follower.end()
            throw error
        }
    }
}
