// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import NodeAgent
internal import Orchestrator
internal import Raft
internal import Replication
internal import Store

/// This node and the cluster: how they are, who leads, settings of the cluster.
extension NodeBackend {
    /// - Parameter namespace: the only one that the caller may read; nil for all.
    package func status(visibleIn namespace: String?) async throws -> StatusView {
        let info = await effects.runtime.info()
        let status = core.status
        let counts = try await sharedReads.counts.answer(to: try await stateIndex()) { [self] in
            try await state.read { state -> SharedReads.Counts in
                let silent = NodeRow.silent(try state.nodes())
                return SharedReads.Counts(
                    apps: try state.apps().count - (try state.jobKeys().count { try state.app($0) != nil }),
                    tasks: try state.taskTotals().filter { silent[$0.node] == nil }.map(\.ready).reduce(0, +),
                    index: try state.meta().appliedIndex)
            }
        }
        let (apps, tasks, index) = (counts.apps, counts.tasks, counts.index)
        var conditions = info.conditions
        if !info.isReady {
            conditions.insert("the container runtime at \(info.address) is not responding", at: 0)
        }
        let faults = try await trafficFaults(visibleIn: namespace)
        conditions += faults.ports.map(\.message)
        let obstacles = networkRepair.obstacles
        conditions += (obstacles + faults.routes).map(\.message)
        if let condition = status.condition { conditions.insert(condition, at: 0) }
        let noLeader = "no leader: changes are rejected until a majority of the voters is reachable"
        if membership.isRemoved() {
            conditions.insert(
                "the cluster removed this node permanently: run `hivemind cluster leave --yes` to reset it so that "
                    + "it can join again", at: 0)
        } else if status.consensus.leader == nil {
            conditions.insert(noLeader, at: 0)
        }
        if let condition = core.scheduledSnapshots.condition { conditions.append(condition) }
        // A missing address is among the obstacles, with what helps.
        if let condition = membership.overlayCondition(), networkRepair.missingAddress == nil {
            conditions.append(condition)
        }
        if let host = membership.listen?.host, HostAddresses.lacks(host) {
            conditions.append(
                "this machine does not have the --listen address \(host): the API starts listening when the "
                    + "address appears")
        }
        if let halted = status.state.halted {
            conditions.insert("this node has stopped applying changes: \(halted)", at: 0)
        }
        var told: Set<String> = []
        conditions.removeAll { !told.insert($0).inserted }
        var view = StatusView(
            node: identity.name, role: role(of: core.member, status), term: status.term, appliedIndex: index,
            commitIndex: status.commitIndex, leader: leaderName(status), version: BuildInfo.version, runtime: info,
            apps: apps, tasksRunning: tasks,
            uptimeSeconds: Int((ContinuousClock.now - startedAt).components.seconds),
            log: LogStatusView(
                firstIndex: status.consensus.baseIndex + 1, lastIndex: status.consensus.lastIndex,
                bytes: await logBytes()),
            fsync: core.fsync.view(now: Clock.monotonic()),
            snapshot: core.snapshots.store.newest.map { SnapshotView($0, .log, in: core.snapshots.store) },
            conditions: conditions, obstacles: obstacles.isEmpty ? nil : obstacles)
        if membership.isRemoved() { view.removed = true }
        if conditions.contains(noLeader) { view.leaderCondition = noLeader }
        if let condition = membership.overlayCondition() {
            let own: NodeRow? = try await state.read { try $0.nodes() }.first { $0.id == identity.id }
            if own?.address.hasPrefix("127.") == true { view.loopbackCondition = condition }
        }
        return view
    }

    /// Size of the log's files. Read on a thread of its own, as the file system may block.
    private func logBytes() async -> Int64 {
        let path = core.logDirectory
        return await withCheckedContinuation { continuation in
            Thread.spawn { continuation.resume(returning: NodeDirectory.bytes(at: path)) }
        }
    }

    /// As this node knows it; never waits for another member.
    package func cluster() async throws -> ClusterView {
        let status = core.status
        let (nodes, meta, settings) = try await state.read { (try $0.nodes(), try $0.meta(), try $0.settings()) }
        // Only the leader knows how far the others are; without one these fields stay empty.
        let progress = await core.memberProgress()
        let configuration = status.consensus.configuration?.membership ?? Membership(voters: [core.member])
        let last = progress?.map(\.match).max() ?? 0
        let links = members.status
        let observers = nodes.filter {
            !configuration.contains($0.member) && !configuration.removed.contains($0.member)
        }.map(\.member)
        let views = (configuration.members + observers).map { member -> MemberView in
            let known = progress?.first { $0.id == member }
            let name = self.name(of: member)
            let node = nodes.first { $0.name == name }
            return MemberView(
                id: node?.id ?? NodeID("\(member)"), name: name,
                address: members.peer(member).map { "\($0.address)" } ?? node?.address ?? "",
                role: role(of: member, status), matchIndex: known?.match,
                lastContactMs: known.map { $0.silentTicks * Int(ConsensusOwner.tickMilliseconds) },
                lag: known.map { last - $0.match }, refusal: links.first { $0.id == member }?.refusal)
        }
        return ClusterView(
            id: meta.clusterID, leader: leaderName(status), term: status.term, commitIndex: status.commitIndex,
            members: views.sorted { $0.name < $1.name }, nodes: nodes.count,
            downAfter: DurationText.text(milliseconds: meta.downAfterMilliseconds),
            featureLevel: meta.level.rawValue,
            versions: Set(nodes.map(\.version)).count < 2
                ? nil
                : Dictionary(nodes.map { ($0.name, $0.version) }, uniquingKeysWith: { first, _ in first }),
            overlayPort: Int(settings.overlayPort), encryption: settings.encryption)
    }

    package func patchCluster(_ patch: ClusterPatch) async throws -> ClusterView {
        guard patch.downAfter != nil || patch.overlayPort != nil else {
            throw Problem(
                .badRequest, "the request changes no setting",
                hint: "specify `down_after` (for example 10s) or `overlay_port`")
        }
        let milliseconds = try patch.downAfter.map(Self.downAfter)
        if let number = patch.overlayPort { try await setOverlayPort(number) }
        if let milliseconds {
            do {
                try await write(.setCluster(SetCluster(downAfterMilliseconds: milliseconds)))
            } catch let problem as Problem where problem.code == .badRequest {
                throw problem.at("down_after")
            }
        }
        return try await cluster()
    }

    /// Milliseconds.
    private static func downAfter(_ text: String) throws(Problem) -> Int64 {
        let milliseconds: Int64
        do throws(DurationText.Fault) { milliseconds = try DurationText.milliseconds(text) } catch {
            throw Problem(
                .badRequest, "`down_after` \(Validation.shown(text)) \(error.why)",
                hint: "use a duration, for example 10s or 1m"
            ).at("down_after")
        }
        return milliseconds
    }

    /// All nodes move to the port within a second or so. One where another program has the port would lose the others,
    /// so every node is asked first.
    private func setOverlayPort(_ number: Int) async throws {
        guard let port = UInt16(exactly: number), port > 0 else {
            throw Problem(
                .badRequest, "invalid port \(number) in `overlay_port`",
                hint: "use a port from 1 to 65535, for example 4790"
            ).at("overlay_port")
        }
        try await core.require(.level5)
        guard try await state.read({ try $0.settings().overlayPort }) != port else { return }
        let wanted = PublishedPort(hostPort: port, containerPort: port, protocol: .udp)
        // A node that does not answer now says in its status, once it is back, that the port is taken.
        let taken = try await calls.askAll(NetworkCall.portsInUse([wanted]), deadline: .seconds(2)).filter {
            _, result in
            if case .success(let answer) = result { answer.ports?.isEmpty == false } else { false }
        }.map(\.node.name).sorted()
        guard taken.isEmpty else {
            throw Problem(
                .portConflict,
                "UDP port \(port) is used by another program on \(taken.map { "`\($0)`" }.joined(separator: ", "))",
                hint: "run `ss -ulnp sport = \(port)` there to find the program, or choose another port"
            ).at("overlay_port")
        }
        try await write(.setNetwork(SetNetwork(overlayPort: port)))
    }

    private func name(of member: MemberID) -> String {
        members.peer(member)?.name ?? (member == core.member ? identity.name : "\(member)")
    }

    func leaderName(_ status: CoreOwner.Status) -> String? { status.consensus.leader.map { name(of: $0) } }

    private func role(of member: MemberID, _ status: CoreOwner.Status) -> String {
        guard let membership = status.consensus.configuration?.membership else { return "observer" }
        return membership.isVoter(member) ? "voter" : membership.contains(member) ? "standby" : "observer"
    }

    /// Hands leadership to the member of that name or id, nil for the voter that is furthest, and waits for the result.
    /// - Throws: `notFound` for no member, `conflict` for one that does not vote, `timeout`, `noLeader`.
    package func transferLeader(to member: String?) async throws -> LeaderView {
        let before = core.status
        let membership = before.consensus.configuration?.membership ?? Membership(voters: [core.member])
        var target: MemberID?
        if let member {
            target = members.peer(named: member)?.id ?? (member == identity.name ? core.member : nil)
            guard let target, membership.contains(target) else {
                throw Problem(
                    .notFound, "no member `\(member)`", hint: "run `hivemind cluster status` to list the members")
            }
            guard membership.isVoter(target) else {
                throw Problem(
                    .conflict, "member `\(member)` is not a voter",
                    hint: "choose a voter: only voters can become the leader")
            }
        }
        let previous = leaderName(before) ?? ""
        switch try await core.transferLeadership(to: target) {
        case .transferred(let leader):
            return LeaderView(leader: name(of: leader), previous: previous, term: core.status.term)
        case .noTarget:
            throw Problem(
                .conflict, "no other voter can become the leader now",
                hint: "run `hivemind cluster status` to list the members")
        case .timedOut(let member):
            throw Problem(
                .timeout,
                "node `\(name(of: member))` did not become the leader in time; `\(previous)` is still the "
                    + "leader",
                hint: "check that the node is running and reachable")
        case .notLeader: throw CoreOwner.noLeader
        }
    }
}
