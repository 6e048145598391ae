// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Raft
internal import Replication
internal import Store
internal import Synchronization

/// Only the leader imports a state.
private enum RestoreCall: NodeCall {
    case startClusterRestore(ClusterRestoreRequest, namespace: String, caller: StoredGrant)

    struct Answer: Codable, Sendable {
        var view: ClusterRestoreView
    }
}

package enum ClusterRestoreRoutes {
    private static let startLimit: Duration = .seconds(1_500)

    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ClusterRestoreAPI.start, isImageWork: true) { request in
                let body: ClusterRestoreRequest = try request.json(for: ClusterRestoreAPI.start)
                request.audit(action: body.dryRun == true ? "plan-restore" : "restore")
                try Authorization.require(.secret, of: request.caller, to: "restore the secrets of a cluster")
                let namespace: String = try request.namespace()
                guard let grant = try await backend.currentGrant() else {
                    throw Problem(.internal, "the request for a restore has no caller")
                }
                let view: ClusterRestoreView = try await ask(
                    .startClusterRestore(body, namespace: namespace, caller: grant), backend)
                return try .json(view, view.state == .running ? .accepted : .ok)
            },
            Route(ClusterRestoreAPI.get, reads: .linearizable) { request in
                try .json(try await ClusterRestores(backend).restoreView(request.name))
            },
        ]
    }

    /// Makes this node start restores while it leads.
    package static func register(_ backend: NodeBackend) {
        removeIfPossible(ClusterRestores(backend).restoreScratch)
        let queue: StartQueue = StartQueue()
        backend.calls.register(RestoreCall.self) { call, _ in
            switch call {
            case .startClusterRestore(let request, let namespace, let grant):
                let caller: Caller = try await backend.state.read {
                    try backend.grants.resolve(grant, in: $0, now: Clock.now()).caller
                }
                // The node that took the request writes its audit record.
                let act: Act = Act(by: caller, what: "restore", kind: .cluster, namespace: "", name: "")
                let context: RequestContext = RequestContext(caller: caller, act: act, isAudited: false)
                let start: RestoreStart = RestoreStart(backend: backend, request: request, namespace: namespace)
                return RestoreCall.Answer(view: try await queue.run(start, as: context))
            }
        }
    }

    private static func ask(_ call: RestoreCall, _ backend: NodeBackend) async throws -> ClusterRestoreView {
        let noLeader: Problem = Problem(
            .noLeader, "the cluster has no leader",
            hint:
                "start its stopped nodes, then run the same command again; a restore that has started continues with the next leader"
        )
        do { try await backend.readBarrier(.linearizable) } catch  where error.hasCode(.noLeader) {
            throw noLeader
        }
        let member: MemberID? = backend.core.consensus.status.leader
        guard let leader = try await backend.state.read({ try $0.nodes().first { $0.member == member } }) else {
            throw noLeader
        }
        if leader.id == backend.identity.id {
            return try await backend.calls.ask(call, ofAny: leader, deadline: startLimit).view
        }
        do { return try await backend.calls.ask(call, of: leader, deadline: startLimit, isLong: true).view } catch let
            error
            as PeerError
        {
            throw Problem(
                .noLeader, "the leader `\(leader.name)` did not respond: \(error.message)",
                hint: "run the same command again; it continues the restore if that has started")
        }
    }
}

/// Starts one restore at a time. A start outlives its request, so a client that was killed and runs again waits for it,
/// and then follows it. Each of its steps has a deadline.
private final class StartQueue: Sendable {
    private static let lengthMax: Int = 8

    private let state: Mutex<(last: Task<ClusterRestoreView, any Error>?, length: Int)> = Mutex((nil, 0))

    func run(_ start: RestoreStart, as context: RequestContext) async throws -> ClusterRestoreView {
        let task: Task<ClusterRestoreView, any Error> = try state.withLock { state in
            guard state.length < Self.lengthMax else {
                throw Problem(.busy, "other restores are starting", hint: "try again in a moment")
            }
            let task: Task<ClusterRestoreView, any Error> = Task { [previous = state.last] in
                defer { self.state.withLock { $0.length -= 1 } }
                _ = await previous?.result
                return try await context.perform { try await start.run() }
            }
            state = (task, state.length + 1)
            return task
        }
        return try await task.value
    }
}
