// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import NIOCore
internal import Synchronization

/// The bytes of one connection. It reads only on demand, and each write waits for the kernel, so a slow client costs no memory.
///
/// Unchecked because only one task reads at a time, and writing touches no mutable state.
final class Wire: @unchecked Sendable {
    /// The client has disconnected.
    struct Closed: Error {}

    static let stall: TimeAmount = .seconds(60)

    let channel: any Channel
    private var pieces: AsyncStream<ByteBuffer>.Iterator
    private var unread: ByteBuffer = ByteBuffer()
    /// The rest of the body, or of its current chunk.
    private var bodyBytes: Int64 = 0
    private var hasChunks: Bool = false
    private var owesContinue: Bool = false
    private let producer: Mutex<Task<Void, any Error>?> = Mutex(nil)

    init(_ channel: any Channel, _ pieces: AsyncStream<ByteBuffer>) {
        self.channel = channel
        self.pieces = pieces.makeAsyncIterator()
        channel.closeFuture.whenComplete { [weak self] _ in self?.producer.withLock { $0 }?.cancel() }
    }

    func cancelOnClose(_ task: Task<Void, any Error>) {
        producer.withLock { $0 = task }
        if !channel.isActive { task.cancel() }
    }

    var isBodyRead: Bool { bodyBytes == 0 && !hasChunks }

    /// Nil if the client has closed an idle connection.
    func readHead() async throws -> RequestHead? {
        guard await fill() else { return nil }
        let timer: Scheduled<Void> = close(in: Self.stall)
        defer { timer.cancel() }
        let head: RequestHead = try RequestHead(lines: try await readLines())
        (bodyBytes, hasChunks) = (head.bodyBytes ?? 0, head.bodyBytes == nil)
        owesContinue = head.headers["expect"]?.lowercased() == "100-continue"
        return head
    }

    /// The next piece of the body; nil at its end.
    func readBody() async throws -> ByteBuffer? {
        if isBodyRead { return nil }
        let timer: Scheduled<Void> = close(in: Self.stall)
        defer { timer.cancel() }
        if owesContinue { try await write(ByteBuffer(string: "HTTP/1.1 100 Continue\r\n\r\n")) }
        if bodyBytes == 0 {
            let line: String = try await readLine(bytesMax: 1024)
            guard let size = Int64(line.prefix { $0 != ";" }, radix: 16), size >= 0 else {
                throw DockerError(400, "malformed chunk in the request body")
            }
            if size == 0 {
                _ = try await readLines()
                hasChunks = false
                return nil
            }
            bodyBytes = size
        }
        owesContinue = false
        guard let piece = await read(atMost: Int(bodyBytes)) else { throw Self.truncated }
        bodyBytes -= Int64(piece.readableBytes)
        if bodyBytes == 0, hasChunks, try await !readLine(bytesMax: 1024).isEmpty {
            throw DockerError(400, "malformed chunk in the request body")
        }
        return piece
    }

    /// Nil once the client has closed its sending half.
    func read(atMost count: Int = .max) async -> ByteBuffer? {
        await fill() ? unread.readSlice(length: min(count, unread.readableBytes)) : nil
    }

    func write(_ buffer: ByteBuffer) async throws {
        try Task.checkCancellation()
        try await withTaskCancellationHandler {
            do { try await channel.writeAndFlush(buffer).get() } catch { throw Closed() }
        } onCancel: {
            channel.close(promise: nil)
        }
    }

    /// Ends the output and drops the input for a while. Closing with unread input would reset the connection, and the client
    /// could lose the reply.
    func linger() async {
        channel.close(mode: .output, promise: nil)
        let timer: Scheduled<Void> = close(in: .seconds(5))
        defer { timer.cancel() }
        while await read() != nil {}
    }

    /// Waits up to a second until the client has read everything. docker-py loses output that arrives with the headers.
    func waitUntilRead() async throws {
        for pause in [0, 1, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512] {
            if pause > 0 { try await Task.sleep(for: .milliseconds(pause)) }
            let queued: Int32? = try await channel.eventLoop.submit { [channel] in
                try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: Int32.self) { socket in
                    var count: Int32 = 0
                    return ioctl(socket, UInt(TIOCOUTQ), &count) == 0 ? count : 0
                }
            }.get()
            if queued ?? 0 == 0 { return }
        }
    }

    private static let truncated: DockerError = DockerError(400, "the request ended unexpectedly")

    func close(in time: TimeAmount) -> Scheduled<Void> {
        channel.eventLoop.scheduleTask(in: time) { [channel] in channel.close(promise: nil) }
    }

    private func fill() async -> Bool {
        while unread.readableBytes == 0 {
            channel.read()
            guard let piece = await pieces.next() else { return false }
            unread = piece
        }
        return true
    }

    /// Reads up to an empty line.
    private func readLines() async throws -> [String] {
        var lines: [String] = []
        var bytesLeft: Int = RequestHead.bytesMax
        while case let line = try await readLine(bytesMax: bytesLeft), !line.isEmpty {
            lines.append(line)
            bytesLeft -= max(line.utf8.count, 128)
        }
        return lines
    }

    private func readLine(bytesMax: Int) async throws -> String {
        var line: [UInt8] = []
        while line.last != 10 {
            guard await fill() else { throw Self.truncated }
            let end: Int = unread.readableBytesView.firstIndex(of: 10).map { $0 + 1 } ?? unread.writerIndex
            line += unread.readBytes(length: end - unread.readerIndex) ?? []
            guard line.count <= bytesMax else { throw DockerError(431, "the request headers are too large") }
        }
        line.removeLast(line.dropLast().last == 13 ? 2 : 1)
        return String(decoding: line, as: UTF8.self)
    }
}

/// Creates the `Wire` of a new connection and feeds it.
final class WireHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let accepted: AsyncStream<Wire>.Continuation
    private var input: AsyncStream<ByteBuffer>.Continuation?

    init(accepted: AsyncStream<Wire>.Continuation) { self.accepted = accepted }

    func channelActive(context: ChannelHandlerContext) {
        let (pieces, input) = AsyncStream<ByteBuffer>.makeStream()
        self.input = input
        if case .enqueued = accepted.yield(Wire(context.channel, pieces)) { return }
        context.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { input?.yield(unwrapInboundIn(data)) }
    func channelInactive(context: ChannelHandlerContext) { input?.finish() }
    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { input?.finish() }
    }
}
