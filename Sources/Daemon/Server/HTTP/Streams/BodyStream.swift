// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import HummingbirdCore
internal import Model
package import NIOCore
internal import ServiceLifecycle
internal import Store
internal import Synchronization

/// A body made while it is sent.
package protocol BodySource: Sendable {
    var contentType: String { get }
    /// Nothing may be written for a long time, and the end is the client's to choose.
    var isEndless: Bool { get }
    /// A client that was cut off goes on where it was: one that takes nothing need not be waited for.
    var resumes: Bool { get }
    /// Sent when nothing else was for a while, so that a client which has vanished is noticed; clients pass over it. Nil for none.
    var heartbeat: ByteBuffer? { get }
    /// Its route limits how many there are, so it takes no slot of the node's streams.
    var hasOwnLimit: Bool { get }
    /// It has an end, but can work for a long time without a write, which would notice that the client has left.
    var isSearch: Bool { get }
    /// Writes all of it. Each write waits until the connection takes it: a source never runs ahead of its client.
    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws
}

extension BodySource {
    package var resumes: Bool { false }
    package var isSearch: Bool { false }
    package var hasOwnLimit: Bool { false }
    package var heartbeat: ByteBuffer? { nil }
}

/// Sends the body of one source until it ends, the client goes away, may not have it any more, or shutdown begins.
struct BodyStream: Sendable {
    let source: any BodySource
    let caller: Caller
    /// Events go as messages.
    let isWebSocket: Bool
    let limits: RequestLimits
    /// Asked of a source without an end every so often: throws `unauthenticated` when the client's token or certificate is not
    /// good any more. Nil: it stays good.
    let mayGoOn: (@Sendable () async throws -> Void)?

    /// - Throws: what the source threw. The body is left unfinished then, which tells the client that something is missing.
    func send(to writer: any ResponseBodyWriter, of request: Request, on channel: any Channel) async throws {
        let writer = BodyStreamWriter(
            writer, channel, stall: source.resumes ? limits.stall : nil, isWebSocket: isWebSocket,
            hidesValues: source.hidesValues(from: caller), caller: source.isEndless ? caller : nil)
        if source.isEndless {
            // That the client is gone is only seen on its side of the connection.
            try await request.body.consumeWithCancellationOnInboundClose { _ in try await sendUntilShutdown(writer) }
        } else if source.isSearch {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await sendUntilShutdown(writer) }
                group.addTask { try await writer.failWhenAbandoned() }
                defer { group.cancelAll() }
                try await group.next()
            }
        } else {
            try await sendUntilShutdown(writer)
        }
        if Task.isShuttingDownGracefully {
            // The client may not read: the end of the body must not wait for it.
            channel.eventLoop.scheduleTask(in: .milliseconds(500)) { channel.close(promise: nil) }
        }
        try await writer.finish()
    }

    private func sendUntilShutdown(_ writer: BodyStreamWriter) async throws {
        do {
            try await cancelWhenGracefulShutdown { try await produce(to: writer) }
        } catch let error where Task.isShuttingDownGracefully && (source.isEndless || error is CancellationError) {
            // Every frame that was sent is complete, so the client can resume on another node. A cancelled source may
            // throw any error, for example when SQLite interrupts its query.
        } catch let problem as Problem where isWebSocket && problem.code == .unauthenticated {
            try await writer.write(frame: WebSocket.refusal("the token or login has expired or was revoked"))
            throw problem
        }
    }
}

extension BodyStream {
    private func produce(to writer: BodyStreamWriter) async throws {
        let heartbeat = source.heartbeat
        guard source.isEndless, mayGoOn != nil || heartbeat != nil else {
            return try await source.produce(to: writer, limits: limits)
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await source.produce(to: writer, limits: limits) }
            if let mayGoOn {
                group.addTask {
                    while true {
                        // Threads are woken once for all streams.
                        try await Task.sleep(for: Beat(every: limits.recheck).left)
                        // The caller's own load must not delay the end of a revoked token.
                        do { try await StateMachine.$readerShare.withValue(nil) { try await mayGoOn() } } catch {
                            // That nobody can tell now is no refusal.
                            if error.hasCode(.unauthenticated) { throw error }
                        }
                    }
                }
            }
            if let heartbeat {
                group.addTask {
                    let pause = limits.stall / 2
                    while true {
                        try await Task.sleep(for: pause)
                        try await writer.beat(heartbeat, after: pause)
                    }
                }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }
}

/// A body writer that crosses into a child task.
///
/// Unchecked because only one task at a time touches it: the task whose turn it is, and the parent task after all writers
/// have ended.
package final class BodyStreamWriter: @unchecked Sendable {
    private struct Turn {
        var isTaken = false
        /// The tasks that wait for the end of the current write, oldest first.
        var waiting: [CheckedContinuation<Void, Never>] = []
        var lastAt = ContinuousClock.now

        mutating func take() -> Bool {
            defer { isTaken = true }
            return !isTaken
        }
    }

    private let turn = Mutex(Turn())
    private var writer: any ResponseBodyWriter
    /// Nil for a call inside the process.
    private let channel: (any Channel)?
    /// A write that takes longer ends the connection.
    private let stall: TimeAmount?
    private let isWebSocket: Bool
    private let hidesValues: Bool
    /// A large write counts against its share until the client has read it.
    private let caller: Caller?

    init(
        _ writer: any ResponseBodyWriter, _ channel: (any Channel)?, stall: Duration?, isWebSocket: Bool,
        hidesValues: Bool, caller: Caller? = nil
    ) {
        self.hidesValues = hidesValues
        self.caller = caller
        self.isWebSocket = isWebSocket
        self.writer = writer
        self.channel = channel
        self.stall = stall.map { TimeAmount($0) }
    }

    /// A line of JSON must be written in one piece.
    package func write(_ buffer: ByteBuffer) async throws {
        let buffer: ByteBuffer = hidesValues ? buffer.hidingValues(HiddenValues()) : buffer
        await takeTurn()
        defer { endTurn() }
        try await send(isWebSocket ? WebSocket.messages(of: buffer) : [buffer])
        // A source with much to say never waits, and this task runs on the loop: without its turn the loop would serve
        // nobody else and would not even notice that this client is gone.
        await Task.yield()
        try await CPUShare.paceStream()
    }

    /// Sends one part of `WebSocket` as it is.
    func write(frame: ByteBuffer) async throws {
        await takeTurn()
        defer { endTurn() }
        try await send([frame])
        await Task.yield()
        try await CPUShare.paceStream()
    }

    /// - Parameter pause: nothing is sent where something was within it, or is just now.
    fileprivate func beat(_ heartbeat: ByteBuffer, after pause: Duration) async throws {
        let isWanted = turn.withLock { turn in
            guard ContinuousClock.now - turn.lastAt >= pause else { return false }
            return turn.take()
        }
        guard isWanted else { return }
        defer { endTurn() }
        try await send([isWebSocket ? WebSocket.ping : heartbeat])
    }

    /// It reads nothing, because the connection may carry another request. Over TCP, a client that has left looks like
    /// one that has only closed its sending side, so that one is served for as long as there is output.
    fileprivate func failWhenAbandoned() async throws {
        while true {
            try await Task.sleep(for: .seconds(1))
            guard channel?.isActive != false else { throw CancellationError() }
            guard turn.withLock({ !$0.isTaken && ContinuousClock.now - $0.lastAt > .seconds(3) }),
                let socket = channel as? any SocketOptionProvider, let info = try? await socket.getTCPInfo().get()
            else { continue }
            guard Int(info.tcpi_state) == Int(TCP_ESTABLISHED) else { throw CancellationError() }
        }
    }

    private func send(_ parts: [ByteBuffer]) async throws {
        var timer: Scheduled<Void>?
        if let stall, let channel { timer = channel.eventLoop.scheduleTask(in: stall) { channel.close(promise: nil) } }
        defer { timer?.cancel() }
        // The source still has its own copy, and TLS makes another.
        let size = 3 * parts.reduce(0) { $0 + $1.readableBytes }
        let unread = try caller.flatMap { try UnreadReply.counting(size: size, for: $0) }
        try await writer.write(contentsOf: parts)
        if let unread, let channel { try await unread.waitUntilSent(on: channel) }
    }

    private func takeTurn() async {
        if turn.withLock({ $0.take() }) { return }
        await withCheckedContinuation { continuation in
            let isFree = turn.withLock { turn in
                if turn.take() { return true }
                turn.waiting.append(continuation)
                return false
            }
            if isFree { continuation.resume() }
        }
    }

    private func endTurn() {
        let next: CheckedContinuation<Void, Never>? = turn.withLock { turn in
            let next: CheckedContinuation<Void, Never>? = turn.waiting.isEmpty ? nil : turn.waiting.removeFirst()
            // The turn passes directly to the next task.
            (turn.isTaken, turn.lastAt) = (next != nil, .now)
            return next
        }
        next?.resume()
    }

    fileprivate func finish() async throws {
        if isWebSocket { try await writer.write(WebSocket.close) }
        try await writer.finish(nil)
    }
}
