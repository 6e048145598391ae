// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
package import Logging
internal import Model
internal import NIOCore
internal import Replication
internal import Store

/// Authorizes a request, runs its handler and audits it. The listeners and calls inside the process share these steps.
package final class LocalAPI: Sendable {
    package let routes: RouteTable
    let node: any APINode
    let limits: RequestLimits
    let metrics: APIMetrics
    let logger: Logger

    package init(
        routes: RouteTable, node: any APINode, limits: RequestLimits = RequestLimits(), metrics: APIMetrics,
        logger: Logger
    ) {
        self.routes = routes
        self.node = node
        self.limits = limits
        self.metrics = metrics
        self.logger = logger
    }

    /// The checks that need no body.
    func admit(_ request: inout APIRequest, to route: Route, path: String) throws(Problem) {
        try Authorization.judge(request.caller, route, namespace: try request.namespaceFilter())
        try request.refuseUnheeded(route)
        request.idempotencyKey = try IdempotencyKey.of(request, route, path: path)
        request.dryRun = try DryRun.asked(by: request, of: route)
        // A dry run neither uses up a key nor is answered by it.
        if request.dryRun != nil { request.idempotencyKey = nil }
    }

    /// Runs the handler of an admitted request, and audits its success.
    func perform(_ route: Route, _ request: APIRequest, by deadline: NIODeadline, on eventLoop: any EventLoop) async
        -> Result<APIReply, any Error>
    {
        var reply: APIReply
        do {
            reply =
                try await route.endsByItself
                ? run(route, request)
                : withDeadline(deadline, drain: limits.drain, on: eventLoop) { try await self.run(route, request) }
        } catch let problem as Problem {
            let shown: Problem = request.caller.namespace.map { problem.hidingNames(outside: $0) } ?? problem
            return .failure(route.body == .json ? shown.locatingSubject(in: request) : shown)
        } catch {
            return .failure(error)
        }
        if var act = request.changeContext?.unrecorded, request.dryRun == nil, reply.status.code < 400 {
            act.note(reply)
            await node.recordDurably(act)
        }
        if let warnings = request.changeContext?.warnings, !warnings.isEmpty {
            let parts: [String] = warnings.map { percentEncoded($0, keeping: " `:/@()") }
            reply.headers[.hivemindWarning] = parts.joined(separator: ",")
        }
        return .success(reply)
    }

    /// Audits a request that was denied or rejected.
    func audit(_ problem: Problem, of request: APIRequest, _ route: Route, status: Int) {
        if let act = Authorization.refusal(problem, of: request, route, status: status) { node.record(act) }
    }

    private func run(_ route: Route, _ request: APIRequest) async throws -> APIReply {
        try await request.caller.serve {
            let reply: APIReply =
                if let context = request.changeContext {
                    try await context.perform { try await handle(route, request) }
                } else {
                    try await Authority.withhold { try await handle(route, request) }
                }
            return request.caller.readsValues ? reply : reply.hidingValues(of: route)
        }
    }

    private func handle(_ route: Route, _ request: APIRequest) async throws -> APIReply {
        if request.changeContext != nil { try await node.waitForFeatureLevel() }
        if let dryRun = request.dryRun { return try await dryRun.answer(route, request) }
        if let standard = route.reads {
            let consistency = request.consistency ?? standard
            if consistency == .linearizable { return try await readWhileConfirmed(route, request) }
            try await node.readBarrier(consistency)
            if consistency == .local, let alone = node.leaderlessMilliseconds {
                var reply = try await route.handler(request)
                reply.headers[.hivemindLeaderless] = String(alone)
                return reply
            }
        }
        return try await route.handler(request)
    }

    /// Reads while the members still confirm which index is current. The result counts if the state had reached that
    /// index before the read, as it usually has when little is written; else it is read again.
    private func readWhileConfirmed(_ route: Route, _ request: APIRequest) async throws -> APIReply {
        let applied = node.appliedIndex
        async let early = outcome(of: route, request)
        let needed = try await node.readBarrier(.linearizable)
        let reply = await early
        return try applied >= needed ? reply.get() : await route.handler(request)
    }

    private func outcome(of route: Route, _ request: APIRequest) async -> Result<APIReply, any Error> {
        do { return .success(try await route.handler(request)) } catch { return .failure(error) }
    }
}
