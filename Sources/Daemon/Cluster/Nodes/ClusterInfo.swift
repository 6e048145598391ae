// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import Model
internal import NodeAgent
internal import Orchestrator
internal import Raft
internal import Replication
internal import Store

/// The members, the leader and the settings of the cluster.
package struct ClusterInfo: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// As this node knows it; never waits for another member.
    package func cluster() async throws -> ClusterView {
        let status = backend.core.status
        let (nodes, meta, settings) = try await backend.state.read {
            (try $0.nodes(), try $0.meta(), try $0.settings())
        }
        // Only the leader knows how far the others are; without one these fields stay empty.
        let progress = await backend.core.memberProgress()
        let configuration = status.consensus.configuration?.membership ?? Membership(voters: [backend.core.member])
        let last = progress?.map(\.match).max() ?? 0
        let links = backend.members.status
        let observers = nodes.filter {
            !configuration.contains($0.member) && !configuration.removed.contains($0.member)
        }.map(\.member)
        let views = (configuration.members + observers).map { member -> MemberView in
            let known = progress?.first { $0.id == member }
            let name = self.name(of: member)
            let node = nodes.first { $0.name == name }
            return MemberView(
                id: node?.id ?? NodeID("\(member)"), name: name,
                address: backend.members.peer(member).map { "\($0.address)" } ?? node?.address ?? "",
                role: role(of: member, status), matchIndex: known?.match,
                lastContactMs: known.map { $0.silentTicks * Int(ConsensusOwner.tickMilliseconds) },
                lag: known.map { last - $0.match }, refusal: links.first { $0.id == member }?.refusal)
        }
        var view: ClusterView = ClusterView(
            id: meta.clusterID, leader: leaderName(status), term: status.term, commitIndex: status.commitIndex,
            members: views.sorted(on: \.name), nodes: nodes.count,
            downAfter: DurationText.text(milliseconds: meta.downAfterMilliseconds),
            featureLevel: meta.level.rawValue,
            versions: Set(nodes.map(\.version)).count < 2
                ? nil
                : Dictionary(keepingFirst: nodes.map { ($0.name, $0.version) }),
            overlayPort: Int(settings.overlayPort), encryption: settings.encryption)
        view.encryptionStage = settings.isTurningOnEncryption ? settings.encryptionStage.rawValue : nil
        view.encryptionFailure = settings.encryptionStep?.failure
        try await DomainSettings(backend: backend).describe(in: &view)
        return view
    }

    package func patchCluster(_ patch: ClusterPatch) async throws -> ClusterView {
        guard patch != ClusterPatch() else {
            throw Problem(
                .badRequest, "the request changes no setting",
                hint: "specify a setting, such as `down_after`, `overlay_port` or `domain`")
        }
        let milliseconds = try patch.downAfter.map(Self.downAfter)
        var encryption: SetNetwork?
        if let encrypt = patch.encrypt { encryption = try await EncryptionSwitch(backend).check(encrypt: encrypt) }
        if let change = try DomainSettings.change(in: patch) {
            try await DomainSettings(backend: backend).apply(change)
        }
        if let number = patch.overlayPort { try await setOverlayPort(number) }
        if let milliseconds {
            do {
                try await backend.write(.setCluster(SetCluster(downAfterMilliseconds: milliseconds)))
            } catch let problem as Problem where problem.code == .badRequest {
                throw problem.at("down_after")
            }
        }
        if let encryption { try await backend.write(.setNetwork(encryption)) }
        return try await cluster()
    }

    /// Milliseconds.
    private static func downAfter(_ text: String) throws(Problem) -> Int64 {
        do throws(DurationText.Fault) { return try DurationText.milliseconds(text) } catch {
            throw Problem(
                .badRequest, "`down_after` \(Validation.shown(text)) \(error.why)",
                hint: "use a duration, for example 10s or 1m"
            ).at("down_after")
        }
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
        guard try await backend.state.read({ try $0.settings().overlayPort }) != port else { return }
        let wanted = PublishedPort(hostPort: port, containerPort: port, protocol: .udp)
        // A node that does not answer now says in its status, once it is back, that the port is taken.
        let taken = try await backend.calls.askAll(NetworkCall.portsInUse([wanted]), deadline: .seconds(2)).filter {
            _, result in
            if case .success(let answer) = result { answer.ports?.isEmpty == false } else { false }
        }.map(\.node.name).sorted()
        guard taken.isEmpty else {
            throw Problem(
                .portConflict,
                "UDP port \(port) is used by another program on \(taken.quotedList)",
                hint: "run `ss -ulnp sport = \(port)` there to find the program, or choose another port"
            ).at("overlay_port")
        }
        try await backend.write(.setNetwork(SetNetwork(overlayPort: port)))
    }

    private func name(of member: MemberID) -> String {
        backend.members.peer(member)?.name ?? (member == backend.core.member ? backend.identity.name : "\(member)")
    }

    func leaderName(_ status: CoreOwner.Status) -> String? { status.consensus.leader.map { name(of: $0) } }

    func role(of member: MemberID, _ status: CoreOwner.Status) -> String {
        guard let membership = status.consensus.configuration?.membership else { return "observer" }
        return membership.isVoter(member) ? "voter" : membership.contains(member) ? "standby" : "observer"
    }

    /// Hands leadership to the member of that name or id, nil for the voter that is furthest, and waits for the result.
    /// - Throws: `notFound` for no member, `conflict` for one that does not vote, `timeout`, `noLeader`.
    package func transferLeader(to member: String?) async throws -> LeaderView {
        let before = backend.core.status
        let membership = before.consensus.configuration?.membership ?? Membership(voters: [backend.core.member])
        var target: MemberID?
        if let member {
            target =
                backend.members.peer(named: member)?.id ?? (member == backend.identity.name ? backend.core.member : nil)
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
        switch try await backend.core.transferLeadership(to: target) {
        case .transferred(let leader):
            return LeaderView(leader: name(of: leader), previous: previous, term: backend.core.status.term)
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
