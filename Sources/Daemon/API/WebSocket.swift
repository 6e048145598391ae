// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import HummingbirdCore
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL
internal import NIOWebSocket

/// Server-sent events as messages of a WebSocket (RFC 6455), for clients that speak nothing else: every route that answers with
/// events does so, when it is asked for an upgrade. What the client says is not listened to.
///
/// The upgrade happens after the route has run, so the HTTP handlers stay in the pipeline. Messages travel through them as
/// parts of the response body, which keeps its backpressure. Each part is one opcode byte followed by the payload.
enum WebSocket {
    static let ping = part(.ping, [])
    /// Status 1000, normal closure.
    static let close = part(.connectionClose, [0x03, 0xe8])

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
    static func begin(on channel: any Channel) async throws {
        try await channel.eventLoop.submit {
            let pipeline = channel.pipeline.syncOperations
            let tls = try? pipeline.handler(type: NIOSSLServerHandler.self)
            try pipeline.addHandler(ServerFrames(), position: tls.map { .after($0) } ?? .first)
        }.get()
    }

    /// A message for each event: `{"event": "app", "id": "57", "data": {…}}`, without what the event does not have. A remark that
    /// moves the client's position is the event `bookmark`.
    ///
    /// - Parameter events: whole ones, whose data is JSON.
    static func messages(of events: ByteBuffer) -> [ByteBuffer] {
        String(buffer: events).split(separator: "\n\n").map { event in
            var fields: [String] = []
            for line in event.split(separator: "\n") {
                if line.hasPrefix("event: ") { fields.append("\"event\":\"\(line.dropFirst(7))\"") }
                if line.hasPrefix("id: ") { fields.append("\"id\":\"\(line.dropFirst(4))\"") }
                if line.hasPrefix("data: ") { fields.append("\"data\":\(line.dropFirst(6))") }
                if line.hasPrefix(": ") { fields.append("\"event\":\"bookmark\"") }
            }
            return part(.text, "{\(fields.joined(separator: ","))}".utf8)
        }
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

    /// The server ignores messages, so a client has no reason to send long ones.
    private static let clientFrameBytesMax = 64 << 10
    private var isUpgraded = false

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard isUpgraded else {
            isUpgraded = true
            context.write(data, promise: promise)
            let handlers: [any ChannelHandler] = [
                WebSocketFrameEncoder(),
                ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: Self.clientFrameBytesMax)),
                WebSocketProtocolErrorHandler(), ClientFrames(),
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

/// Takes what the client of a WebSocket sends, before anything reads it as HTTP: answers a ping and the end, drops the rest.
private final class ClientFrames: ChannelInboundHandler {
    typealias InboundIn = WebSocketFrame
    typealias OutboundOut = WebSocketFrame

    private var hasEnded = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasEnded else { return }
        let frame = unwrapInboundIn(data)
        switch frame.opcode {
        case .ping:
            let pong = WebSocketFrame(fin: true, opcode: .pong, data: frame.unmaskedData)
            context.writeAndFlush(wrapOutboundOut(pong), promise: nil)
        case .connectionClose:
            hasEnded = true
            let status = ByteBuffer(bytes: frame.unmaskedData.readableBytesView.prefix(2))
            let channel = context.channel
            context.writeAndFlush(wrapOutboundOut(WebSocketFrame(fin: true, opcode: .connectionClose, data: status)))
                .whenComplete { _ in channel.close(promise: nil) }
        default: break
        }
    }
}
