// SPDX-License-Identifier: Apache-2.0
internal import AcceptedConnections
internal import FleetProtocol
internal import Glibc
internal import HTTPTypes
internal import HummingbirdCore
internal import Logging
internal import Model
internal import NIOCore
internal import NIOPosix
internal import ServiceLifecycle

/// Serves HTTP until SIGTERM or SIGINT.
package enum HubServer {
    private static let connectionsMax = 10_000
    /// For a request's body and its reply together. It is longer than the longest `?wait=`.
    private static let requestTimeout = TimeAmount.seconds(40)
    /// Longer than the time between two heartbeats, so a cluster keeps its connection.
    private static let idleTimeout = TimeAmount.seconds(75)

    /// - Parameter onListening: gets the port, and returns false if it could not publish it.
    package static func run(
        store: HubStore, adminToken: String, host: String, port: Int, onListening: @escaping @Sendable (Int) -> Bool
    ) async throws {
        let log = Logger(label: "fleet") { StreamLogHandler.standardError(label: $0) }
        let routes = Routes(
            store: store, admin: TokenHash(of: adminToken), login: Login(adminToken: adminToken), log: log)
        let http = HTTP1Channel.Configuration(
            idleTimeout: idleTimeout,
            httpDecoderConfiguration: .init(
                maxHeaderFieldSize: 16 << 10, maxHeaderListSize: 32 << 10, maxHeaderFieldCount: 100))
        let child: HTTP1Channel = HTTP1Channel(
            responder: { request, writer, channel in try await respond(to: request, writer, channel, routes) },
            configuration: http)
        let server: any Service = AcceptedChannel(child).server(
            configuration: ServerConfiguration(
                address: .hostname(host, port: port), backlog: 4096,
                availableConnectionsDelegate: .maximum(connectionLimit(), logger: log)),
            onServerRunning: { channel in
                if !onListening(channel.localAddress?.port ?? port) { log.error("cannot write the address file") }
            }, eventLoopGroup: MultiThreadedEventLoopGroup(numberOfThreads: 1), logger: log)
        var group = ServiceGroupConfiguration(
            services: [server, Ticker(store: store, log: log)], gracefulShutdownSignals: [.sigterm, .sigint],
            logger: log)
        group.maximumGracefulShutdownDuration = .seconds(5)
        do { try await ServiceGroup(configuration: group).run() } catch {
            let reason = (error as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(error)"
            throw Problem(
                .internal, "cannot listen on \(host):\(port): \(reason)", hint: "use another --listen address")
        }
    }

    private static func respond(
        to request: Request, _ writer: consuming ResponseWriter, _ channel: any Channel, _ routes: Routes
    ) async throws {
        let deadline = channel.eventLoop.scheduleTask(in: requestTimeout) { channel.close(promise: nil) }
        let exchange = Exchange(request, channel: channel)
        // Hummingbird discards an unread body after the reply. The deadline then ends a body that has no end.
        defer {
            if exchange.hasUnreadBody {
                channel.closeFuture.whenComplete { _ in deadline.cancel() }
            } else {
                deadline.cancel()
            }
        }
        if request.headers[.expect] != nil { try await writer.writeInformationalHead(HTTPResponse(status: .continue)) }
        var reply: Reply
        do {
            reply = try await routes.reply(to: exchange)
        } catch let problem as Problem {
            reply = try .problem(problem)
        } catch  where HubStore.isFailure(error) {
            routes.log.error("database failed", metadata: ["error": "\(error)"])
            reply = try .problem(
                Problem(.internal, "the hub's database failed", hint: "see the hub's log, and check its disk"))
        }
        reply.headers[.date] = HubClock.header(at: .now)
        reply.headers[.cacheControl] = "no-store"
        reply.headers[.xContentTypeOptions] = "nosniff"
        if exchange.hasUnreadBody { reply.headers[.connection] = "close" }
        if reply.status != .noContent { reply.headers[.contentLength] = String(reply.body.readableBytes) }
        let head = HTTPResponse(status: reply.status, headerFields: reply.headers)
        guard request.method != .head, reply.body.readableBytes > 0 else { return try await writer.writeResponse(head) }
        try await writer.write(response: head, body: ResponseBody(byteBuffer: reply.body))
    }

    /// Raises the limit on open files, which is often 1,024, and leaves some for the database.
    private static func connectionLimit() -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return 960 }
        var raised = rlimit(rlim_cur: min(limit.rlim_max, rlim_t(connectionsMax + 64)), rlim_max: limit.rlim_max)
        if setrlimit(resource, &raised) == 0 { limit = raised }
        return max(1, min(connectionsMax, Int(clamping: limit.rlim_cur) - 64))
    }
}

/// Expires commands, starts delayed stages and ends long polls.
private struct Ticker: Service {
    let store: HubStore
    let log: Logger

    func run() async throws {
        // This service stops first, so the server does not have to wait for the long polls.
        defer { store.waiters.close() }
        var isFailing = false
        while !Task.isShuttingDownGracefully {
            try await Task.sleep(for: .milliseconds(250))
            store.waiters.releaseOverdue()
            do {
                try await store.perform { try $0.tick() }
                isFailing = false
            } catch {
                if !isFailing { log.error("cannot advance commands and rollouts", metadata: ["error": "\(error)"]) }
                isFailing = true
            }
        }
    }
}
