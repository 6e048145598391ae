// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
internal import Model
internal import Orchestrator
package import Raft
internal import Store
internal import Synchronization

/// Who leads, who votes, and what only the leader can answer.
extension CoreOwner {
    /// Hands leadership on, when there is somebody to take it; nil when the node stops.
    package func handOver(to target: MemberID? = nil) async -> TransferResult.Outcome? {
        await proposals.transfer { consensus.put(.transfer(token: $0, to: target)) }
    }

    /// Hands leadership on, wherever it is.
    /// - Throws: `Problem` `no_leader` when there is none or it cannot be asked.
    package func transferLeadership(to target: MemberID?) async throws -> TransferResult.Outcome {
        let end = Clock.monotonic() + Self.noLeaderMilliseconds
        while true {
            let status = consensus.status
            var outcome: TransferResult.Outcome? = .notLeader(leader: nil)
            if status.isLeader {
                outcome = await handOver(to: target)
            } else if let leader = status.leader, let link = peers.withLock({ $0 }),
                let reply = try? await link.forward(
                    PeerRequest.transfer(to: target).encoded(), to: leader, deadline: .seconds(5))
            {
                outcome = PeerReply.transfer(reply)
            }
            if let outcome, case .notLeader = outcome {} else if let outcome { return outcome }
            guard Clock.monotonic() < end else { throw Self.noLeader }
            try await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
        }
    }

    /// Where every member stands, as the leader sees it; nil when it cannot be asked.
    package func memberProgress() async -> [MemberProgress]? {
        let status = consensus.status
        if status.isLeader { return status.progress }
        guard let leader = status.leader, let link = peers.withLock({ $0 }),
            let reply = try? await link.forward(
                PeerRequest.progress.encoded(), to: leader, deadline: .seconds(1)),
            !reply.isEmpty
        else { return nil }
        return PeerReply.progress(reply)
    }

    // MARK: - Membership

    /// Takes one step, if this member leads, and waits until it is agreed.
    /// - Parameter isPatient: tries again while what is in the way passes by itself, such as the step before.
    /// - Throws: `Problem` `no_leader`, `conflict` when the step cannot be taken now.
    package func changeMembership(_ change: MembershipChange, isPatient: Bool = false) async throws {
        let end = Clock.monotonic() + Self.noLeaderMilliseconds
        while true {
            let outcome = await proposals.propose(deadline: end) { token in
                consensus.take([.changeMembership(token: token, change)])
            }
            switch outcome {
            // An entry without a command has no result: its place in the log is all there is to know.
            case .applied, .lost: return
            case .refused(let refusal):
                guard isPatient, refusal.passes, Clock.monotonic() < end else {
                    throw Self.problem(refusal)
                }
                try await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
            case .inDoubt, .unanswered: throw Self.inDoubt
            }
        }
    }

    /// Asks whoever leads, and the next one when leadership has changed before the question was taken.
    /// - Parameters:
    ///   - own: answers when this member leads.
    ///   - known: what the answer would say, once that is known from elsewhere.
    ///   - read: reads an answer; nil when whoever gave it does not lead, so that nothing has been done.
    /// - Throws: `Problem` `no_leader` when nobody does or the answer is lost, and what `read` throws.
    package func askLeader<Answer>(
        _ request: [UInt8], deadline: Duration, own: @Sendable () async -> [UInt8],
        known: @Sendable () -> Answer? = { nil }, read: ([UInt8]) throws -> Answer?
    ) async throws -> Answer {
        let end = Clock.monotonic() + Int64(deadline / .milliseconds(1))
        while true {
            let status = consensus.status
            var bytes: [UInt8]?
            if status.isLeader {
                bytes = await own()
            } else if let leader = status.leader, let link = peers.withLock({ $0 }) {
                let rest = max(1, end - Clock.monotonic())
                bytes = try? await link.forward(request, to: leader, deadline: .milliseconds(rest))
            }
            if let bytes, let answer = try read(bytes) { return answer }
            if let answer = known() { return answer }
            guard Clock.monotonic() < end else { throw Self.noLeader }
            try await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
        }
    }
}

extension Refusal {
    /// The reason passes by itself within a moment.
    fileprivate var passes: Bool {
        switch self {
        case .transferring, .membership(.changeUnderWay), .membership(.leaderNotReady), .membership(.transferUnderWay):
            true
        default: false
        }
    }
}
