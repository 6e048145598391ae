// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import HummingbirdCore
package import Logging
internal import Model
internal import NIOCore
internal import NIOPosix
internal import ServiceLifecycle
internal import Synchronization

/// The page, and the API below it, for browsers of this machine: on 127.0.0.1, from the first time somebody asks for it. Whoever
/// comes has to be logged in there as well.
package final class PageListener: Service {
    /// Another free one when somebody has it.
    package static let port = 4480
    private static let startLimit = Duration.seconds(5)

    private let dataDirectory: String
    private let metrics: APIMetrics
    private let log: Logger
    private let wanted: AsyncStream<Void>
    private let wantedInput: AsyncStream<Void>.Continuation
    private let listening = Mutex<Int?>(nil)
    private let lastPort = Mutex<Int?>(nil)
    /// Known once the services are made.
    private let served = Mutex<(routes: RouteTable, node: any APINode)?>(nil)

    package init(dataDirectory: String, metrics: APIMetrics, log: Logger) {
        self.dataDirectory = dataDirectory
        self.metrics = metrics
        self.log = log
        (wanted, wantedInput) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    package func serve(_ routes: RouteTable, node: any APINode) { served.withLock { $0 = (routes, node) } }

    /// The port that browsers know; nil if none has been opened.
    package var knownPort: Int? { lastPort.withLock { $0 } }

    /// Listens where the node did before its restart.
    package func reopen(on port: Int) {
        lastPort.withLock { $0 = port }
        wantedInput.yield()
    }

    /// - Returns: the port, as soon as browsers can connect.
    package func open() async throws -> Int {
        wantedInput.yield()
        let end = Clock.monotonic() + Int64(Self.startLimit / .milliseconds(1))
        while Clock.monotonic() < end {
            if let port = listening.withLock({ $0 }) { return port }
            try await Task.sleep(for: .milliseconds(5))
        }
        throw Problem(.timeout, "the web UI is not available yet", hint: "try again, or check the daemon's log")
    }

    package func run() async throws {
        for await _ in wanted.cancelOnGracefulShutdown() {
            guard let (routes, node) = served.withLock({ $0 }) else { continue }
            for port in [knownPort ?? Self.port, 0] {
                do {
                    try await listen(on: port, routes, node)
                    break
                } catch {
                    log.info("cannot serve the web UI", metadata: ["port": "\(port)", "error": "\(error)"])
                }
            }
            listening.withLock { $0 = nil }
        }
        served.withLock { $0 = nil }
    }

    private func listen(on port: Int, _ routes: RouteTable, _ node: any APINode) async throws {
        let limits = RequestLimits()
        let responder = Responder(
            routes: routes, authentication: .browser(RateLimitedLogger(log)),
            node: node, spool: Spool(dataDirectory: dataDirectory, limits: limits), limits: limits,
            metrics: metrics, logger: log)
        var quiet = log
        quiet.logLevel = max(quiet.logLevel, .notice)
        let server = LoopBoundConnection(responder).server(
            configuration: ServerConfiguration(
                address: .hostname("127.0.0.1", port: port),
                availableConnectionsDelegate: .maximum(limits.connectionsMax, logger: log)),
            onServerRunning: { [self] channel in
                let port = channel.localAddress?.port ?? port
                listening.withLock { $0 = port }
                lastPort.withLock { $0 = port }
                log.info("web UI listening", metadata: ["address": "127.0.0.1:\(port)"])
            },
            eventLoopGroup: MultiThreadedEventLoopGroup.singleton, logger: quiet)
        try await server.run()
    }
}
