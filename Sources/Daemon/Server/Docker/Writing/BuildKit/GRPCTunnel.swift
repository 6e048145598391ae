// SPDX-License-Identifier: Apache-2.0
internal import Builds
internal import DaemonSupport
internal import DockerReading
internal import GRPCCore
internal import GRPCNIOTransportHTTP2
internal import Glibc
internal import NIOCore
internal import NIOPosix

/// Carries the bytes of a gRPC connection. One task reads.
protocol TunnelStream: Sendable {
    /// Nil at the end, and when the task is cancelled.
    func read() async -> [UInt8]?
    func write(_ bytes: [UInt8]) async throws
    func close()
}

extension DockerStream: TunnelStream {}

/// The messages of a call as a stream of bytes. Unchecked because only one task reads.
final class CallStream: TunnelStream, @unchecked Sendable {
    private var messages: RPCAsyncSequence<ProtoMessage, any Error>.AsyncIterator
    private let writer: RPCWriter<ProtoMessage>

    init(_ messages: RPCAsyncSequence<ProtoMessage, any Error>, _ writer: RPCWriter<ProtoMessage>) {
        (self.messages, self.writer) = (messages.makeAsyncIterator(), writer)
    }

    func read() async -> [UInt8]? { (try? await messages.next()).map { Array($0.bytes(1)) } }
    func write(_ bytes: [UInt8]) async throws { try await writer.write(ProtoMessage().with(1, bytes[...])) }
    /// The call ends with its connection.
    func close() {}
}

/// Speaks gRPC over a hijacked connection. The library needs a socket of its own, so the bytes are relayed to one.
enum GRPCTunnel {
    typealias Client = GRPCClient<HTTP2ClientTransport.WrappedChannel>
    typealias Router = RPCRouter<HTTP2ServerTransport.Posix>
    private typealias Socket = NIOAsyncChannel<ByteBuffer, ByteBuffer>

    /// Answers the peer's calls until it disconnects.
    static func serve(_ router: Router, on stream: any TunnelStream, in directory: BuildDirectory) async throws {
        // Buildx opens a connection only to see whether it can.
        guard let preface = await stream.read() else { return }
        try await uncancelled(stream) { try await serve(router, on: stream, after: preface, in: directory) }
    }

    /// Makes calls to the peer possible until it disconnects.
    static func connect(on stream: any TunnelStream, ready: @escaping @Sendable (Client) -> Void) async throws {
        try await uncancelled(stream) { try await runClient(on: stream, ready: ready) }
    }

    /// NIO ends the process if a cancelled task drops a new connection. So a cancellation closes the stream instead.
    private static func uncancelled(_ stream: any TunnelStream, _ work: @escaping @Sendable () async throws -> Void)
        async throws
    {
        try await withTaskCancellationHandler {
            try await Task(operation: work).value
        } onCancel: {
            stream.close()
        }
    }

    private static func serve(
        _ router: Router, on stream: any TunnelStream, after preface: [UInt8], in directory: BuildDirectory
    ) async throws {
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
        let server: Task<Void, any Error> = Task { try await GRPCServer(transport: transport, router: router).serve() }
        if (try? await transport.listeningAddress) != nil,
            let socket: Socket = try? await bootstrap.connect(unixDomainSocketPath: path, channelInitializer: wrap)
        {
            await relay(socket, stream, after: preface)
        }
        transport.beginGracefulShutdown()
        try await server.value
    }

    private static func runClient(on stream: any TunnelStream, ready: (Client) -> Void) async throws {
        var pair: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
            throw APIServerError.system("create", "a socket pair", errno)
        }
        let far: Int32 = pair[1]
        let socket: Socket = try await bootstrap.withConnectedSocket(pair[0], channelInitializer: wrap)
        let relaying: Task<Void, Never> = Task { await relay(socket, stream, after: []) }
        defer { socket.channel.close(promise: nil) }
        let transport: HTTP2ClientTransport.WrappedChannel = try await .wrapping(
            config: .defaults { $0.http2.authority = "localhost" },
            makeChannel: { try await bootstrap.withConnectedSocket(far, channelInitializer: $0) })
        let client: Client = GRPCClient(transport: transport)
        ready(client)
        let running: Task<Void, any Error> = Task { try await client.runConnections() }
        await relaying.value
        client.beginGracefulShutdown()
        try await running.value
    }

    private static var bootstrap: ClientBootstrap { ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton) }

    @Sendable private static func wrap(_ channel: any Channel) -> EventLoopFuture<Socket> {
        channel.eventLoop.makeCompletedFuture { try Socket(wrappingChannelSynchronously: channel) }
    }

    /// Returns when either side has closed, but not before the library has taken its socket and written to it.
    private static func relay(_ socket: Socket, _ stream: any TunnelStream, after preface: [UInt8]) async {
        try? await socket.executeThenClose { inbound, outbound in
            try await outbound.write(ByteBuffer(bytes: preface))
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { group.cancelAll() }
                for try await buffer in inbound {
                    if group.isEmpty {
                        group.addTask {
                            defer { socket.channel.close(promise: nil) }
                            while let bytes = await stream.read() { try await outbound.write(ByteBuffer(bytes: bytes)) }
                        }
                    }
                    try await stream.write(Array(buffer: buffer))
                }
            }
        }
    }
}
