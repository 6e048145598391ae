// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import GRPCCore
internal import GRPCNIOTransportHTTP2
internal import GRPCProtobuf
internal import Model
internal import NIOCore
internal import Programs
internal import SwiftProtobuf
internal import Synchronization

/// The conversation with one containerd, over two long-lived connections to its unix socket.
///
/// - `call` sends a request with one reply: `client.call(ImagesRPC.get, request)`. `CallPolicy` gives each method a
///   deadline, which `timeout` overrides. Reads are retried for about two seconds while containerd is down.
/// - `stream` uses the other connection, for at most 64 streams at a time, because the 100th stream of a connection
///   waits without an error.
///
/// Each call goes to containerd's namespace `hivemind`; inside `ContainerdClient.$lease.withValue(id)` it also carries
/// that lease. Calls throw `RPCError`: `RuntimeError(_:doing:)` turns it into a Reason.
public final class ContainerdClient: Sendable {
    private typealias Connection = GRPCClient<HTTP2ClientTransport.Posix>

    /// containerd's own namespace for all that is ours.
    public static let containerdNamespace = "hivemind"
    public static let streamsMax = 64
    static let streamWaitersMax = 1024
    static let streamWait: Duration = .seconds(30)

    /// Lease that protects what the calls inside `withValue` make.
    @TaskLocal public static var lease: String?

    /// Path of the socket.
    public let address: String

    let gate: CallGate = CallGate()

    private let unary: Connection
    private let streams: Connection
    private let slots: FairSlots = FairSlots(
        limits: FairQueue.Limits(
            slots: streamsMax, slotsPerShare: streamsMax, waitingPerShare: streamWaitersMax, waiting: streamWaitersMax))
    /// One per connection, owned until `shutdown`.
    private let connections = Mutex<[Task<Void, Never>]>([])

    /// Connects in the background; the first calls wait for the connection or fail with `unavailable`.
    /// - Throws: `RuntimeError` when the path is too long for a unix socket.
    public init(address: String) throws {
        try Self.check(socket: address)
        self.address = address
        unary = try Self.connection(to: address)
        streams = try Self.connection(to: address)
        connections.withLock { tasks in
            for connection in [unary, streams] {
                tasks.append(
                    Task {
                        // Ends only by `shutdown`, which cancels it: there is nobody left to tell.
                        try? await connection.runConnections()
                    })
            }
        }
    }

    deinit {
        for task in connections.withLock({ $0 }) { task.cancel() }
    }

    /// Ends both connections and every call on them.
    public func shutdown() async {
        unary.beginGracefulShutdown()
        streams.beginGracefulShutdown()
        let tasks = connections.withLock { tasks in
            defer { tasks = [] }
            return tasks
        }
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
    }

    // MARK: Calls

    func call<Request: Message, Reply: Message>(
        _ method: RPCMethod<Request, Reply>, _ request: Request, timeout: Duration? = nil, waitForReady: Bool? = nil
    ) async throws -> Reply {
        try await gate.enter()
        defer { gate.leave() }
        var options = Self.options(timeout: timeout)
        options.waitForReady = waitForReady
        return try await unary.unary(
            request: ClientRequest(message: request), descriptor: method.descriptor,
            serializer: ProtobufSerializer<Request>(), deserializer: ProtobufDeserializer<Reply>(), options: options
        ) { try $0.message }
    }

    /// Sends one request, and passes the stream of replies to `onResponse`.
    func stream<Request: Message, Reply: Message, Result: Sendable>(
        _ method: RPCMethod<Request, Reply>, _ request: Request, timeout: Duration? = nil,
        waitingAtMost wait: Duration = ContainerdClient.streamWait,
        onResponse: @escaping @Sendable (StreamingClientResponse<Reply>) async throws -> Result
    ) async throws -> Result {
        try await stream(
            method, timeout: timeout, waitingAtMost: wait, send: { try await $0.write(request) }, onResponse: onResponse
        )
    }

    /// Sends a stream of requests, and passes the stream of replies to `onResponse`.
    /// - Throws: `runtimeUnavailable` if no stream becomes free within `wait`, or if 1024 callers wait already.
    func stream<Request: Message, Reply: Message, Result: Sendable>(
        _ method: RPCMethod<Request, Reply>, timeout: Duration? = nil,
        waitingAtMost wait: Duration = ContainerdClient.streamWait,
        send: @escaping @Sendable (RPCWriter<Request>) async throws -> Void,
        onResponse: @escaping @Sendable (StreamingClientResponse<Reply>) async throws -> Result
    ) async throws -> Result {
        let slot: FairSlots.Slot
        do { slot = try await slots.take(for: "", within: wait) } catch is FairSlots.Refusal {
            throw RuntimeError(
                .runtimeUnavailable,
                "all \(Self.streamsMax) streams to containerd are in use, and none became free within \(wait)",
                hint: "transfer fewer images at a time, or try again"
            )
        }
        defer { slot.release() }
        // The subscription never ends, and reconnects by itself.
        let isCounted: Bool = method.descriptor != EventsRPC.subscribe.descriptor
        if isCounted { try await gate.enter() }
        defer { if isCounted { gate.leave() } }
        return try await streams.bidirectionalStreaming(
            request: StreamingClientRequest(producer: send), descriptor: method.descriptor,
            serializer: ProtobufSerializer<Request>(), deserializer: ProtobufDeserializer<Reply>(),
            options: Self.options(timeout: timeout), onResponse: onResponse)
    }

    /// Returns once both connections work again after a restart. It passes the gate.
    func reconnect() async throws {
        var options: CallOptions = Self.options(timeout: .seconds(10))
        options.waitForReady = true
        for connection in [unary, streams] {
            try await connection.unary(
                request: ClientRequest(message: Google_Protobuf_Empty()), descriptor: VersionRPC.version.descriptor,
                serializer: ProtobufSerializer<Google_Protobuf_Empty>(),
                deserializer: ProtobufDeserializer<Google_Protobuf_Empty>(), options: options
            ) { _ = try $0.message }
        }
    }

    private static func options(timeout: Duration?) -> CallOptions {
        var options = CallOptions.defaults
        options.timeout = timeout
        return options
    }

    // MARK: Set-up

    /// A path longer than this cannot be bound or connected to.
    static let socketPathBytesMax = 107

    static func check(socket path: String) throws(RuntimeError) {
        guard path.utf8.count > socketPathBytesMax else { return }
        throw RuntimeError(
            .runtimeUnavailable,
            "socket path `\(path)` is too long: \(path.utf8.count) bytes, the limit is \(socketPathBytesMax)",
            hint: "choose a shorter --data-dir"
        )
    }

    private static func connection(to address: String) throws -> Connection {
        let config = HTTP2ClientTransport.Posix.Config.defaults { config in
            // The default is the escaped socket path, which proxies and later versions may refuse.
            config.http2.authority = "localhost"
            // A restarted containerd is found again within two seconds, not two minutes.
            config.backoff = .init(initial: .milliseconds(50), max: .seconds(2), multiplier: 1.6, jitter: 0.2)
            config.channelDebuggingCallbacks.onCreateTCPConnection = { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(PingShield(), position: .first)
                }
            }
        }
        let transport = try HTTP2ClientTransport.Posix(
            target: .unixDomainSocket(path: address),
            transportSecurity: .plaintext,
            config: config,
            serviceConfig: ServiceConfig(methodConfig: CallPolicy.all)
        )
        return GRPCClient(transport: transport, interceptors: [ContainerdHeaders(), RequestReplay()])
    }
}

/// Adds namespace and lease to every call.
private struct ContainerdHeaders: ClientInterceptor {
    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingClientRequest<Input>,
        context: ClientContext,
        next: (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
        var request = request
        request.metadata.replaceOrAddString(ContainerdClient.containerdNamespace, forKey: "containerd-namespace")
        if let lease = ContainerdClient.lease {
            request.metadata.replaceOrAddString(lease, forKey: "containerd-lease")
        }
        return try await next(request, context)
    }
}

/// Deadlines, sizes and retries by method, handed to the transport so that no caller can forget them.
private enum CallPolicy {
    /// Limit of what is received: the transport reads the request field for it.
    private static let messageBytesMax = 16 << 20

    static let all: [MethodConfig] = [
        policy(["": [""]], timeout: .seconds(10)),
        policy(reads, timeout: .seconds(10), retries: true),
        policy(
            [
                "containerd.services.tasks.v1.Tasks": ["Create", "Start", "Delete"],
                "containerd.services.diff.v1.Diff": ["Apply"],
                "containerd.services.snapshots.v1.Snapshots": ["Prepare", "Remove", "Commit"],
                "containerd.services.images.v1.Images": ["Delete"],
            ], timeout: .seconds(60)),
        policy(["containerd.services.content.v1.Content": ["Read", "Write"]], timeout: .seconds(600)),
        policy(
            [
                "containerd.services.events.v1.Events": ["Subscribe"],
                "containerd.services.tasks.v1.Tasks": ["Wait"],
            ], timeout: nil),
    ]

    /// May be repeated when containerd went away in the middle of them.
    private static let reads = [
        "containerd.services.version.v1.Version": ["Version"],
        "containerd.services.introspection.v1.Introspection": ["Server", "Plugins"],
        "containerd.services.containers.v1.Containers": ["Get", "List"],
        "containerd.services.tasks.v1.Tasks": ["Get", "List", "Metrics", "ListPids"],
        "containerd.services.images.v1.Images": ["Get", "List"],
        "containerd.services.content.v1.Content": ["Info", "Status", "ListStatuses"],
        "containerd.services.snapshots.v1.Snapshots": ["Stat", "Mounts", "Usage"],
        "containerd.services.leases.v1.Leases": ["List"],
    ]

    private static func policy(
        _ methods: [String: [String]], timeout: Duration?, retries: Bool = false
    ) -> MethodConfig {
        MethodConfig(
            names: methods.flatMap { service, names in
                names.map { MethodConfig.Name(service: service, method: $0) }
            },
            timeout: timeout,
            maxRequestMessageBytes: messageBytesMax,
            executionPolicy: retries
                ? .retry(
                    RetryPolicy(
                        maxAttempts: 5,
                        initialBackoff: .milliseconds(200),
                        maxBackoff: .seconds(1),
                        backoffMultiplier: 2,
                        retryableStatusCodes: [.unavailable]
                    )) : nil
        )
    }
}
