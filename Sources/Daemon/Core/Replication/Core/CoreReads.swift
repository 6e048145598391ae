// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
internal import Model
internal import Orchestrator
internal import Raft
internal import Store
internal import Synchronization

/// What is current: whoever reads after it has every change that was acknowledged before.
extension CoreOwner {
    /// Returns when the state here shows every change acknowledged anywhere before the call.
    /// - Throws: `Problem` `no_leader` when nobody can tell, in bounded time.
    @discardableResult
    package func readBarrier(deadline: Duration = .seconds(5)) async throws -> UInt64 {
        let end = Clock.monotonic() + Int64(deadline / .milliseconds(1))
        while true {
            if let index = await currentIndex(before: end) {
                if proposals.appliedIndex < index { stateOwner.hurry() }
                // Waiting helps on a full disk too, because the node lends its reserve to the state.
                if await proposals.applied(through: index, deadline: end) { return index }
                guard !stateOwner.status.isOutOfSpace else {
                    throw Problem(
                        .noSpace, "this node's disk is full, so its copy of the cluster state is out of date",
                        hint: "free up disk space on this node, or use another node")
                }
                guard Clock.monotonic() < end else {
                    throw Problem(
                        .timeout, "this node has not applied log entry \(index) yet",
                        hint: "try again, or use another node"
                    )
                }
                continue
            }
            guard Clock.monotonic() < end else {
                throw Problem(
                    .noLeader, "no leader is available to confirm that the data is current",
                    hint: "read this node's local copy with --consistency local (API: ?consistency=local)")
            }
            try await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
        }
    }

    /// At which a read is current now; nil when nobody could tell.
    private func currentIndex(before end: Int64) async -> UInt64? {
        let status = consensus.status
        guard status.isObserver else {
            return await proposals.read(deadline: end, submit: { consensus.take([.read(token: $0)]) })
        }
        // The leader knows it; any other member asks the leader.
        guard let link = peers.withLock({ $0 }), let member = status.leader ?? follower.member else { return nil }
        let wait = min(Self.currentMilliseconds, max(1, end - Clock.monotonic()))
        do {
            return PeerReply.current(
                try await link.forward(PeerRequest.current.encoded(), to: member, deadline: .milliseconds(wait)))
        } catch {
            log.debug(
                "cannot get the current log index from a member",
                metadata: ["member": "\(member)", "error": "\(error)"])
            return nil
        }
    }

    /// A node that reaches the leader but is far behind gets up to a minute: its tasks may have been replaced meanwhile.
    private func catchUpAtStart() async -> UInt64? {
        for _ in 0..<12 {
            do { return try await readBarrier(deadline: .milliseconds(Self.noLeaderMilliseconds)) } catch {
                guard error.hasCode(.timeout) else { break }
            }
        }
        return nil
    }

    /// Lets the node act once its state is current; without a leader, after a while, on what it knows.
    package func becomeCurrent() async {
        var index = await catchUpAtStart()
        // With an empty state it would remove every container that runs here.
        while index == nil, proposals.appliedIndex == 0, !Task.isCancelled {
            index = try? await readBarrier(deadline: .milliseconds(Self.noLeaderMilliseconds))
        }
        if index == nil {
            log.warning("no leader yet; using the local copy of the cluster state")
            stateOwner.put(.event(.confirmed(false)))
        }
        stateOwner.put(.event(.current(at: index ?? proposals.appliedIndex)))
        if index == nil {
            while (try? await readBarrier()) == nil {
                do { try await Task.sleep(for: .milliseconds(200)) } catch { return }
            }
            stateOwner.put(.event(.confirmed(true)))
        }
        isConfirmed.withLock { $0 = true }
    }
}
