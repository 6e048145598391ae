// SPDX-License-Identifier: Apache-2.0
internal import AcceptedConnections
internal import Glibc
internal import HummingbirdCore
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import ServiceLifecycle

/// Serves connections until graceful shutdown. Hummingbird's own server cannot use an inherited socket.
struct SocketServer<Child: ServerChildChannel>: Sendable {
    let child: Child
    /// The address as the configuration writes it.
    let name: String
    let address: SocketAddress
    let connectionsMax: Int
    let eventLoopGroup: any EventLoopGroup
    let logger: Logger

    /// - Throws: `IOError` if the address cannot be used.
    func run(onListening: (any Channel) async -> Void) async throws {
        while ListeningSockets.isHeld {
            if Task.isShuttingDownGracefully { return }
            try await Task.sleep(for: .milliseconds(5))
        }
        let server: NIOAsyncChannel<Accepted<Child.Value>, Never> = try await bind()
        let channel: any Channel = server.channel
        await withGracefulShutdownHandler {
            await onListening(channel)
            await withDiscardingTaskGroup { group in
                do {
                    try await server.executeThenClose { connections in
                        for try await connection in connections { group.addTask { await serve(connection.take()) } }
                    }
                } catch {
                    if !Task.isCancelled { logger.error("cannot accept connections", metadata: ["error": "\(error)"]) }
                }
            }
        } onGracefulShutdown: {
            channel.close(promise: nil)
        }
        try? await channel.closeFuture.get()
    }

    private func bind() async throws -> NIOAsyncChannel<Accepted<Child.Value>, Never> {
        let socket: Int32 = try ListeningSockets.open(name, at: address)
        do {
            let copy: Int32 = fcntl(socket, F_DUPFD_CLOEXEC, 0)
            guard copy >= 0 else { throw IOError(errnoCode: errno, reason: "dup") }
            let server: NIOAsyncChannel<Accepted<Child.Value>, Never> = try await ServerBootstrap(group: eventLoopGroup)
                .serverChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let limit = MaximumAvailableConnections(connectionsMax, logger: logger)
                        try channel.pipeline.syncOperations.addHandler(
                            AvailableConnectionsChannelHandler(delegate: limit))
                    }
                }
                .childChannelOption(ChannelOptions.allowRemoteHalfClosure, value: true)
                .bind(copy) { child.setup(channel: $0, logger: logger).map { Accepted($0) } }
            // NIO has just set its own, shorter backlog.
            listen(socket, ListeningSockets.backlog)
            ListeningSockets.track(socket, named: name, of: server.channel)
            return server
        } catch {
            close(socket)
            throw error
        }
    }

    private func serve(_ connection: Child.Value) async {
        let channel: any Channel = connection.channel
        await withGracefulShutdownHandler {
            await ListeningSockets.counting { await child.handle(value: connection, logger: logger) }
        } onGracefulShutdown: {
            channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        }
    }
}
