// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import HummingbirdCore
internal import Model
internal import NIOCore
internal import NIOHTTP1
internal import NIOWebSocket

/// Server-sent events as messages of a WebSocket (RFC 6455), for clients that speak nothing else: every route that answers with
/// events does so, when it is asked for an upgrade. Only a `MessageAnswerer` receives the client's messages.
///
/// The upgrade happens after the route has run, so the HTTP handlers stay in the pipeline. Messages travel through them as
/// parts of the response body, which keeps its backpressure. Each part is one opcode byte followed by the payload.
enum WebSocket {
    static let ping = part(.ping, [])
    /// Status 1000, normal closure.
    static let close = part(.connectionClose, [0x03, 0xe8])

    /// The limit of a message from the client, and so of a frame.
    static let messageBytesMax: Int = 64 << 10

    /// Status 1008, policy violation.
    static func refusal(_ reason: String) -> ByteBuffer { part(.connectionClose, [0x03, 0xf0] + reason.utf8) }

    static func text(_ text: String) -> ByteBuffer { part(.text, text.utf8) }

    /// Browsers cannot set headers on a WebSocket, so `/ws` also accepts `?token=`. The token moves to the
    /// `Authorization` header, and no later step sees it in the URL.
    static func movingToken(of request: Request) -> Request {
        guard request.uri.path == "/ws", let query = request.uri.query else { return request }
        let pairs: [Substring] = query.split(separator: "&")
        guard let token = pairs.first(where: { $0.hasPrefix("token=") })?.dropFirst(6) else { return request }
        var head: HTTPRequest = request.head
        head.path = "/ws?" + pairs.filter { !$0.hasPrefix("token=") }.joined(separator: "&")
        if head.headerFields[.authorization] == nil {
            head.headerFields[.authorization] = Authentication.header + (percentDecoded(token) ?? "")
        }
        return Request(head: head, body: request.body)
    }

    /// Whether a page of another site opened the connection with the browser's own credentials, such as a client
    /// certificate. Browsers do not apply the same-origin policy to WebSockets.
    static func isCrossSite(_ request: Request) -> Bool {
        guard let origin = request.headers[.origin] else { return false }
        let host: String = request.head.authority ?? ""
        return !["http://\(host)", "https://\(host)"].map { $0.lowercased() }.contains(origin.lowercased())
    }

    /// - Returns: the value of `Sec-WebSocket-Accept`; nil when no WebSocket is asked for.
    static func acceptance(of request: Request, on channel: any Channel) async -> String? {
        guard request.method == .get, request.headers[.upgrade]?.lowercased() == "websocket" else { return nil }
        let headers = HTTPHeaders(request.headers.map { ($0.name.rawName, $0.value) })
        let upgrader = NIOWebSocketServerUpgrader(
            shouldUpgrade: { channel, _ in channel.eventLoop.makeSucceededFuture([:]) },
            upgradePipelineHandler: { channel, _ in channel.eventLoop.makeSucceededVoidFuture() })
        let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: request.uri.path, headers: headers)
        // A client whose handshake is invalid gets server-sent events.
        return try? await upgrader.buildUpgradeResponse(
            channel: channel, upgradeRequest: head, initialResponseHeaders: [:]
        ).get().first(name: "Sec-WebSocket-Accept")
    }

    /// Switches the connection to frames as soon as the next response head has been written.
    /// - Parameter inbox: receives the client's messages; nil drops them.
    static func begin(on channel: any Channel, inbox: ClientInbox?) async throws {
        try await channel.eventLoop.submit {
            let pipeline = channel.pipeline.syncOperations
            let tls = try? pipeline.handler(type: SmallFlushes.self)
            try pipeline.addHandler(ServerFrames(inbox: inbox), position: tls.map { .after($0) } ?? .first)
        }.get()
    }

    /// A message for each event: `{"event": "app", "id": "57", "data": {…}}`, without what the event does not have. A remark that
    /// moves the client's position is the event `bookmark`.
    ///
    /// - Parameter events: whole ones, whose data is JSON.
    static func messages(of events: ByteBuffer) -> [ByteBuffer] {
        var (messages, fields): ([ByteBuffer], [String]) = ([], [])
        var rest = events.readableBytesView
        // By bytes, because splitting the characters of a large event would block the event loop.
        while !rest.isEmpty {
            let line = rest[..<(rest.firstIndex(of: UInt8(ascii: "\n")) ?? rest.endIndex)]
            rest = rest.dropFirst(line.count + 1)
            func text(after prefix: String) -> String? {
                line.starts(with: prefix.utf8) ? String(buffer: ByteBuffer(line.dropFirst(prefix.utf8.count))) : nil
            }
            if let name = text(after: "event: ") { fields.append("\"event\":\"\(name)\"") }
            if let id = text(after: "id: ") { fields.append("\"id\":\"\(id)\"") }
            if let data = text(after: "data: ") { fields.append("\"data\":\(data)") }
            if text(after: ": ") != nil { fields.append("\"event\":\"bookmark\"") }
            guard line.isEmpty || rest.isEmpty, !fields.isEmpty else { continue }
            messages.append(part(.text, "{\(fields.joined(separator: ","))}".utf8))
            fields = []
        }
        return messages
    }

    private static func part(_ opcode: WebSocketOpcode, _ payload: some Sequence<UInt8>) -> ByteBuffer {
        var buffer = ByteBuffer(integer: UInt8(webSocketOpcode: opcode))
        buffer.writeBytes(payload)
        return buffer
    }
}

/// Passes the response head on, installs NIO's frame handlers, and then turns each part of the body into a frame.
private final class ServerFrames: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = WebSocketFrame

    private let inbox: ClientInbox?
    private var isUpgraded = false

    init(inbox: ClientInbox?) { self.inbox = inbox }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard isUpgraded else {
            isUpgraded = true
            context.write(data, promise: promise)
            let handlers: [any ChannelHandler] = [
                WebSocketFrameEncoder(),
                ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: WebSocket.messageBytesMax)),
                WebSocketProtocolErrorHandler(), ClientFrames(inbox: inbox),
            ]
            do {
                for handler in handlers {
                    try context.pipeline.syncOperations.addHandler(handler, position: .before(self))
                }
            } catch {
                context.close(promise: nil)
            }
            return
        }
        var part = unwrapOutboundIn(data)
        // HTTP's own writes, such as the end of the body, have no opcode and mean nothing in a WebSocket.
        guard let opcode = part.readInteger(as: UInt8.self).flatMap({ WebSocketOpcode(encodedWebSocketOpcode: $0) })
        else {
            promise?.succeed()
            return
        }
        context.write(wrapOutboundOut(WebSocketFrame(fin: true, opcode: opcode, data: part)), promise: promise)
    }
}
