// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import GRPCCore
internal import GRPCNIOTransportHTTP2
internal import Glibc
internal import Model
internal import NIOCore
internal import NIOPosix
internal import Programs
internal import Synchronization

/// Speaks gRPC over connections that are already open. NIO ends the process if a cancelled task drops a new connection,
/// so the library runs in tasks of its own.
enum GRPCTunnel {
    typealias Client = GRPCClient<HTTP2ClientTransport.WrappedChannel>
    typealias Router = RPCRouter<HTTP2ServerTransport.Posix>

    /// Leaves messages as they are.
    struct Codec: MessageSerializer, MessageDeserializer {
        func serialize<Bytes: GRPCContiguousBytes>(_ message: [UInt8]) -> Bytes { Bytes(message) }
        func deserialize(_ bytes: some GRPCContiguousBytes) -> [UInt8] { bytes.withUnsafeBytes { Array($0) } }
    }

    /// BuildKit's own limit.
    static let messageBytesMax: Int = 16 << 20

    /// Answers the client's calls until it disconnects. The library needs a socket of its own, so the bytes are relayed to one.
    /// - Parameter isLimited: lowers the memory that the client's calls can take.
    static func serve(_ router: Router, to given: BuildClient, isLimited: Bool, in directory: BuildDirectory)
        async throws
    {
        let pings = Mutex(PingFilter())
        var filtered = given
        filtered.read = { await given.read().map { bytes in pings.withLock { $0.filter(bytes) } } }
        let client = filtered
        guard let preface = await client.read() else { return }
        let path = directory.socketPath("grpc.sock")
        defer { withExtendedLifetime(directory) {} }
        let transport: HTTP2ServerTransport.Posix = .http2NIOPosix(
            address: .unixDomainSocket(path: path), transportSecurity: .plaintext,
            config: .defaults {
                // Go's client measures the bandwidth with pings.
                $0.connection.keepalive.clientBehavior = .init(
                    minPingIntervalWithoutCalls: .zero, allowWithoutCalls: true)
                $0.http2.maxConcurrentStreams = isLimited ? 16 : 1_024
                $0.http2.targetWindowSize = 2 << 20
                $0.http2.maxFrameSize = 1 << 16
                $0.rpc.maxRequestPayloadSize = isLimited ? 4 << 20 : messageBytesMax
            })
        let server = Task { try await GRPCServer(transport: transport, router: router).serve() }
        let opening = Task { () -> (ConnectedSocket, [UInt8]?) in
            _ = try await transport.listeningAddress
            let socket = try ConnectedSocket.connect(to: path)
            try await socket.write(preface)
            // The server must have taken the connection before it shuts down.
            return (socket, await socket.read())
        }
        if let (socket, first) = try? await opening.value {
            if (try? await client.write(first ?? [])) != nil { await relay(client, socket) }
            socket.shutDown()
        }
        transport.beginGracefulShutdown()
        try await server.value
    }

    /// Makes calls over the socket possible while `body` runs.
    static func withClient(on socket: ConnectedSocket, _ body: (Client) async throws -> Void) async throws {
        let copy = fcntl(socket.descriptor, F_DUPFD_CLOEXEC, 0)
        guard copy >= 0 else { throw APIServerError.system("copy", "a socket", errno) }
        let opening = Task { () -> HTTP2ClientTransport.WrappedChannel in
            try await .wrapping(config: .defaults { $0.http2.authority = "localhost" }) {
                try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                    .withConnectedSocket(copy, channelInitializer: $0)
            }
        }
        let client = Client(transport: try await opening.value)
        Task { try await client.runConnections() }
        defer {
            // This ends the calls, and BuildKit then cancels their builds.
            socket.shutDown()
            client.beginGracefulShutdown()
        }
        try await body(client)
    }

    /// Copies bytes in both directions until either side closes.
    static func relay(_ client: BuildClient, _ socket: ConnectedSocket) async {
        await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { while let bytes = await client.read() { try await socket.write(bytes) } }
            group.addTask { while let bytes = await socket.read() { try await client.write(bytes) } }
            _ = await group.nextResult()
            group.cancelAll()
            socket.shutDown()
        }
    }
}
