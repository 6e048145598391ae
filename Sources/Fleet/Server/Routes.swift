// SPDX-License-Identifier: Apache-2.0
internal import FleetProtocol
internal import FoundationEssentials
internal import HTTPTypes
internal import HummingbirdCore
internal import Logging
internal import Model
internal import NIOCore

/// Maps requests to the store's operations. Every route checks the token before it reads a body.
struct Routes: Sendable {
    private static let adminBodyBytesMax = 1 << 20
    /// A cluster that is still working on a command gets it again after this pause, not in a busy loop.
    private static let repeatedOfferSeconds = 5

    let store: HubStore
    let admin: TokenHash
    let login: Login
    let log: Logger

    func reply(to exchange: Exchange) async throws -> Reply {
        let (method, path) = (exchange.request.method, try exchange.path())
        if method == .get, path == ["api", "v1", "health"] || path == ["health"] {
            return try .json(["status": "healthy", "version": BuildInfo.version])
        }
        if path.isEmpty, method == .get || method == .post { return try await page(exchange) }
        guard path.starts(with: ["api", "v1"]), path.count > 2 else { throw unknownRoute(exchange) }
        // Ids are every second part: `agents/ID/commands/ID/result` has the pattern `agents/*/commands/*/result`.
        let parts = Array(path.dropFirst(2))
        let pattern = parts.enumerated().map { $0.offset.isMultiple(of: 2) ? $0.element : "*" }.joined(separator: "/")
        let route = "\(method.rawValue) \(parts == ["agents", "register"] && method == .post ? "register" : pattern)"
        // An escaped slash must not imitate a longer path.
        guard pattern.split(separator: "/").count == parts.count else { throw unknownRoute(exchange) }
        guard let token = exchange.token else {
            throw Problem(.unauthenticated, "the request has no token", hint: "send `Authorization: Bearer TOKEN`")
        }
        let (id, command) = (parts.count > 1 ? parts[1] : "", parts.count > 3 ? parts[3] : "")
        guard token == admin else { return try await clusterCall(route, id, command, token, exchange) }
        return try await adminCall(route, id, command, exchange)
    }

    private func clusterCall(_ route: String, _ id: String, _ command: String, _ token: TokenHash, _ exchange: Exchange)
        async throws -> Reply
    {
        /// Checks the token in the same transaction, because it may have been revoked while the request waited.
        func perform<Value: Sendable>(_ body: @escaping @Sendable (HubTransaction) throws -> Value) async throws
            -> Value
        {
            try await store.perform { hub in
                try hub.authorize(token, cluster: id)
                return try body(hub)
            }
        }
        switch route {
        case "POST register":
            let isKnown = try await store.perform { try $0.authenticate(token) } != nil
            let registration = try await exchange.decoded(Registration.self)
            let (id, isNew) = try await store.perform(synced: !isKnown) { try $0.register(registration, token: token) }
            if isNew { log.info("cluster registered", metadata: ["cluster": "\(id)"]) }
            return try .json(RegistrationReply(id: id), status: isNew ? .created : .ok)
        case "POST agents/*/heartbeat":
            try await perform { _ in }
            let heartbeat = try await exchange.decoded(AgentHeartbeat.self)
            try await perform { try $0.record(heartbeat, of: id) }
        case "POST agents/*/status":
            try await perform { _ in }
            let body = try await exchange.body(bytesMax: FleetLimits.largeBodyBytesMax)
            let summary = StatusSummary(try decodeBody(ClusterStatus.self, body))
            try await perform { try $0.record(status: body, summary: summary, of: id) }
        case "POST agents/*/commands/*/result":
            try await perform { _ in }
            let result = try await exchange.decoded(CommandResult.self, bytesMax: FleetLimits.largeBodyBytesMax)
            try await perform { try $0.record(result, of: command, from: id) }
        case "POST agents/*/commands/*/output":
            try await perform { _ in }
            let piece = try await exchange.decoded(PartialOutput.self, bytesMax: 8 * PartialOutput.bytesMax)
            try await perform { try $0.record(piece, of: command, from: id) }
        case "GET agents/*/commands":
            let seconds = try exchange.waitSeconds()
            // Subscribing in the transaction leaves no gap in which a new command could be missed.
            let (first, ticket) = try await perform { [waiters = store.waiters] in
                (try $0.offer(to: id), waiters.subscribe(to: .cluster(id), seconds: seconds))
            }
            defer { store.waiters.unsubscribe(ticket) }
            guard seconds > 0, !first.hasNew else { return try .json(CommandList(commands: first.commands)) }
            if !first.commands.isEmpty { ticket.shorten(toSeconds: Self.repeatedOfferSeconds) }
            // A command must not count as delivered to a cluster that has closed the connection.
            try await exchange.channel.setOption(.allowRemoteHalfClosure, value: false).get()
            await ticket.wait()
            guard exchange.channel.isActive else { throw ChannelError.ioOnClosedChannel }
            return try .json(CommandList(commands: await perform { try $0.offer(to: id).commands }))
        default:
            _ = try await store.perform { try $0.authenticate(token) }
            throw Problem(.forbidden, "a cluster's token cannot make this request", hint: "use the admin token")
        }
        return .noContent
    }

    private func adminCall(_ route: String, _ id: String, _ command: String, _ exchange: Exchange) async throws -> Reply
    {
        func change<Value: Sendable>(_ body: @escaping @Sendable (HubTransaction) throws -> Value) async throws -> Value
        {
            let value = try await store.perform(synced: true, body)
            log.info("admin request succeeded", metadata: ["route": "\(route)", "object": "\(percentEncoded(id))"])
            return value
        }
        switch route {
        case "GET agents": return try .json(Items(await store.perform { try $0.clusters() }))
        case "GET agents/*":
            var (view, status) = try await store.perform { try $0.details(of: id) }
            view.clusterStatus = try status.map { try JSON.decodeExact(ClusterStatus.self, from: $0) }
            return try .json(view)
        case "DELETE agents/*": try await change { try $0.removeCluster(id) }
        case "GET agents/*/commands": return try .json(Items(await store.perform { try $0.commands(of: id) }))
        case "POST agents/*/commands":
            let request = try await exchange.decoded(CommandRequest.self, bytesMax: Self.adminBodyBytesMax)
            return try .json(await change { try $0.createCommand(request, for: id) }, status: .created)
        case "GET agents/*/commands/*":
            return try await read(exchange, .commandEnded(command), until: \.state.hasEnded) { hub -> CommandView in
                try hub.command(command, of: id)
            }
        case "GET tokens": return try .json(Items(await store.perform { try $0.tokens() }))
        case "POST tokens":
            let request = try await exchange.decoded(TokenRequest.self)
            return try .json(await change { try $0.createToken(request) }, status: .created)
        case "DELETE tokens/*": try await change { try $0.revokeToken(id) }
        case "GET rollouts": return try .json(Items(await store.perform { try $0.rollouts() }))
        case "POST rollouts":
            let request = try await exchange.decoded(FleetRolloutRequest.self, bytesMax: Self.adminBodyBytesMax)
            return try .json(await change { try $0.createRollout(request) }, status: .created)
        case "GET rollouts/*":
            return try await read(exchange, .rolloutEnded(id), until: { $0.state != .running }) { hub -> FleetRollout in
                try hub.rollout(id)
            }
        case "POST rollouts/*/cancel": return try .json(await change { try $0.cancelRollout(id) })
        case "POST register", "POST agents/*/heartbeat", "POST agents/*/status", "POST agents/*/commands/*/result",
            "POST agents/*/commands/*/output":
            throw Problem(
                .forbidden, "a cluster cannot use the admin token",
                hint: "create a token for it with `hivemind-fleet token create`")
        default: throw unknownRoute(exchange)
        }
        return .noContent
    }

    /// With `?wait=`, holds the request until the object has ended.
    private func read<View: Encodable & Sendable>(
        _ exchange: Exchange, _ key: Waiters.Key, until hasEnded: (View) -> Bool,
        _ body: @escaping @Sendable (HubTransaction) throws -> View
    ) async throws -> Reply {
        let seconds = try exchange.waitSeconds()
        let ticket = store.waiters.subscribe(to: key, seconds: seconds)
        defer { store.waiters.unsubscribe(ticket) }
        let view = try await store.perform(body)
        guard seconds > 0, !hasEnded(view) else { return try .json(view) }
        await ticket.wait()
        return try .json(await store.perform(body))
    }

    private func page(_ exchange: Exchange) async throws -> Reply {
        if exchange.request.method == .post {
            let form = String(decoding: try await exchange.body(bytesMax: 4096), as: UTF8.self)
            let token = form.hasPrefix("token=") ? percentDecoded(form.dropFirst("token=".count)) : nil
            guard token.map(TokenHash.init(of:)) == admin else { return Page.login(wasRejected: true) }
            return Reply(
                status: .seeOther, headers: [.location: "./", .setCookie: login.cookie(for: exchange.request)])
        }
        guard exchange.token == admin || login.accepts(exchange.request) else { return Page.login(wasRejected: false) }
        let (clusters, rollouts) = try await store.perform { (try $0.clusters(), try $0.rollouts()) }
        return Page.overview(clusters, rollouts, now: .now)
    }

    private func unknownRoute(_ exchange: Exchange) -> Problem {
        let request = exchange.request
        return Problem(.notFound, "the hub has no route \(Validation.shown("\(request.method) \(request.uri.path)"))")
    }
}
