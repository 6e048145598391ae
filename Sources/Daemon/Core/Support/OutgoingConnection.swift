// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model
internal import NIOCore
internal import NIOPosix
package import NIOSSL
internal import NIOTLS
internal import Synchronization

/// A TCP connection to somebody outside the cluster who does not speak HTTP, with TLS from the start or from later on.
///
/// Waits end with `within`, with the task that waits, and with the connection.
package final class OutgoingConnection: Sendable {
    /// For somebody who says more than anybody wants to know.
    private static let unreadBytesMax = 64 << 10

    private let host: String
    private let channel: any Channel
    private let inbox: Inbox

    private init(host: String, channel: any Channel, inbox: Inbox) {
        self.host = host
        self.channel = channel
        self.inbox = inbox
    }

    deinit { channel.close(promise: nil) }

    /// As far as is known here.
    package var isOpen: Bool { inbox.state.withLock { $0.end == nil } }

    /// This machine's IP address on the connection.
    package var localAddress: String? { channel.localAddress?.ipAddress }

    /// - Throws: `timeout` when nobody answers there, `conflict` when the host is not known or refuses.
    package static func open(host: String, port: Int, within limit: Duration) async throws -> OutgoingConnection {
        let inbox = Inbox()
        do {
            let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connectTimeout(TimeAmount(limit))
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(inbox) }
                }
                .connect(host: host, port: port).get()
            return OutgoingConnection(host: host, channel: channel, inbox: inbox)
        } catch {
            let why = Self.why(error)
            throw Problem(
                Self.isTimeout(error) ? .timeout : .conflict, "cannot reach `\(host)` on port \(port): \(why)",
                hint: "check the address, and that this node can reach it")
        }
    }

    /// Speaks TLS from now on, with whoever has a certificate for this host.
    /// - Parameter roots: authorities to believe; nil for the system's, or those `SSL_CERT_FILE` names.
    package func secure(roots: NIOSSLTrustRoots? = nil) async throws {
        let (channel, inbox, host) = (channel, inbox, host)
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        let bundle = getenv("SSL_CERT_FILE").map { String(cString: $0) }
        configuration.trustRoots = roots ?? bundle.map { .file($0) } ?? .default
        let context = try NIOSSLContext(configuration: configuration)
        let isAddress = (try? SocketAddress(ipAddress: host, port: 0)) != nil
        let name = isAddress ? nil : host
        try await channel.eventLoop.submit {
            // What came in clear after the agreement could be from anybody. Here nothing can come between this look and TLS.
            guard inbox.state.withLock({ $0.bytes.isEmpty }) else {
                throw Problem(.conflict, "`\(host)` sent unexpected data before the TLS handshake")
            }
            try channel.pipeline.syncOperations.addHandler(
                NIOSSLClientHandler(context: context, serverHostname: name), position: .first)
        }.get()
        do { try await wait { $0.isSecure } } catch {
            throw Problem(
                .conflict, "cannot connect securely to `\(host)`: \(Self.why(error))",
                hint: "check that its certificate is valid for that name and signed by a CA that this node trusts")
        }
    }

    package func write(_ bytes: [UInt8]) async throws {
        if let end = inbox.state.withLock({ $0.end }) { throw end }
        try await channel.writeAndFlush(channel.allocator.buffer(bytes: bytes)).get()
    }

    /// The next line without its end.
    package func line() async throws -> String {
        try await wait { $0.bytes.contains(UInt8(ascii: "\n")) }
        return inbox.state.withLock { state in
            var line = state.bytes.prefix { $0 != UInt8(ascii: "\n") }
            state.bytes.removeFirst(line.count + 1)
            if line.last == UInt8(ascii: "\r") { line.removeLast() }
            return String(utf8: line)
        }
    }

    /// The beginning of the kernel's `tcp_info`. No vector stands for it: one this wide, kept over an `await`, is not safe in optimised code.
    private struct TCPInfo: Sendable {
        typealias Bytes56 = (UInt64, UInt64, UInt64, UInt64, UInt64, UInt64, UInt64)

        var before: (UInt64, UInt64, UInt64)
        /// At byte 24.
        var unconfirmedPackets: UInt32
        var selectivelyConfirmedPackets: UInt32
        var between: (Bytes56, Bytes56)
        /// At byte 144.
        var unsentBytes: UInt32
    }

    /// Waits until the other machine has said that it has every byte: a write alone says that this one has them.
    package func delivered() async throws {
        while true {
            if let end = inbox.state.withLock({ $0.end }) { throw end }
            guard let options = channel as? any SocketOptionProvider else { return }
            let facts: TCPInfo = try await options.unsafeGetSocketOption(level: .tcp, name: .init(rawValue: 11)).get()
            if facts.unconfirmedPackets == 0, facts.unsentBytes == 0 { return }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Ends the connection, and with it what `body` waits for, when that takes longer.
    package func within<Value: Sendable>(
        _ limit: Duration, _ body: @Sendable () async throws -> Value
    ) async throws -> Value {
        let (channel, inbox, host) = (channel, inbox, host)
        let timer = channel.eventLoop.scheduleTask(in: TimeAmount(limit)) {
            inbox.end(Problem(.timeout, "`\(host)` did not respond in time", hint: "check that the server is working"))
            channel.close(promise: nil)
        }
        defer { timer.cancel() }
        return try await withTaskCancellationHandler {
            do { return try await body() } catch let problem as Problem { throw problem } catch {
                // The first reason is why the others came.
                throw inbox.state.withLock { $0.end } ?? error
            }
        } onCancel: {
            inbox.end(CancellationError())
            channel.close(promise: nil)
        }
    }

    private static func isTimeout(_ error: any Error) -> Bool {
        switch error {
        case let error as NIOConnectionError: error.connectionErrors.first.map { isTimeout($0.error) } ?? false
        case ChannelError.connectTimeout: true
        case let error as IOError: error.errnoCode == ETIMEDOUT
        default: false
        }
    }

    package static func why(_ error: any Error) -> String {
        switch error {
        case let problem as Problem: problem.detail
        case let error as NIOConnectionError:
            error.connectionErrors.first.map { why($0.error) } ?? "host name not found"
        case _ where isTimeout(error): "connection timed out"
        case let error as IOError: errorText(error.errnoCode)
        default: "\(error)"
        }
    }

    // MARK: What comes in

    private func wait(_ isThere: @Sendable (Inbox.State) -> Bool) async throws {
        while true {
            let isDue = try inbox.state.withLock { state in
                if isThere(state) { return true }
                if let end = state.end { throw end }
                return false
            }
            if isDue { return }
            await withCheckedContinuation { continuation in
                let isChanged = inbox.state.withLock { state in
                    if state.end != nil || isThere(state) { return true }
                    state.waiter = continuation
                    return false
                }
                if isChanged { continuation.resume() }
            }
        }
    }

    private final class Inbox: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        struct State: Sendable {
            var bytes: [UInt8] = []
            var isSecure = false
            /// Why nothing comes any more.
            var end: (any Error)?
            var waiter: CheckedContinuation<Void, Never>?
        }

        let state = Mutex(State())

        func end(_ error: any Error) { change { $0.end = $0.end ?? error } }

        private func change(_ body: @Sendable (inout State) -> Void) {
            let waiter = state.withLock { state in
                body(&state)
                let waiter = state.waiter
                state.waiter = nil
                return waiter
            }
            waiter?.resume()
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let bytes = Array(unwrapInboundIn(data).readableBytesView)
            change { $0.bytes += bytes }
            guard state.withLock({ $0.bytes.count }) > OutgoingConnection.unreadBytesMax else { return }
            end(Problem(.conflict, "the server sent unexpected data"))
            context.close(promise: nil)
        }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if case .handshakeCompleted? = event as? TLSUserEvent { change { $0.isSecure = true } }
            context.fireUserInboundEventTriggered(event)
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            end(error)
            context.close(promise: nil)
        }

        func channelInactive(context: ChannelHandlerContext) {
            end(Problem(.timeout, "the server closed the connection"))
            context.fireChannelInactive()
        }
    }
}
