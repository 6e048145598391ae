// SPDX-License-Identifier: Apache-2.0
internal import Builds
internal import DaemonSupport
internal import DockerReading
internal import GRPCCore
internal import GRPCNIOTransportHTTP2
internal import Glibc
internal import NIOCore
internal import NIOPosix

/// Speaks gRPC over a hijacked connection. The library needs a socket of its own, so the bytes are relayed to one.
enum GRPCTunnel {
    typealias Client = GRPCClient<HTTP2ClientTransport.WrappedChannel>
    typealias Router = RPCRouter<HTTP2ServerTransport.Posix>
    private typealias Socket = NIOAsyncChannel<ByteBuffer, ByteBuffer>

    /// Answers the peer's calls until it disconnects.
    static func serve(_ router: Router, on stream: DockerStream, in directory: BuildDirectory) async throws {
        let folder: Int32 = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard folder >= 0 else { throw APIServerError.system("open", directory.path, errno) }
        defer { withExtendedLifetime(directory) { _ = close(folder) } }
        // The directory's own path may be too long for a socket.
        let path: String = "/proc/self/fd/\(folder)/\(UInt64.random(in: 0...UInt64.max))"
        let transport: HTTP2ServerTransport.Posix = .http2NIOPosix(
            address: .unixDomainSocket(path: path), transportSecurity: .plaintext,
            config: .defaults {
                // Go's client measures the bandwidth with pings.
                $0.connection.keepalive.clientBehavior = .init(
                    minPingIntervalWithoutCalls: .zero, allowWithoutCalls: true)
                $0.http2.maxConcurrentStreams = 1_024
            })
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await GRPCServer(transport: transport, router: router).serve() }
            group.addTask {
                _ = try await transport.listeningAddress
                let socket: Socket = try await bootstrap.connect(unixDomainSocketPath: path, channelInitializer: wrap)
                try await relay(socket, stream)
            }
            try await group.next()
        }
    }

    /// Makes calls to the peer possible until it disconnects.
    static func connect(on stream: DockerStream, ready: (Client) -> Void) async throws {
        var pair: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
            throw APIServerError.system("create", "a socket pair", errno)
        }
        let (near, far): (Int32, Int32) = (pair[0], pair[1])
        let transport: HTTP2ClientTransport.WrappedChannel = try await .wrapping(
            config: .defaults { $0.http2.authority = "localhost" },
            makeChannel: { try await bootstrap.withConnectedSocket(far, channelInitializer: $0) })
        let socket: Socket = try await bootstrap.withConnectedSocket(near, channelInitializer: wrap)
        let client: Client = GRPCClient(transport: transport)
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await client.runConnections() }
            group.addTask { try await relay(socket, stream) }
            ready(client)
            try await group.next()
        }
    }

    private static var bootstrap: ClientBootstrap { ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton) }

    @Sendable private static func wrap(_ channel: any Channel) -> EventLoopFuture<Socket> {
        channel.eventLoop.makeCompletedFuture { try Socket(wrappingChannelSynchronously: channel) }
    }

    private static func relay(_ socket: Socket, _ stream: DockerStream) async throws {
        try await socket.executeThenClose { inbound, outbound in
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { group.cancelAll() }
                group.addTask { for try await buffer in inbound { try await stream.write(Array(buffer: buffer)) } }
                group.addTask {
                    while let bytes = await stream.read() { try await outbound.write(ByteBuffer(bytes: bytes)) }
                }
                try await group.next()
            }
        }
    }
}
