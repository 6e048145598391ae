// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
package import Logging
internal import Model
package import NIOCore
internal import NIOPosix
internal import Replication
internal import ServiceLifecycle
internal import Synchronization

/// The HTTP API on a unix socket: one that only root and its group may open, unless whoever asks has to show a token.
///
/// Serves until graceful shutdown: new connections are refused then, log streams end at once, other requests have
/// `limits.drain` to be answered.
package struct APIServer: Service {
    package let socketPath: String
    package let dataDirectory: String
    package let routes: RouteTable
    package let node: any APINode
    let eventLoopGroup: any EventLoopGroup
    let logger: Logger
    package let limits: RequestLimits
    package let metrics: APIMetrics
    let authentication: Authentication
    /// Called once, when clients can connect.
    let onListening: @Sendable () async -> Void

    /// - Parameters:
    ///   - socketPath: absolute, at most 107 bytes; `<socketPath>.lock` is made beside it and stays.
    ///   - dataDirectory: uploads are stored in `spool` below it while their request lasts.
    package init(
        socketPath: String, dataDirectory: String, routes: RouteTable, node: any APINode,
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton, logger: Logger,
        limits: RequestLimits = RequestLimits(), metrics: APIMetrics = APIMetrics(),
        authentication: Authentication = .socket,
        onListening: @escaping @Sendable () async -> Void = {}
    ) {
        self.socketPath = socketPath
        self.dataDirectory = dataDirectory
        self.routes = routes
        self.node = node
        self.eventLoopGroup = eventLoopGroup
        self.logger = logger
        self.limits = limits
        self.metrics = metrics
        self.authentication = authentication
        self.onListening = onListening
    }

    /// - Throws: `APIServerError` when the socket is another daemon's or cannot be made.
    /// Requests do not inherit the authority of the task that started the server.
    package func run() async throws { try await Authority.withhold { try await serve() } }

    private func serve() async throws {
        // Containers see the directory of theirs: one that held the lock would keep the daemon from starting again.
        let name: Substring = socketPath.split(separator: "/").last ?? ""
        let lockPath: String = "\(dataDirectory)/\(name == "hivemind.sock" ? "api" : name).lock"
        let lock = try SocketLock(socketPath: socketPath, lockPath: isShared ? lockPath : nil)
        let spool = Spool(dataDirectory: dataDirectory, limits: limits)
        // The other one has made it ready.
        if !isShared { try spool.prepare() }
        let responder = Responder(
            routes: routes, authentication: authentication, node: node, spool: spool,
            limits: limits, metrics: metrics, logger: logger)
        let connection = LoopBoundConnection(responder)
        let opened = OpenedFlag()
        let server = SocketServer(
            child: connection, name: socketPath, address: try SocketAddress(unixDomainSocketPath: socketPath),
            connectionsMax: limits.connectionsMax, eventLoopGroup: eventLoopGroup, logger: serverLogger)
        try await server.run { channel in
            // Until here the umask decides; the daemon's lets nobody else in.
            guard chmod(socketPath, isShared ? 0o666 : 0o660) == 0 else {
                opened.fail(.system("set the permissions of", socketPath, errno))
                channel.close(promise: nil)
                return
            }
            logger.info("api listening", metadata: ["socket": "\(socketPath)"])
            await onListening()
        }
        // Under the lock: nobody else can have bound it meanwhile.
        if !ListeningSockets.areKept { unlink(socketPath) }
        lock.release()
        if let error = opened.error { throw error }
    }

    /// Its clients are not root, and authenticate with each request.
    private var isShared: Bool { if case .container = authentication { true } else { authentication.isProxied } }

    /// The server's own lines repeat ours; what it warns of is kept.
    private var serverLogger: Logger {
        var logger = logger
        logger.logLevel = max(logger.logLevel, .notice)
        return logger
    }
}

/// Carries a failure out of the server's start, whose callback cannot throw.
private final class OpenedFlag: Sendable {
    private let state = Mutex<APIServerError?>(nil)
    var error: APIServerError? { state.withLock { $0 } }
    func fail(_ error: APIServerError) { state.withLock { $0 = error } }
}
