// SPDX-License-Identifier: Apache-2.0
package import Model
internal import NIOCore

/// An event stream that also answers the messages of its WebSocket's client.
package protocol MessageAnswerer: BodySource {
    /// - Parameter caller: a failure if the message must not be carried out.
    /// - Returns: the text of the reply.
    func answer(_ message: String, from caller: Result<Caller, Problem>) async -> String
}

/// Sends the events of a source, and between them the replies to the client's messages, in the order of the messages.
struct WebSocketConversation: BodySource {
    /// The connection is closed when more messages wait for a reply.
    static let waitingMax: Int = 128

    let source: any MessageAnswerer
    let messages: AsyncStream<ClientMessage>
    /// Runs for each message, so that a revoked token cannot send one more command.
    let authenticate: @Sendable () async throws -> Caller
    let isCrossSite: Bool

    var contentType: String { source.contentType }
    var isEndless: Bool { source.isEndless }
    var resumes: Bool { source.resumes }
    var heartbeat: ByteBuffer? { source.heartbeat }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await source.produce(to: writer, limits: limits) }
            group.addTask {
                for await message in messages {
                    try Task.checkCancellation()
                    let reply: String = await source.answer(
                        String(buffer: message.bytes), from: try await caller(message))
                    try await writer.write(frame: WebSocket.text(reply))
                }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func caller(_ message: ClientMessage) async throws -> Result<Caller, Problem> {
        guard !message.exceedsRate else {
            return .failure(
                Problem(
                    .busy, "rate limit exceeded: a connection may send \(MessageRate.perSecond) messages per second",
                    hint: "the message was ignored; send it again later"))
        }
        let caller: Caller = try await authenticate()
        // A token is sent on purpose. Other credentials belong to the browser, whichever page uses them.
        guard !isCrossSite || caller.kind == .token || caller.kind == .task else {
            return .failure(
                Problem(
                    .forbidden, "a page of another origin cannot send messages without a token",
                    hint: "connect to the API's TLS port with /ws?token=TOKEN, or omit the Origin header"))
        }
        return .success(caller)
    }
}

extension Route {
    /// This route with the stream of its reply replaced.
    package func mappingStream(
        _ transform: @escaping @Sendable (any BodySource, APIRequest) throws -> any BodySource
    ) -> Route {
        var route: Route = self
        route.handler = { [handler] request in
            var reply: APIReply = try await handler(request)
            if case .stream(let source) = reply.body { reply.body = .stream(try transform(source, request)) }
            return reply
        }
        return route
    }
}
