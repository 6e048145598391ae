// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
package import HTTPTypes
internal import HummingbirdCore
internal import Model
package import NIOCore
internal import NIOPosix
internal import Replication
internal import Synchronization

/// A request to the API from inside the process.
package struct LocalCall: Sendable {
    package var method: String
    /// The percent-encoded path with its query, such as `/v1/apps/web?namespace=shop`.
    package var target: String
    package var body: [UInt8]
    package var headers = HTTPFields()
    /// The path of the file for a route that takes an archive.
    package var archive: String?

    package init(_ method: String, _ target: String, body: [UInt8] = [], idempotencyKey: String? = nil) {
        self.method = method
        self.target = target
        self.body = body
        if let header = IdempotencyKey.header { headers[header] = idempotencyKey }
    }
}

/// The complete reply to a `LocalCall`.
package struct LocalReply: Sendable {
    package var status: Int
    package var headers: HTTPFields
    package var body: [UInt8] = []
    /// The body was longer than the caller's limit, and `body` is its beginning.
    package var isTruncated = false

    package var isSuccess: Bool { (200..<300).contains(status) }
    package var location: String? { headers[.location] }

    /// - Throws: the reply's `Problem` unless its status is 2xx.
    package func check() throws {
        guard !isSuccess else { return }
        throw (try? JSON.decode(Problem.self, from: Data(body)))
            ?? Problem(.internal, "the request failed with status \(status)")
    }

    /// - Throws: the reply's `Problem` unless its status is 2xx.
    package func json<Value: Decodable>(_ type: Value.Type) throws -> Value {
        try check()
        guard !isTruncated else { throw Problem(.badRequest, "the reply is larger than \(body.count) bytes") }
        return try JSON.decode(type, from: Data(body))
    }
}

extension LocalAPI {
    /// A route may call routes that call routes, but not without end.
    private static let depthMax = 3
    @TaskLocal private static var depth = 0

    /// Calls a route with the rights of `caller`, and reads its whole reply. An error becomes a reply with its status.
    /// A stream without an end, such as followed logs, is rejected: use `open` and `read` for it.
    package func call(_ call: LocalCall, as caller: Caller, bytesMax: Int = 32 << 20) async -> LocalReply {
        let reply = await open(call, as: caller)
        var result = LocalReply(status: reply.status.code, headers: reply.headers)
        switch reply.body {
        case .empty: break
        case .bytes(let bytes): result.body = Array(bytes.readableBytesView)
        case .stream(let source):
            result.headers[.contentType] = source.contentType
            do { result.body = try await collect(source, as: caller, above: bytesMax) } catch {
                let refusal = APIReply.problem(Problem.from(error, logger: logger))
                result = LocalReply(status: refusal.status.code, headers: refusal.headers)
                if case .bytes(let bytes) = refusal.body { result.body = Array(bytes.readableBytesView) }
            }
        }
        if result.body.count > bytesMax { (result.body, result.isTruncated) = (Array(result.body[..<bytesMax]), true) }
        return result
    }

    /// Like `call`, but returns the handler's reply as it is. Pass a stream in it to `read`.
    package func open(_ call: LocalCall, as caller: Caller) async -> APIReply {
        let halves = call.target.parts(between: "?", maxSplits: 1)
        let path = String(halves.first ?? ""), id = newID()
        var attempt: (request: APIRequest, route: Route)?
        do {
            guard let method = HTTPRequest.Method(call.method), method != .head else {
                throw Problem(
                    .badRequest, "invalid method \(Validation.shown(call.method))",
                    hint: "use GET, PUT, POST, PATCH or DELETE")
            }
            let (route, names) = try routes.find(method, path: path)
            var request = try APIRequest(
                id: id, api: self, caller: route.isPublic ? .nobody : caller, names: names,
                query: halves.count == 2 ? String(halves[1]) : nil, headers: call.headers)
            request.changeContext = Authorization.context(of: request, route)
            attempt = (request, route)
            try admit(&request, to: route, path: path)
            request.archive = call.archive
            guard route.body != .archive || call.archive != nil, route.body != .pieces, Self.depth < Self.depthMax
            else {
                throw Problem(
                    .badRequest, "\(Validation.shown(path)) cannot be called this way", hint: "call the API directly")
            }
            guard call.body.count <= limits.jsonBytesMax else {
                throw Problem(.badRequest, "the body is larger than \(limits.jsonBytesMax) bytes")
            }
            if route.body != .none { request.body = ByteBuffer(bytes: call.body) }
            let reply: APIReply = try await performNested(route, request)
            for warning in request.changeContext?.warnings ?? [] { RequestContext.current?.warn(warning) }
            return reply
        } catch {
            var problem = Problem.from(error, logger: logger)
            problem.requestId = id
            let reply = routes.refusal(problem, at: path)
            if let attempt { audit(problem, of: attempt.request, attempt.route, status: reply.status.code) }
            return reply
        }
    }

    /// Passes each piece of a stream to `take`, until the stream ends, `take` throws or the task is cancelled.
    package func read(
        _ source: any BodySource, as caller: Caller, _ take: @escaping @Sendable (ByteBuffer) async throws -> Void
    ) async throws {
        let slot = try metrics.pools(limits).slot(for: source, caller)
        defer { slot?.release() }
        let writer = BodyStreamWriter(
            PieceWriter(take: take), nil, stall: nil, isWebSocket: false, hidesValues: source.hidesValues(from: caller))
        try await Authority.withhold { try await source.produce(to: writer, limits: limits) }
    }

    private func performNested(_ route: Route, _ request: APIRequest) async throws -> APIReply {
        let deadline = limits.deadline(of: route, started: .now())
        let eventLoop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        return try await Self.$depth.withValue(Self.depth + 1) {
            try await perform(route, request, by: deadline, on: eventLoop).get()
        }
    }

    /// Stops reading after the first piece that exceeds `bytesMax`.
    private func collect(_ source: any BodySource, as caller: Caller, above bytesMax: Int) async throws -> [UInt8] {
        guard !source.isEndless else {
            throw Problem(.badRequest, "the reply is a stream without an end", hint: "call the API directly")
        }
        let collected = Collected()
        let eventLoop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        do {
            try await withDeadline(.now() + TimeAmount(limits.ordinary), drain: limits.drain, on: eventLoop) {
                try await self.read(source, as: caller) { piece in
                    guard collected.append(piece) <= bytesMax else { throw Collected.Full() }
                }
            }
        } catch is Collected.Full {}
        return collected.bytes.withLock { $0 }
    }
}

private final class Collected: Sendable {
    struct Full: Error {}

    let bytes = Mutex<[UInt8]>([])

    /// - Returns: the number of bytes so far.
    func append(_ piece: ByteBuffer) -> Int {
        bytes.withLock { bytes in
            bytes.append(contentsOf: piece.readableBytesView)
            return bytes.count
        }
    }
}

private struct PieceWriter: ResponseBodyWriter {
    let take: @Sendable (ByteBuffer) async throws -> Void

    mutating func write(_ buffer: ByteBuffer) async throws { try await take(buffer) }

    consuming func finish(_ trailingHeaders: HTTPFields?) async throws {}
}
