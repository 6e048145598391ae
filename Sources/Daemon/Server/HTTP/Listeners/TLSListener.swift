// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import HummingbirdCore
package import Logging
internal import Model
package import NIOCore
internal import NIOPosix
internal import NIOSSL
package import Replication
internal import ServiceLifecycle

/// The API over TLS on TCP: for whoever shows a token, or a certificate of the cluster.
package struct TLSListener: Service {
    package let address: PeerAddress
    package let dataDirectory: String
    package let routes: RouteTable
    package let node: any APINode
    package let certificates: PeerCertificates
    let eventLoopGroup: any EventLoopGroup
    let logger: Logger
    package let limits: RequestLimits
    package let metrics: APIMetrics
    /// Called once with the port, when clients can connect.
    var onListening: @Sendable (Int) async -> Void

    package init(
        address: PeerAddress, dataDirectory: String, routes: RouteTable, node: any APINode,
        certificates: PeerCertificates, eventLoopGroup: any EventLoopGroup, logger: Logger, limits: RequestLimits,
        metrics: APIMetrics, onListening: @escaping @Sendable (Int) async -> Void = { _ in }
    ) {
        self.address = address
        self.dataDirectory = dataDirectory
        self.routes = routes
        self.node = node
        self.certificates = certificates
        self.eventLoopGroup = eventLoopGroup
        self.logger = logger
        self.limits = limits
        self.metrics = metrics
        self.onListening = onListening
    }

    package func run() async throws {
        let host: String = address.host
        if HostAddresses.lacks(host) {
            // The rest of the node runs meanwhile.
            logger.warning(
                "the TLS API is waiting for its address to be assigned to this machine",
                metadata: ["address": "\(host)"])
            let hasCome: Bool = await cancelWhenGracefulShutdown { await HostAddresses.wait(for: host) }
            guard hasCome else { return }
        }
        let spool = Spool(dataDirectory: dataDirectory, limits: limits)
        let responder = Responder(
            routes: routes, authentication: .remote(RateLimitedLogger(logger)),
            node: node, spool: spool, limits: limits, metrics: metrics, logger: logger)
        let plain = LoopBoundConnection(responder)
        var quiet = logger
        quiet.logLevel = max(quiet.logLevel, .notice)
        let server = SocketServer(
            child: TLSConnection(base: plain, certificates: certificates), name: "\(address)",
            address: try SocketAddress.makeAddressResolvingHost(host, port: address.port),
            connectionsMax: limits.connectionsMax, eventLoopGroup: eventLoopGroup, logger: quiet)
        do {
            try await server.run { channel in
                logger.info("api listening", metadata: ["address": "\(address)"])
                await onListening(channel.localAddress?.port ?? address.port)
            }
        } catch let error as NIOCore.IOError {
            throw DaemonError(
                "the API cannot listen on \(address): \(error)",
                hint: "check that this machine has the address and that the port is free: ss -tlnp sport = "
                    + "\(address.port)")
        }
    }
}

/// A connection whose bytes are TLS; each new one uses the certificate that is current.
private struct TLSConnection: ServerChildChannel {
    let base: LoopBoundConnection
    let certificates: PeerCertificates

    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<HTTP1Channel.Value> {
        channel.eventLoop.makeCompletedFuture {
            try PeerSocket.keepAlive(channel)
            try channel.pipeline.syncOperations.addHandlers(
                NIOSSLServerHandler(context: certificates.current.api), SmallFlushes())
        }.flatMap { base.setup(channel: channel, logger: logger) }
    }

    func handle(value: HTTP1Channel.Value, logger: Logger) async { await base.handle(value: value, logger: logger) }
}
