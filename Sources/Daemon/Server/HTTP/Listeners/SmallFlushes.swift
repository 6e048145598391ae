// SPDX-License-Identifier: Apache-2.0
internal import NIOCore

/// Passes large writes to the TLS handler in pieces.
///
/// That handler encrypts each flush into one buffer, and keeps it. An idle connection would hold a copy of its largest reply.
final class SmallFlushes: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Three TLS records, which fit into a buffer of 64 KiB.
    private static let bytesMax: Int = 48 << 10

    /// A flush can cause another write, which must follow the rest of the current one.
    private var waiting: [(ByteBuffer, EventLoopPromise<Void>?)] = []
    private var isSplitting: Bool = false
    private var unflushedBytes: Int = 0

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let buffer = unwrapOutboundIn(data)
        if !isSplitting, unflushedBytes + buffer.readableBytes <= Self.bytesMax {
            unflushedBytes += buffer.readableBytes
            return context.write(data, promise: promise)
        }
        waiting.append((buffer, promise))
        guard !isSplitting else { return }
        isSplitting = true
        defer { isSplitting = false }
        flush(context: context)
        while !waiting.isEmpty {
            let (whole, promise) = waiting.removeFirst()
            var rest = whole
            while rest.readableBytes > Self.bytesMax, let piece = rest.readSlice(length: Self.bytesMax) {
                context.writeAndFlush(wrapOutboundOut(piece), promise: nil)
            }
            context.writeAndFlush(wrapOutboundOut(rest), promise: promise)
        }
    }

    func flush(context: ChannelHandlerContext) {
        unflushedBytes = 0
        context.flush()
    }
}
