// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
package import ClusterMembership
internal import DaemonSupport
internal import Logging
package import Model
internal import Raft
internal import Replication
internal import Store

/// Answers to machines that want to join, and to nodes that want to come back.
package struct JoinRequests: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// For a machine that wants to know whether it could join.
    /// - Parameter sender: the address from which the request came.
    package func preflight(_ question: PreflightQuestion, from sender: String?) async throws -> PreflightAnswer {
        _ = try backend.duties()
        // This node's state may not know the newest token yet, or still have a node that was removed.
        try await backend.catchUp()
        let now = Clock.now()
        let (token, nodes, meta, settings, book) = try await backend.state.read {
            (try $0.joinToken(question.tokenId), try $0.nodes(), try $0.meta(), try $0.settings(), try $0.addressBook())
        }
        do throws(Problem) {
            try LeaderDuties.check(token, secret: question.secret)
            let hint: String = "create a new token on a node of the cluster: hivemind cluster token create"
            guard let token, token.expiresAt > now else {
                throw Problem(.unauthenticated, "join token \(question.tokenId) has expired", hint: hint)
            }
            if let left = token.usesLeft, left < 1 {
                throw Problem(.unauthenticated, "join token \(token.id) has no uses left", hint: hint)
            }
        } catch {
            backend.log.warning(
                "join request rejected",
                metadata: ["name": "\(Validation.shown(question.name))", "reason": "\(error.detail)"])
            throw error
        }
        var answer = PreflightAnswer(
            findings: [], ranges: meta.ranges, overlayPort: settings.overlayPort,
            encryptionPort: settings.isEncrypted ? settings.underlayPort : nil,
            nodes: nodes.filter { !$0.peerAddress.isEmpty && $0.liveness == .ready }.map { row in
                var node = PreflightAnswer.Node(
                    name: row.name, address: row.address, peerAddress: row.peerAddress, apiAddress: row.apiAddress)
                (node.id, node.local) = (row.id, book.records[row.id]?.local)
                return node
            }, knocks: [:])
        (answer.seenAs, answer.mtu) = (sender.flatMap { IPv4Address($0) }, book.mtu)
        answer.featureLevel = meta.level.rawValue
        guard let knock = question.knock else {
            answer.findings = Self.objections(to: question, nodes, meta.level)
            if meta.level >= .level9 {
                let ready: [NodeRow] = nodes.filter { $0.liveness == .ready }.shuffled()
                let members: [NodeRow] = ready.filter { meta.configuration.membership.contains($0.member) }
                answer.sample = book.sample(of: ready.map(\.id), members: members.map(\.id))
            }
            return answer
        }
        answer.knocks = await withTaskGroup(of: (String, KnockAnswer?).self) { [calls = backend.calls] group in
            for node in nodes {
                guard let call = question.knocks == nil ? knock : question.knocks?[node.name] else { continue }
                group.addTask {
                    // A node that cannot be asked now says nothing against the machine.
                    let there = try? await calls.ask(
                        JoinCall.knock(call), ofAny: node, deadline: JoinCall.knockLimit * 1.5)
                    return (node.name, there?.knock)
                }
            }
            var knocks: [String: KnockAnswer] = [:]
            for await (name, knock) in group { knocks[name] = knock }
            return knocks
        }
        return answer
    }

    /// What can be judged without trying the network between the machines. Pure but for the clock.
    static func objections(
        to question: PreflightQuestion, _ nodes: [NodeRow], _ level: FeatureLevel
    ) -> [JoinFinding] {
        var findings = [
            LeaderDuties.versionFinding(question.program ?? question.version, level),
            LeaderDuties.clockFinding(question.now),
        ].compactMap { $0 }
        if question.name != NodeIdentity.label(question.name) {
            findings.append(
                JoinFinding(
                    .name, .invalidName, "invalid node name `\(question.name)`",
                    hint: "use at most 40 letters, digits and dashes"))
        }
        if let other = nodes.first(where: { $0.name == question.name }) {
            // Plain command: a button on the joining machine would act on another cluster.
            findings.append(
                JoinFinding(
                    .name, .conflict, "the cluster already has a node named `\(question.name)`, at \(other.address)",
                    hint: "start the daemon with another --node-name, or remove the existing node if it is gone: "
                        + "hivemind node rm \(question.name)"))
        }
        return findings
    }

    /// Lets a machine join. The leader decides, whichever node was asked.
    package func admit(_ application: JoinApplication) async throws -> JoinWelcome {
        guard let welcome = try await backend.duties().ask(.admit(application), deadline: .seconds(45)).welcome else {
            throw Problem(.internal, "the leader accepted the node but did not return the join details")
        }
        return welcome
    }

    /// Empty until this node lets others in: a node that founds a cluster makes its authority a moment earlier.
    package func authorities() async throws -> AuthorityView {
        if let lone = backend.membership.loneAuthority { return AuthorityView(authorities: [try lone.certificateText]) }
        guard backend.membership.duties != nil else { return AuthorityView(authorities: []) }
        return AuthorityView(
            authorities: try await backend.state.read { try $0.authorities() }.filter { $0.phase != .gone }.map(
                \.certificate),
            clusterId: backend.identity.clusterID)
    }

    /// A new certificate for a node whose own has expired. The leader decides, whichever node was asked.
    package func renew(_ proof: IdentityProof) async throws -> JoinWelcome {
        try await backend.duties().takeBack(proof)
    }

    /// For a node of the cluster that this one was recovered from.
    package func succession(of cluster: String, node id: NodeID, version: String?) async throws -> SuccessionView {
        let (meta, nodes) = try await backend.state.read { (try $0.meta(), try $0.nodes()) }
        let membership = meta.configuration.membership
        guard backend.membership.cluster?.isFixed == false, !cluster.isEmpty, cluster == meta.previousClusterID,
            let node = nodes.first(where: { $0.id == id })
        else {
            throw Problem(
                .notFound,
                "this cluster was not recovered or restored from cluster `\(Validation.shown(cluster))`, or the node "
                    + "is not part of it",
                hint: "try another node")
        }
        try DirectUpgrade.checkReturn(of: node, version: version)
        guard !membership.removed.contains(node.member) else {
            throw Problem(
                .conflict, "the node has not been assigned a new member id yet", hint: "try again in a moment")
        }
        return SuccessionView(
            clusterId: meta.clusterID, member: node.member,
            seeds: nodes.filter { !$0.peerAddress.isEmpty && membership.contains($0.member) && $0.id != id }.map {
                NodeFile.Seed(node: $0.id, member: $0.member, name: $0.name, peerAddress: $0.peerAddress)
            })
    }
}
