// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Glibc
package import Model
package import NIOCore
internal import NIOPosix

/// A TCP listener that sends a nonce to whoever connects, which proves that this machine was reached and not another.
package struct NonceListener: Sendable {
    static let nonceBytes = 16
    package static let limit = TimeAmount.seconds(2)

    package let port: Int
    private let channel: any Channel

    static func makeNonce() -> [UInt8] { (0..<nonceBytes).map { _ in UInt8.random(in: 0...255) } }

    /// - Throws: the system's error when the port is taken.
    package static func listen(_ address: IPv4Address, port: Int, nonce: [UInt8]) async throws -> NonceListener {
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(NonceSender(nonce: nonce))
                }
            }
            .bind(host: address.description, port: port).get()
        return NonceListener(port: port, channel: channel)
    }

    /// One at each port, and what is in the way at the others.
    package static func listen(
        _ address: IPv4Address, ports: [Int], nonce: [UInt8]
    ) async -> (listeners: [NonceListener], taken: [JoinFinding]) {
        var listeners: [NonceListener] = []
        var taken: [JoinFinding] = []
        for port in ports {
            do { listeners.append(try await listen(address, port: port, nonce: nonce)) } catch {
                taken.append(
                    JoinFinding(
                        .ports, .conflict, "cannot listen on TCP port \(port) of this machine: \(why(error))",
                        hint: "find the program that uses it (ss -ltnp sport = \(port)), or choose another port"))
            }
        }
        return (listeners, taken)
    }

    package func close() async {
        // It only fails when it is closed already.
        try? await channel.close().get()
    }

    /// - Returns: those of `ports` at which the nonce was not heard, with why.
    static func closed(_ ports: some Sequence<Int>, of address: IPv4Address, nonce: [UInt8]) async -> [Int: String] {
        await withTaskGroup(of: (Int, String?).self) { group in
            for port in ports {
                group.addTask { (port, await fault(host: address.description, port: port, nonce: nonce)) }
            }
            var faults: [Int: String] = [:]
            for await (port, fault) in group { faults[port] = fault }
            return faults
        }
    }

    /// - Parameter nonce: without one, a connection is enough.
    /// - Returns: nil when all is well.
    package static func fault(host: String, port: Int, nonce: [UInt8] = []) async -> String? {
        let heard = MultiThreadedEventLoopGroup.singleton.any().makePromise(of: [UInt8].self)
        let channel: any Channel
        do {
            channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connectTimeout(limit)
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.addHandler(NonceReader(wanted: nonce.count, heard))
                    }
                }
                .connect(host: host, port: port).get()
        } catch {
            heard.fail(error)
            return why(error)
        }
        defer { channel.close(promise: nil) }
        guard !nonce.isEmpty else {
            heard.succeed([])
            return nil
        }
        channel.eventLoop.scheduleTask(in: limit) { heard.succeed([]) }
        do {
            let bytes = try await heard.futureResult.get()
            if bytes.isEmpty { return "\(host) accepts the connection, but does not answer as this machine would" }
            return bytes == nonce ? nil : "another program responds at \(host)"
        } catch { return why(error) }
    }

    package static func why(_ error: any Error) -> String {
        if case ChannelError.connectTimeout = error { return "no response" }
        let first = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
        return (first as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(first)"
    }

    private final class NonceSender: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer
        let nonce: [UInt8]

        init(nonce: [UInt8]) { self.nonce = nonce }

        func channelActive(context: ChannelHandlerContext) {
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: nonce)), promise: nil)
            // The other end closes first, so that this port is free at once; one that does not is closed.
            context.eventLoop.assumeIsolated().scheduleTask(in: NonceListener.limit) { context.close(promise: nil) }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) { context.close(promise: nil) }
    }

    private final class NonceReader: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let wanted: Int
        private let heard: EventLoopPromise<[UInt8]>
        private var bytes: [UInt8] = []

        init(wanted: Int, _ heard: EventLoopPromise<[UInt8]>) {
            self.wanted = wanted
            self.heard = heard
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard bytes.count < wanted else { return }
            bytes += Array(unwrapInboundIn(data).readableBytesView.prefix(wanted - bytes.count))
            if bytes.count == wanted { heard.succeed(bytes) }
        }

        func channelInactive(context: ChannelHandlerContext) { heard.succeed(bytes) }
    }
}
