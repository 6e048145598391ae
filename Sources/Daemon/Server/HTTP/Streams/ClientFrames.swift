// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import NIOCore
internal import NIOWebSocket
internal import Synchronization

/// Receives the messages of one WebSocket.
struct ClientInbox: Sendable {
    let messages: AsyncStream<ClientMessage>.Continuation
    /// Their bytes count against this namespace or caller.
    let share: String
}

/// A complete message from the client of a WebSocket.
final class ClientMessage: Sendable {
    /// The bytes that wait for a reply, on all connections of the node.
    private static let limit: SharedLimit = SharedLimit(unreserved: 32 << 20, total: 48 << 20)
    /// A message of this size is always accepted, so that a flood of large ones does not lock out other clients.
    private static let smallBytes: Int = 1 << 10
    private static let waitingBytes: Mutex<[String: Int]> = Mutex([:])

    let bytes: ByteBuffer
    let exceedsRate: Bool
    private let share: String

    /// - Returns: nil if too many bytes wait for a reply.
    init?(bytes: ByteBuffer, exceedsRate: Bool, share: String) {
        self.bytes = bytes
        self.exceedsRate = exceedsRate
        self.share = share
        let size: Int = bytes.readableBytes
        let fits: Bool = Self.waitingBytes.withLock { all in
            // `deinit` also runs after a failure.
            defer { all[share, default: 0] += size }
            return Self.limit.allows(size, own: all[share] ?? 0, used: all.values.reduce(0, +))
        }
        guard fits || size <= Self.smallBytes else { return nil }
    }

    deinit {
        let (share, size): (String, Int) = (share, bytes.readableBytes)
        Self.waitingBytes.withLock { all in all[share] = all[share].flatMap { $0 > size ? $0 - size : nil } }
    }
}

/// A token bucket for the messages of one connection.
struct MessageRate {
    static let perSecond: Int64 = 20
    static let burst: Int64 = 50
    private static let nanosecondsEach: Int64 = 1_000_000_000 / perSecond

    /// The time at which the bucket is full again.
    private var fullAt: Int64 = 0

    mutating func admit(atNanoseconds now: Int64) -> Bool {
        let next: Int64 = max(fullAt, now) + Self.nanosecondsEach
        guard next - now <= Self.burst * Self.nanosecondsEach else { return false }
        fullAt = next
        return true
    }
}

/// Receives the frames of a WebSocket's client before anything reads them as HTTP. It answers pings and the close frame,
/// and joins data frames into messages.
final class ClientFrames: ChannelInboundHandler {
    typealias InboundIn = WebSocketFrame
    typealias OutboundOut = WebSocketFrame

    private let inbox: ClientInbox?
    private var rate: MessageRate = MessageRate()
    /// The fragments of an unfinished message.
    private var partial: ByteBuffer?
    private var hasEnded: Bool = false

    init(inbox: ClientInbox?) { self.inbox = inbox }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasEnded else { return }
        let frame: WebSocketFrame = unwrapInboundIn(data)
        switch frame.opcode {
        case .ping:
            // Pongs for a client that does not read would pile up in memory.
            guard context.channel.isWritable else { return }
            let pong: WebSocketFrame = WebSocketFrame(fin: true, opcode: .pong, data: frame.unmaskedData)
            context.writeAndFlush(wrapOutboundOut(pong), promise: nil)
        case .connectionClose: close(context, ByteBuffer(bytes: frame.unmaskedData.readableBytesView.prefix(2)))
        case .text, .binary, .continuation: collect(frame, context)
        default: break
        }
    }

    private func collect(_ frame: WebSocketFrame, _ context: ChannelHandlerContext) {
        guard let inbox else { return }
        guard (frame.opcode == .continuation) == (partial != nil) else {
            return close(context, status: 1002, "unexpected fragment")
        }
        var bytes: ByteBuffer = partial.take() ?? ByteBuffer()
        bytes.writeImmutableBuffer(frame.unmaskedData)
        guard bytes.readableBytes <= WebSocket.messageBytesMax else {
            return close(context, status: 1009, "the message is larger than 64 KiB")
        }
        guard frame.fin else {
            partial = bytes
            return
        }
        let isAdmitted: Bool = rate.admit(atNanoseconds: Int64(NIODeadline.now().uptimeNanoseconds))
        guard let message = ClientMessage(bytes: bytes, exceedsRate: !isAdmitted, share: inbox.share) else {
            return close(context, status: 1013, "the node is busy: too many messages wait for a reply")
        }
        if case .dropped = inbox.messages.yield(message) {
            close(context, status: 1008, "rate limit exceeded: too many messages wait for a reply")
        }
    }

    private func close(_ context: ChannelHandlerContext, status: UInt16, _ reason: String) {
        var payload: ByteBuffer = ByteBuffer(integer: status)
        payload.writeString(reason)
        close(context, payload)
    }

    private func close(_ context: ChannelHandlerContext, _ payload: ByteBuffer) {
        hasEnded = true
        let channel: any Channel = context.channel
        context.writeAndFlush(wrapOutboundOut(WebSocketFrame(fin: true, opcode: .connectionClose, data: payload)))
            .whenComplete { _ in channel.close(promise: nil) }
    }
}
