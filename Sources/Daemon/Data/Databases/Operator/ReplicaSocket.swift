// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import DatabasePlan
internal import FeatureAPI
package import HTTPAPI
internal import HTTPClient
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Replication
internal import Secrets
internal import Store

/// The socket that replicas call. Their task tokens are valid only here, and only for their own database.
package enum ReplicaSocket {
    private static let heartbeat = Endpoint<ReplicaHeartbeat, HeartbeatReply>(
        .post, "/replica/heartbeat", access: .read(.app), group: nil, summary: "Report the state of a replica")
    private static let changes = Endpoint<NoBody, NoBody>(
        .get, "/replica/changes", access: .read(.app), group: nil, summary: "Wait up to a second for a change",
        query: ["after"])
    private static let target = Endpoint<TargetSigner.Question, TargetSigner.Answer>(
        .post, "/replica/target", access: .read(.app), group: nil, summary: "Sign a request to the cluster's target")

    private static let proxies = Endpoint<NoBody, Proxies>(
        .get, "/replica/proxies", access: .read(.app), group: nil, summary: "Get the node's proxies for buckets")

    private static let clock = Endpoint<NoBody, [String: Int64]>(
        .get, "/replica/clock", access: .read(.app), group: nil, summary: "Get the error of the node's system clock")

    /// A database's owner can read these, so a proxy with a password is left out.
    private struct Proxies: Codable, Sendable {
        var http: String?
        var https: String?
        var exceptions: [String]

        init(_ own: HTTPProxies) {
            http = own.plain.flatMap { $0.contains("@") ? nil : $0 }
            https = own.secure.flatMap { $0.contains("@") ? nil : $0 }
            exceptions = http == nil && https == nil ? [] : own.allExceptions
        }
    }

    package static func server(_ backend: NodeBackend, dataDirectory: String) throws -> APIServer {
        let identities: TaskIdentities = try TaskIdentities(
            dataDirectory: dataDirectory, node: backend.identity.id, state: backend.state,
            operatorName: DatabaseService.engine)
        let routes: [Route] = [
            Route(heartbeat, isAudited: false) { request in
                guard request.body.readableBytes <= 16_384 else {
                    throw Problem(.payloadTooLarge, "the heartbeat is too large")
                }
                let task = TaskID(request.caller.token ?? "")
                var beat = try request.json(for: heartbeat)
                // The filter may ask a voter for the secrets. A heartbeat without messages must not wait for that.
                if beat.hidingSecrets(with: .hidingAll) != beat {
                    beat = beat.hidingSecrets(with: await backend.seal.filter(for: task))
                }
                let call: DatabaseCall = .databaseHeartbeat(task: task, beat: beat)
                guard let reply = try await call.ask(backend, deadline: .milliseconds(1_500)).reply else {
                    throw Keepers.noLeader
                }
                return try .json(reply)
            },
            Route(target, isAudited: false) { request in
                guard request.body.readableBytes <= 16_384 else {
                    throw Problem(.payloadTooLarge, "the request is too large")
                }
                return try .json(
                    try await TargetSigner(backend: backend).answer(
                        try request.json(for: target), of: TaskID(request.caller.token ?? "")))
            },
            Route(proxies) { _ in try .json(Proxies(.environment())) },
            Route(clock) { _ in try .json(["skew_ms": Clock.skew()]) },
            Route(changes) { request in
                try await wait(
                    for: TaskID(request.caller.token ?? ""), after: UInt64(request.query["after"] ?? "") ?? 0, backend)
                return APIReply(.noContent)
            },
        ]
        return APIServer(
            socketPath: "\(identities.directory)/database.sock", dataDirectory: dataDirectory,
            routes: RouteTable(routes: routes, errorFormats: []),
            node: backend, logger: backend.log, authentication: .container(identities, RateLimitedLogger(backend.log)))
    }

    private static func wait(for id: TaskID, after known: UInt64, _ backend: NodeBackend) async throws {
        let end: ContinuousClock.Instant = .now + .seconds(1)
        guard let task = try await backend.state.read({ try $0.task(id) }),
            let volume = DatabaseService.volume(of: task.spec)
        else { return }
        let key = task.app.sibling(volume)
        while ContinuousClock.now < end {
            let (version, index): (UInt64?, UInt64) = try await backend.state.read {
                (try $0.version(StoredState.records, key), try $0.meta().appliedIndex)
            }
            if version ?? 0 > known { return }
            // Any write of the cluster ends the wait. The pause bounds the reads on a busy cluster.
            try await Task.sleep(for: .milliseconds(20))
            try await backend.waitForIndex(beyond: index, limit: end - ContinuousClock.now)
        }
    }
}
