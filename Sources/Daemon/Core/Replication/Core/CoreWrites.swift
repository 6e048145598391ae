// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Logging
package import Model
internal import Orchestrator
package import Raft
package import Store
internal import Synchronization

/// Changes of this node's clients and of its own core, taken here or carried to whoever leads.
extension CoreOwner {
    /// Proposes a change of the leader or of a duty. No rights or admission policies are checked, so a caller's change
    /// must go through `NodeBackend.write`.
    ///
    /// - Throws: `internal` for a caller's change; else as `propose(guarded:)`.
    @discardableResult
    package func propose(
        _ change: Change, as authority: Authority, request: String? = nil, act: Act? = nil, deadline: Duration
    ) async throws -> (index: UInt64, effect: Applied.Effect) {
        // A request may have a duty do its bookkeeping, but not anything that the guards could deny to its caller.
        guard !authority.isRequest, Authority.current?.isRequest != true || !change.impact.needsGuards else {
            throw Problem(
                .internal, "cannot write a caller's change without checking its permissions: nothing was changed",
                hint: "this is a bug; please report it")
        }
        return try await propose(guarded: change, as: authority, request: request, act: act, deadline: deadline)
    }

    /// Proposes a change to the leader, and waits until this node has applied it. Only `NodeBackend.write`
    /// calls this directly, once the change has passed its guards.
    ///
    /// - Parameter request: id of the request; a change with the same id takes effect once.
    /// - Parameter act: the audit record to store with the change.
    /// - Returns: the entry that took effect, and what it did.
    /// - Throws: `Problem`: what the state refuses, and `busy`, `no_space` and `no_leader`, are certainly without effect;
    ///   `timeout` may still take effect.
    @discardableResult
    package func propose(
        guarded change: Change, as authority: Authority, request: String?, act: Act?, edit: ObjectEdit? = nil,
        deadline: Duration
    ) async throws -> (index: UInt64, effect: Applied.Effect) {
        // A duty that is part of a leader's work ends with that leader's term.
        let requiredTerm = authority.term ?? Authority.current?.term
        if proposals.isFull || consensus.isFull {
            throw Problem(.busy, "too many requests are queued on this node", hint: "try again in a moment")
        }
        if let problem = try await refusalForSpace(of: change) { throw problem }
        if change.level > .previous { try await require(change.level) }
        let start = Clock.monotonic()
        let end = start + Int64(deadline / .milliseconds(1))
        var command = Command(request: request, at: Clock.now(), change: change)
        command.act = act
        command.edit = edit
        var payload = try command.encoded()
        // Once an answer was lost, no refusal that follows proves that nothing happened.
        var isInDoubt = false
        while true {
            let status = consensus.status
            // Such a write is never forwarded. Raft compares the term again, because it may end before the append.
            if let requiredTerm, requiredTerm != status.term || !status.isLeader {
                throw isInDoubt ? Self.inDoubt : Self.noLeader
            }
            let outcome: Proposals.Outcome
            if status.isLeader {
                outcome = await proposals.propose(deadline: end) { [payload] token in
                    consensus.take([.propose([Proposal(token: token, payload: payload, term: requiredTerm)])])
                }
            } else if let leader = status.leader, let link = peers.withLock({ $0 }) {
                // With an id it may be sent again when an answer is lost: it is applied once.
                if command.request == nil {
                    command.request = newID()
                    payload = try command.encoded()
                }
                outcome = await forward(payload, to: leader, over: link, end: end)
            } else {
                outcome = .refused(.notLeader(leader: nil))
            }
            switch outcome {
            case .applied(let applied):
                switch applied.outcome {
                case .done(let effect): return (applied.version, effect)
                case .refused(let problem): throw problem
                }
            case .inDoubt: throw Self.inDoubt
            case .unanswered: isInDoubt = true
            case .refused(.notLeader), .refused(.transferring), .lost: break
            case .refused(let refusal): throw isInDoubt ? Self.inDoubt : Self.problem(refusal)
            }
            let now = Clock.monotonic()
            guard now < min(end, start + Self.noLeaderMilliseconds) else {
                throw isInDoubt ? Self.inDoubt : Self.noLeader
            }
            try await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
        }
    }

    /// A removal is taken as long as it can be written at all: it is what makes room again.
    package func refusalForSpace(of change: Change) async throws -> Problem? {
        guard let text = status.condition else { return nil }
        let isWritable = condition.withLock { $0 } == nil
        if isWritable, try await state.read({ try change.isRemoval(in: $0) }) { return nil }
        // A full disk is a reason for a failover, so it must not prevent one. A standby must be able to report it.
        if isWritable, !comparer.isWrong, case .changeRecords(let records) = change,
            records.items.contains(where: {
                $0.kind == ServiceRoles.records.kind || $0.kind == FeatureRecord.standbyKind
            })
        {
            return nil
        }
        return Problem(
            .noSpace, text, hint: "free up disk space; writes resume automatically, and running apps are not affected")
    }

    static let inDoubt = Problem(
        .timeout, "the change was not committed in time; it may still take effect",
        hint: "check the result before you retry, or send an Idempotency-Key to retry safely")

    /// For a level every node knows already: it rises by itself.
    static let levelMilliseconds: Int64 = 3_000

    /// Checked by the node that proposes: the leader may run an older program, which accepts changes it does not know.
    /// - Throws: `Problem` naming the nodes the level waits for.
    package func require(_ level: FeatureLevel) async throws {
        let end = Clock.monotonic() + Self.levelMilliseconds
        while true {
            let (meta, nodes) = try await state.read { (try $0.meta(), try $0.nodes()) }
            if meta.level >= level { return }
            let gap = LevelPlan.gap(to: level, meta, nodes)
            guard gap.isClosing, Clock.monotonic() < end else { throw gap.problem }
            try await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
        }
    }

    package static let noLeader = Problem(
        .noLeader, "no leader is available to accept the change: nothing was changed",
        hint:
            "run `hivemind cluster status` to find the unreachable nodes; a majority of the voters must be up and "
            + "able to reach each other")

    package static func problem(_ refusal: Refusal) -> Problem {
        switch refusal {
        case .notLeader, .transferring: noLeader
        case .membership(.lastVoter):
            Problem(
                .conflict, "this node is the last voter, and a cluster needs at least one",
                hint: "promote another node first: hivemind node ls, hivemind node role NAME voter")
        case .membership(.quorumUnreachable(let answering, let quorum)):
            Problem(
                .conflict,
                "the change would break quorum: \(quorum) of the resulting voters must be reachable, but only "
                    + "\(plural(answering, "is", "are")); nothing was changed",
                hint: "start the unreachable voters first; run `hivemind cluster status` to list them")
        case .membership(.changeUnderWay), .membership(.leaderNotReady), .membership(.transferUnderWay):
            Problem(
                .conflict, "another membership or leader change is in progress: nothing was changed",
                hint: "try again in a moment")
        case .membership(let refusal):
            Problem(
                .conflict, "cannot change the cluster membership: \(refusal.text)",
                hint: "run `hivemind cluster status` to see the role of each member")
        case .busyBytes(let limit):
            Problem(
                .busy, "more than \(limit >> 20) MiB of changes are waiting to be applied",
                hint: "try again in a moment")
        case .busyEntries(let limit):
            Problem(.busy, "more than \(limit) changes are waiting to be applied", hint: "try again in a moment")
        case .tooLarge(let bytes, let limit):
            Problem(.payloadTooLarge, "a change of \(bytes) bytes exceeds the limit of \(limit)")
        }
    }

    private func forward(
        _ payload: [UInt8], to leader: MemberID, over link: any PeerLink, end: Int64
    ) async -> Proposals.Outcome {
        stateOwner.hurry()
        return switch await placeElsewhere(payload, to: leader, over: link, end: end) {
        case .appended(let position): await proposals.result(at: position, deadline: end)
        case .refused(let reason): .refused(reason)
        case .unanswered: .unanswered
        }
    }

    private func placeElsewhere(
        _ payload: [UInt8], to leader: MemberID, over link: any PeerLink, end: Int64
    ) async -> Proposals.Placement {
        await consensus.whileLeads(leader) { await self.send(payload, to: leader, over: link, end: end) } ?? .unanswered
    }

    private func send(
        _ payload: [UInt8], to leader: MemberID, over link: any PeerLink, end: Int64
    ) async -> Proposals.Placement {
        do {
            let wait = min(Self.noLeaderMilliseconds, max(1, end - Clock.monotonic()))
            let reply = try await link.forward(
                PeerRequest.propose(payload).encoded(), to: leader, deadline: .milliseconds(wait))
            guard let result = PeerReply.placement(reply) else {
                log.warning("cannot read the response to a forwarded change", metadata: ["member": "\(leader)"])
                return .unanswered
            }
            return result
        } catch {
            log.debug("cannot forward a change to the leader", metadata: ["member": "\(leader)", "error": "\(error)"])
            return error.isWithoutEffect ? .refused(.notLeader(leader: nil)) : .unanswered
        }
    }

    /// What another member asks of this one.
    /// - Returns: nil for a request this build does not know.
    package func answer(
        _ request: [UInt8], from member: MemberID, call: @Sendable ([UInt8]) async -> [UInt8],
        node: @Sendable ([UInt8]) async -> [UInt8], blob: @Sendable (BlobRequest) async -> [UInt8] = { _ in [] },
        session: @Sendable (SessionTraffic) async -> [UInt8] = { _ in [] }
    ) async -> [UInt8]? {
        switch PeerRequest(decoding: request) {
        case .propose(let payload):
            guard !consensus.isFull else {
                return PeerReply.encode(.refused(.busyEntries(limit: ConsensusOwner.inboxMax)))
            }
            return PeerReply.encode(
                await proposals.append { token in consensus.take([.propose([Proposal(token: token, payload: payload)])])
                })
        case .progress:
            let status = consensus.status
            return status.isLeader ? PeerReply.encode(status.progress) : []
        case .transfer(let target): return PeerReply.encode(await handOver(to: target))
        case .digest(let index, let digest):
            comparer.heard(digest, of: member, at: index)
            return []
        case .digestOf(let index): return comparer.digest(at: index) ?? []
        case .snapshot:
            let status = consensus.status
            let isObserver = status.configuration?.membership.contains(member) == false
            guard !status.isObserver, status.isLeader || isObserver else { return [0] }
            transfers.want(member, isCurrent: !isObserver)
            return [1]
        case .call(let body): return await call(body)
        case .node(let body): return await node(body)
        case .blob(let request): return await blob(request)
        case .session(let traffic): return await session(traffic)
        case .entries(let position, let milliseconds):
            // An observer's log is empty, whatever it has applied.
            let outcome =
                isObserver ? .behind : await feed.outcome(after: position, waitMilliseconds: milliseconds)
            let status = consensus.status
            return EntryAnswer(
                outcome, term: status.term, leader: status.leader, appliedIndex: proposals.appliedIndex
            ).encoded()
        case .current:
            let end = Clock.monotonic() + Self.currentMilliseconds
            return PeerReply.encode(
                current: await proposals.read(deadline: end, submit: { consensus.take([.read(token: $0)]) }))
        case nil: return nil
        }
    }

    /// This node's own core: at once when it leads, else through `forwardOwn`.
    package func propose(_ own: [Proposal]) {
        if consensus.status.isLeader || peers.withLock({ $0 == nil }) {
            consensus.put(.propose(own))
        } else if case .dropped = forwardsInput.yield(own) {
            for proposal in own { refuse(proposal) }
        }
    }

    package func refuse(_ proposal: Proposal) {
        stateOwner.put(.event(.refused(Raft.Refused(token: proposal.token, reason: .notLeader(leader: nil)))))
    }

    /// Carries this node's own proposals to whoever leads, until the node stops.
    package func forwardOwn() async {
        for await proposals in forwards {
            for proposal in proposals {
                let status = consensus.status
                guard proposal.term == nil, let leader = status.leader, let link = peers.withLock({ $0 }),
                    leader != member
                else {
                    if status.isLeader { consensus.put(.propose([proposal])) } else { refuse(proposal) }
                    continue
                }
                let end = Clock.monotonic() + Self.noLeaderMilliseconds
                switch await placeElsewhere(proposal.payload, to: leader, over: link, end: end) {
                case .appended(let position):
                    stateOwner.put(.event(.accepted(Accepted(token: proposal.token, position: position))))
                case .refused, .unanswered: refuse(proposal)
                }
            }
        }
    }
}

extension MembershipRefusal {
    /// The cause, for an error message.
    fileprivate var text: String {
        switch self {
        case .isMember: "the node is already a member"
        case .isNoMember: "the node is not a member"
        case .isNoLearner: "the node is not a standby"
        case .isNoVoter: "the node is not a voter"
        case .lastVoter: "the node is the last voter"
        case .wasRemoved: "the node was removed from the cluster"
        case .tooMany(let limit): "the limit of \(limit) current or removed members is reached"
        case .changeUnderWay: "another membership change is in progress"
        case .leaderNotReady: "the leader is not ready yet"
        case .transferUnderWay: "a leader change is in progress"
        case .learnerBehind(_, let entries): "the standby is \(plural(entries, "log entry", "log entries")) behind"
        case .quorumUnreachable: "too few of the resulting voters are reachable"
        }
    }
}
