// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Raft
internal import Replication
internal import Secrets
internal import Store

/// `/v1/fleet`
package struct FleetRoutes: Sendable {
    private let backend: NodeBackend

    /// Reports a failing link to a caller who may read it.
    package static func check(_ backend: NodeBackend) -> @Sendable (APIRequest) async throws -> [Finding] {
        { request in
            guard (try? request.permit(.read, .fleet)) != nil else { return [] }
            let link: FleetView = try await FleetRoutes(backend: backend).view()
            guard link.state == .error, let name = link.name, let error = link.error else { return [] }
            // Finding `fleet_failing`: the link to the fleet hub fails.
            return [
                Finding("fleet_failing", Finding.Object("fleet", name: name), error, command: "hivemind fleet status")
            ]
        }
    }

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let fleet = FleetRoutes(backend: backend)
        return [
            Route(FleetAPI.get, reads: .linearizable) { _ in try .json(try await fleet.view()) },
            Route(FleetAPI.put) { request in
                let body: FleetRequest = try request.json(for: FleetAPI.put)
                request.audit(action: "connect")
                request.audit(name: body.name)
                let index: UInt64 = try await fleet.connect(body)
                return try .json(try await fleet.view(), index: index)
            },
            Route(FleetAPI.delete) { request in
                request.audit(action: "disconnect")
                try await backend.readBarrier(.linearizable)
                guard let link = try await StoredLink.read(backend)?.value else { return APIReply(.noContent) }
                request.audit(name: link.name)
                return APIReply(.noContent, index: try await fleet.disconnect(link))
            },
        ]
    }

    private func view() async throws -> FleetView {
        guard let link = try await StoredLink.read(backend)?.value else { return FleetView(.disconnected) }
        var view = FleetView(.connecting)
        do { view = try await state(of: link) ?? view } catch {
            view.error = "cannot get the link's state from the leader: \(failureText(error))"
            view.hint = "run `hivemind cluster status`"
        }
        (view.url, view.name, view.role, view.namespace) = (link.url, link.name, link.role, link.namespace)
        (view.labels, view.agentId, view.connectedAt) = (link.labels, link.agentId, link.connectedAt)
        return view
    }

    /// Registers before it stores anything, so that a wrong URL or token leaves the current link as it is.
    private func connect(_ request: FleetRequest) async throws -> UInt64 {
        var link: StoredLink = try StoredLink(request, agentId: backend.identity.clusterID)
        try await backend.readBarrier(.linearizable)
        if let old = try await StoredLink.read(backend)?.value, old.url == link.url { link.agentId = old.agentId }
        let sealed: String = try await backend.seal.seal(request.token)
        let answer: FleetCall.Answer
        do {
            answer = try await askLeader(
                .registerWithHub(link: link, token: request.token), within: .seconds(HubConnection.connectSeconds + 5))
        } catch let error as PeerError {
            throw Problem(.noLeader, "cannot reach the leader: \(error.message)", hint: "try again in a moment")
        }
        link.agentId = answer.agentId ?? link.agentId
        link.grant = try await backend.currentGrant()
        let item: ChangeRecords.Item = try StoredLink.record.put(NoKey(), link, sealed: sealed)
        let index: UInt64 = try await backend.write(.records([item])).index
        try await waitBriefly(for: link) { $0?.state ?? .connecting != .connecting }
        return index
    }

    private func disconnect(_ link: StoredLink) async throws -> UInt64 {
        let item: ChangeRecords.Item = StoredLink.record.delete(NoKey())
        let index: UInt64 = try await backend.write(.records([item])).index
        try await waitBriefly(for: link) { $0 == nil }
        return index
    }

    /// Gives the leader time to act on a change that is already stored. A leader that does not respond acts on it later.
    private func waitBriefly(for link: StoredLink, until isDone: (FleetView?) -> Bool) async throws {
        let end: Int64 = Clock.monotonic() + 3000
        while Clock.monotonic() < end, !isDone(try? await state(of: link)) {
            try await Task.sleep(for: .milliseconds(30))
        }
    }

    private func state(of link: StoredLink) async throws -> FleetView? {
        try await askLeader(.fleetLinkState(key: link.key), within: .seconds(2)).view
    }

    private func askLeader(_ call: FleetCall, within deadline: Duration) async throws -> FleetCall.Answer {
        let leader: MemberID? = backend.core.consensus.status.leader
        let nodes: [NodeRow] = try await backend.nodeRows()
        guard let node = nodes.first(where: { $0.member == leader }) else {
            throw Problem(.noLeader, "the cluster has no leader", hint: "run `hivemind cluster status`")
        }
        if case .registerWithHub = call, node.id != backend.identity.id {
            // Forwarded writes must not wait behind a slow hub.
            return try await backend.calls.ask(call, of: node, deadline: deadline, isLong: true)
        }
        return try await backend.calls.ask(call, ofAny: node, deadline: deadline)
    }
}
