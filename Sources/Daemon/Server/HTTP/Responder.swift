// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HTTPTypes
internal import HummingbirdCore
internal import Logging
internal import Model
internal import NIOCore
internal import Synchronization

/// One request from head to answer: find the route, read the body, run the handler before its deadline, write.
struct Responder: Sendable {
    let routes: RouteTable
    let authentication: Authentication
    let node: any APINode
    let spool: Spool
    let limits: RequestLimits
    let metrics: APIMetrics
    let logger: Logger
    /// Nil on the socket that only administrators can open.
    let connections: ClientConnections?
    private let pools: RequestPools
    private let api: LocalAPI

    /// Bytes of an unwanted body that are read and dropped before the connection is closed.
    private static let discardBytesMax: Int64 = 64 << 20
    /// The same for a caller that is not known.
    private static let strangerBytesMax: Int64 = 64 << 10

    /// Thrown to close the connection after the answer was written.
    private struct ConnectionEnds: Error {}

    init(
        routes: RouteTable, authentication: Authentication, node: any APINode, spool: Spool, limits: RequestLimits,
        metrics: APIMetrics, logger: Logger
    ) {
        self.routes = routes
        self.authentication = authentication
        self.node = node
        self.spool = spool
        self.limits = limits
        self.metrics = metrics
        self.logger = logger
        pools = metrics.pools(limits)
        api = LocalAPI(routes: routes, node: node, limits: limits, metrics: metrics, logger: logger)
        if case .socket = authentication {
            connections = nil
        } else {
            connections = ClientConnections(capacity: limits.connectionsMax)
        }
    }

    func respond(_ request: Request, _ writer: consuming ResponseWriter, _ channel: any Channel) async throws {
        let started = NIODeadline.now()
        let request: Request = WebSocket.movingToken(of: request)
        let id = Self.requestID(request.headers[.requestID])
        var body: BodyReader?
        var attempt: (request: APIRequest, route: Route)?
        var reply: APIReply
        var stream: CallerPool.Slot?
        defer { stream?.release() }
        var unread: UnreadReply?
        do {
            ListeningSockets.requestsInProgress.add(1, ordering: .relaxed)
            defer { ListeningSockets.requestsInProgress.subtract(1, ordering: .relaxed) }
            reply = try await answer(request, id, &body, &attempt, &stream, writer, channel, started)
            // A write has already taken effect, so it must get its reply. Public replies are the same for everybody.
            if let attempt, !attempt.route.isPublic,
                attempt.route.verb == .read || attempt.route.method == .get || attempt.route.onlyReads
            {
                unread = try UnreadReply.counting(reply, for: attempt.request.caller)
            }
        } catch let broken as BodyReader.Broken {
            throw broken.cause
        } catch {
            var problem = Problem.from(error, logger: named(id))
            problem.requestId = id
            reply = routes.refusal(problem, at: request.uri.path)
            authentication.note(problem, request, channel)
            if let attempt {
                api.audit(problem, of: attempt.request, attempt.route, status: reply.status.code)
            } else if problem.code == .unauthenticated, request.headers[.authorization] != nil {
                node.record(Authorization.refusal(problem, from: authentication.address(request.headers, channel)))
            }
            if problem.code == .unauthenticated { reply.headers[.wwwAuthenticate] = "Bearer" }
            if let allow = (error as? RouteFault)?.allow { reply.headers[.allow] = allow }
        }
        reply.headers[.requestID] = id
        if let standing = attempt?.request.caller.standing, standing != .valid {
            reply.headers[.hivemindTokenRenew] = standing == .overdue ? "overdue" : "due"
        }
        let micros = UInt64(max(0, (NIODeadline.now() - started).nanoseconds / 1000))
        metrics.answered(status: reply.status.code, microseconds: micros)
        metrics.traces.answered(
            request.method.rawValue, routes.pattern(request.method, path: request.uri.path),
            status: reply.status.code, microseconds: micros, parent: request.headers[.traceParent])
        logger.debug(
            "request handled",
            metadata: [
                "request": "\(id)", "method": "\(request.method.rawValue)", "path": "\(request.uri.path)",
                "status": "\(reply.status.code)", "microseconds": "\(micros)",
            ])
        try await write(reply, request, id, attempt?.request.caller ?? .nobody, &body, writer, channel)
        // The channel has its own bytes, which over TLS are an encrypted copy.
        reply.body = .empty
        try await unread?.waitUntilSent(on: channel)
    }

    /// The log with the request's id. Made when there is something to say: most requests say nothing.
    private func named(_ id: String) -> Logger {
        var logger = logger
        logger[metadataKey: "request"] = "\(id)"
        return logger
    }

    private func answer(
        _ request: Request, _ id: String, _ body: inout BodyReader?,
        _ attempt: inout (request: APIRequest, route: Route)?, _ stream: inout CallerPool.Slot?,
        _ writer: borrowing ResponseWriter, _ channel: any Channel, _ started: NIODeadline
    ) async throws -> APIReply {
        // A large body stays in the kernel until it has its slots, because hundreds of requests may wait for them.
        let length = request.headers[.contentLength].flatMap { Int($0) } ?? 0
        var isPaused = connections != nil && (length > 16 << 10 || request.headers[.transferEncoding] != nil)
        if isPaused { _ = channel.setOption(.autoRead, value: false) }
        func resumeReading() {
            if isPaused { _ = channel.setOption(.autoRead, value: true) }
            isPaused = false
        }
        defer { resumeReading() }

        let address: String? = authentication.address(request.headers, channel)
        if authentication.isProxied { connections?.attribute(channel, to: address) }
        let (route, names) = try routes.find(request.method, path: request.uri.path)
        let caller = route.isPublic ? .nobody : try await authentication.caller(request.headers, node, channel)
        if !route.isPublic { try connections?.identify(channel, as: caller) }
        var context = try APIRequest(
            id: id, api: api, caller: try caller.narrowed(by: request.headers), names: names, query: request.uri.query,
            headers: request.headers)
        context.isEncrypted = authentication.isEncrypted
        context.isProxied = authentication.isProxied
        if route.isPublic { context.remoteAddress = address }
        context.changeContext = Authorization.context(of: context, route)
        attempt = (context, route)
        if caller.standing == .overdue, !Authentication.acceptsOverdue(route) { throw Authentication.overdue(caller) }
        try api.admit(&context, to: route, path: request.uri.path)
        let deadline = limits.deadline(of: route, started: started)

        var upload: CallerPool.Slot?
        defer { upload?.release() }
        var bodyShare: BodyShare?
        defer { bodyShare?.release() }
        if let take = route.take {
            var reader = BodyReader(request, deadline: .distantFuture)
            defer { body = reader }
            resumeReading()
            try await hand(&reader, to: take, context, channel)
        } else if route.body != .none {
            // JSON is small, so a client that stalls must not hold its memory for as long as image work may take.
            let bodyDeadline: NIODeadline = route.body == .json ? started + TimeAmount(limits.ordinary) : deadline
            var reader = BodyReader(request, deadline: bodyDeadline)
            defer { body = reader }
            // A webhook's signature covers its whole body, which lists every file of a push.
            let isWebhook: Bool = route.isPublic && route.parts.last == .text("webhook")
            let publicBytesMax: Int = isWebhook ? 1 << 20 : Int(Self.strangerBytesMax)
            let jsonBytesMax = route.isPublic ? publicBytesMax : limits.jsonBytesMax
            let archiveBytesMax: Int64 = min(limits.archiveBytesMax, route.archiveBytesMax)
            try reader.refuse(above: route.body == .archive ? archiveBytesMax : Int64(jsonBytesMax))
            // All webhooks together get the share of one caller.
            if caller.kind != .anybody || isWebhook {
                upload = try await pools.slot(for: reader, isArchive: route.body == .archive, caller)
            }
            if request.headers[.expect]?.lowercased() == "100-continue" {
                try await writer.writeInformationalHead(HTTPResponse(status: .continue))
            }
            // Ends the waiting for a body that does not come.
            let timer = channel.eventLoop.scheduleTask(deadline: bodyDeadline) {
                channel.close(mode: .input, promise: nil)
            }
            defer { timer.cancel() }
            if route.body == .archive, !route.takesFile || reader.declared != 0 {
                resumeReading()
                context.archive = try await spool.store(declared: reader.declared, bytesMax: archiveBytesMax) {
                    try await reader.next()
                }
            } else {
                let isForModel: Bool = route.parts.first == .text("openai")
                let share: BodyShare = pools.bodyShare(of: caller, isForModel: isForModel)
                bodyShare = share
                try await share.grow(to: length, of: length)
                resumeReading()
                context.body = try await reader.collect(upTo: jsonBytesMax, within: share)
                try await share.admit(context.body.readableBytesView, isJSON: route.body == .json && !isForModel)
            }
        }

        let result = await api.perform(route, context, by: deadline, on: channel.eventLoop)
        if let archive = context.archive { await spool.remove(archive, logger: named(id)) }
        let reply = try result.get()
        if case .stream(let source) = reply.body, request.method != .head {
            stream = try pools.slot(for: source, caller)
        }
        return reply
    }

    /// A body of any length has no deadline; each piece of it has that of images.
    private func hand(
        _ reader: inout BodyReader, to take: Route.Take, _ request: APIRequest, _ channel: any Channel
    ) async throws {
        do {
            while true {
                let timer = channel.eventLoop.scheduleTask(in: TimeAmount(limits.image)) {
                    channel.close(mode: .input, promise: nil)
                }
                defer { timer.cancel() }
                guard let part = try await reader.next() else { break }
                if part.readableBytes > 0 { try await take(request, part.array) }
            }
        } catch let broken as BodyReader.Broken {
            // Whoever takes it sees that it is not whole. Nobody is there to be told of another fault.
            try? await take(request, [])
            throw broken
        }
        try await take(request, [])
    }

    private func write(
        _ reply: APIReply, _ request: Request, _ id: String, _ caller: Caller, _ body: inout BodyReader?,
        _ writer: consuming ResponseWriter, _ channel: any Channel
    ) async throws {
        var reply = reply
        // What was to come after it is not read as HTTP any more.
        if request.headers[.upgrade] != nil || ListeningSockets.isDraining { reply.headers[.connection] = "close" }
        if request.method == .head {
            if case .bytes(let bytes) = reply.body { reply.headers[.contentLength] = String(bytes.readableBytes) }
            reply.body = .empty
        } else if case .stream(let source) = reply.body {
            return try await writeStream(
                source, reply, request, id, caller, isBodyRead: body?.isEnded == true, writer, channel)
        }

        var reader = body ?? BodyReader(request, deadline: .now() + .seconds(10))
        // Another request cannot follow a body that was not read.
        if reader.hasBody, !reader.isEnded, reply.status.code >= 400 { reply.headers[.connection] = "close" }
        let closes = reply.headers[.connection] == "close"
        switch reply.body {
        case .bytes(let bytes):
            reply.headers[.contentLength] = String(bytes.readableBytes)
            try await writer.write(
                response: HTTPResponse(status: reply.status, headerFields: reply.headers),
                body: ResponseBody(byteBuffer: bytes))
        case .empty, .stream:
            if request.method != .head, reply.status != .noContent { reply.headers[.contentLength] = "0" }
            try await writer.writeResponse(HTTPResponse(status: reply.status, headerFields: reply.headers))
        }
        // Without a body there is nothing in the way of the next request.
        if reader.hasBody, !reader.isEnded {
            let timer = channel.eventLoop.scheduleTask(in: .seconds(10)) { channel.close(promise: nil) }
            defer { timer.cancel() }
            let most = reply.status == .unauthorized ? Self.strangerBytesMax : Self.discardBytesMax
            do { try await reader.discard(upTo: most) } catch { throw ConnectionEnds() }
        }
        if closes || (reader.hasBody && !reader.isEnded) { throw ConnectionEnds() }
    }

    /// - Parameter source: the body of `reply`.
    private func writeStream(
        _ source: any BodySource, _ reply: APIReply, _ request: Request, _ id: String, _ caller: Caller,
        isBodyRead: Bool,
        _ writer: consuming ResponseWriter, _ channel: any Channel
    ) async throws {
        var reply = reply
        reply.headers[.contentType] = source.contentType
        if source.isEndless { reply.headers[.connection] = "close" }
        metrics.streamBegan()
        defer { metrics.streamEnded() }
        let acceptance =
            source.contentType == "text/event-stream" ? await WebSocket.acceptance(of: request, on: channel) : nil
        var source: any BodySource = source
        if acceptance != nil { metrics.webSocketOpened() }
        defer { if acceptance != nil { metrics.webSocketClosed() } }
        if let acceptance {
            source = try await beginWebSocket(source, request, caller, channel)
            reply.status = .switchingProtocols
            reply.headers[.contentType] = nil
            reply.headers[.connection] = "Upgrade"
            reply.headers[.upgrade] = "websocket"
            reply.headers[.secWebSocketAccept] = acceptance
        }
        let bodyWriter = try await writer.writeHead(HTTPResponse(status: reply.status, headerFields: reply.headers))
        var request = request
        // Who watches for the client's end waits for the body's first, and that was read.
        if isBodyRead { request.body = RequestBody(buffer: ByteBuffer()) }
        do {
            let stream = BodyStream(
                source: source, caller: caller, isWebSocket: acceptance != nil, limits: limits,
                mayGoOn: authentication.watch(request.headers, node, channel))
            try await caller.stream { try await stream.send(to: bodyWriter, of: request, on: channel) }
        } catch {
            if let problem = error as? Problem { authentication.note(problem, request, channel) }
            logger.debug("stream ended early", metadata: ["request": "\(id)", "error": "\(error)"])
            throw error
        }
        if acceptance != nil { throw ConnectionEnds() }
    }

    /// - Returns: the source to send, which also answers the client's messages if `source` can.
    private func beginWebSocket(_ source: any BodySource, _ request: Request, _ caller: Caller, _ channel: any Channel)
        async throws
        -> any BodySource
    {
        guard let answerer = source as? any MessageAnswerer else {
            try await WebSocket.begin(on: channel, inbox: nil)
            return source
        }
        let (messages, inbox) = AsyncStream.makeStream(
            of: ClientMessage.self, bufferingPolicy: .bufferingOldest(WebSocketConversation.waitingMax))
        try await WebSocket.begin(on: channel, inbox: ClientInbox(messages: inbox, share: caller.shareName ?? ""))
        let headers: HTTPFields = request.headers
        return WebSocketConversation(
            source: answerer, messages: messages,
            authenticate: { [authentication, node] in
                try await authentication.streamCaller(headers, node, channel).narrowed(by: headers)
            },
            isCrossSite: WebSocket.isCrossSite(request))
    }

    /// The client's, when it is one that can stand in a log, else a new one.
    private static func requestID(_ given: String?) -> String {
        if let given, (1...64).contains(given.utf8.count),
            given.unicodeScalars.allSatisfy({
                switch $0 {
                case "a"..."z", "A"..."Z", "0"..."9", "-", "_", ".": true
                default: false
                }
            })
        {
            return given
        }
        return newID()
    }
}
