// SPDX-License-Identifier: Apache-2.0
public import Model
public import NIOCore
internal import NIOPosix
internal import Synchronization

/// The node's name server: answers `hive.internal` and the bare names of containers from the table published last,
/// forwards every other name to the host's nameservers, or to those of the container that asks. UDP and TCP.
///
/// Until the first `publish` names of the zone and single labels get SERVFAIL, which clients try again.
public final class DNSServer: NameService, Sendable {
    /// Beyond this many TCP connections, the namespace or address with the most loses its oldest.
    static let connectionsMax = 256
    /// Of UDP. Each has a thread, which answers some 50,000 questions in a second.
    private static let socketsMax = 4

    private let responder: Responder
    private let upstream: Upstream
    private let group: any EventLoopGroup
    private let state = Mutex(State())

    private struct State {
        var listener: (any Channel)?
        var datagrams: [DatagramServer] = []
        var connections: [ObjectIdentifier: any Channel] = [:]
        var pool = EvictingPool<ObjectIdentifier>(capacity: DNSServer.connectionsMax)
        var isRunning = false
    }

    /// - Parameters:
    ///   - upstreamConfiguration: a resolv.conf; read again when it changes, looked at once a second at most.
    ///   - eventLoopGroup: stays the caller's to shut down, after `stop`.
    public init(upstreamConfiguration: String = "/etc/resolv.conf", eventLoopGroup: any EventLoopGroup) {
        responder = Responder()
        upstream = Upstream(path: upstreamConfiguration)
        group = eventLoopGroup
    }

    init(upstream: Upstream, eventLoopGroup: any EventLoopGroup) {
        responder = Responder()
        self.upstream = upstream
        group = eventLoopGroup
    }

    /// An authoritative server for the internet. It answers from the zone alone and forwards nothing.
    package init(zone: PublicZone, eventLoopGroup: any EventLoopGroup) {
        responder = Responder(publicZone: ZoneResponder(zone))
        upstream = Upstream(path: "/dev/null")
        group = eventLoopGroup
    }

    package func publish(zone: PublicZone) { responder.publicZone?.publish(zone) }

    public func publish(_ table: NameTable) async {
        upstream.publish(table.clients)
        responder.publish(table)
    }

    public func searchDomains() async -> [String] { await upstream.searchDomains() }

    public func lookups() -> NameLookups {
        var lookups = upstream.lookups
        lookups.questions = responder.questions
        return lookups
    }

    package var failedLookups: [FailedLookup] { upstream.failedLookups }

    /// The port listened on, nil while stopped.
    public var port: Int? { state.withLock { $0.listener?.localAddress?.port } }

    /// - Parameters:
    ///   - address: one address, not a wildcard: a wildcard socket may answer from another address than it was asked. It
    ///     need not be on this machine yet.
    ///   - port: 0 lets the kernel choose, the same for UDP and TCP.
    /// - Throws: `DNSServerError` naming address and port; nothing is left open then.
    public func start(address: String, port: Int) async throws {
        try await start(on: try open(address: address, port: port))
    }

    /// Sockets for `start`.
    public func open(address: String, port: Int) throws(DNSServerError) -> NameSockets {
        try NameSockets(address: address, port: port, count: min(Array(group.makeIterator()).count, Self.socketsMax))
    }

    /// The same, on another port when that one is taken.
    public func open(address: String, preferring port: UInt16) throws(DNSServerError) -> NameSockets {
        do { return try open(address: address, port: Int(port)) } catch let refusal {
            // What else may be wrong is so on every port.
            do { return try open(address: address, port: 0) } catch { throw refusal }
        }
    }

    /// Answers on sockets that are open; they are closed in the end.
    public func start(on sockets: NameSockets) async throws {
        let wasRunning = state.withLock { state in
            defer { state.isRunning = true }
            return state.isRunning
        }
        guard !wasRunning else {
            defer { sockets.close() }
            throw DNSServerError(
                address: sockets.address ?? "no address", port: sockets.port ?? 0,
                detail: "the DNS server is already running")
        }
        var left = sockets.descriptors[...]
        do {
            try await upstream.open(own: sockets.address ?? AddressRanges.nameServer.description)
            let loops = Array(group.makeIterator())
            if let stream = left.popFirst() {
                let listener = try await listen(stream)
                state.withLock { $0.listener = listener }
            }
            while let socket = left.popFirst() {
                let server = try DatagramServer(
                    socket: socket, responder: responder, upstream: upstream, loop: loops[left.count % loops.count])
                state.withLock { $0.datagrams.append(server) }
            }
        } catch {
            NameSockets(descriptors: Array(left)).close()
            await stop()
            throw error
        }
    }

    /// For sockets that another process goes on with: it takes nothing more, answers what it has passed on, and stops.
    public func finish() async {
        let open = state.withLock { $0 }
        try? await open.listener?.setOption(.autoRead, value: false).get()
        for server in open.datagrams { await server.stopReading() }
        let end = ContinuousClock.now + .seconds(4)
        while upstream.outstanding > 0 || open.datagrams.contains(where: \.isWaiting), ContinuousClock.now < end {
            try? await Task.sleep(for: .milliseconds(20))
        }
        await stop()
    }

    /// Closes every socket. Questions on their way to an upstream end by themselves within their deadline.
    public func stop() async {
        let open = state.withLock { state in
            defer { state = State() }
            return state
        }
        for server in open.datagrams { await server.close() }
        // A channel the other side has closed already has nothing left to close.
        for channel in open.connections.values { try? await channel.close() }
        // TCP's port last: it keeps another server from sharing UDP's, where questions would get lost between both.
        try? await open.listener?.close()
    }

    private func listen(_ socket: Int32) async throws -> any Channel {
        try await ServerBootstrap(group: group)
            .childChannelInitializer { channel in
                guard self.admit(channel) else { return channel.close() }
                return channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(
                        IdleStateHandler(allTimeout: .seconds(10)),
                        StreamHandler(responder: self.responder, upstream: self.upstream))
                }
            }
            .withBoundSocket(socket).get()
    }

    private func admit(_ channel: any Channel) -> Bool {
        let id = ObjectIdentifier(channel)
        let owner = upstream.group(of: channel.remoteAddress?.ipv4Value)
        let (isAdmitted, evicted): (Bool, (any Channel)?) = state.withLock { state in
            guard state.isRunning else { return (false, nil) }
            state.connections[id] = channel
            return (true, state.pool.add(id, of: owner).flatMap { state.connections.removeValue(forKey: $0) })
        }
        evicted?.close(promise: nil)
        if isAdmitted {
            channel.closeFuture.whenComplete { _ in
                self.state.withLock { state in
                    state.connections[id] = nil
                    state.pool.remove(id)
                }
            }
        }
        return isAdmitted
    }
}

/// The server could not listen.
public struct DNSServerError: ReasonError {
    public var address: String
    public var port: Int
    /// As the system said it.
    public var detail: String

    public var reason: Reason {
        Reason(
            .networkFailed, "cannot serve DNS on \(address) port \(port): \(detail)",
            hint: "check that this node has the address and that no other DNS server uses the port")
    }
}
