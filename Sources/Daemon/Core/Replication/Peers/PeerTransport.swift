// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
package import FoundationEssentials
package import Logging
package import NIOCore
package import NIOPosix
internal import NIOSSL
package import Raft
internal import ServiceLifecycle
internal import Synchronization

/// What a member makes of what the others send. None of the closures may block: they run on event loops, the two `async`
/// ones in tasks of their own.
package struct PeerEvents: Sendable {
    /// Messages of one member, as they arrived together. Sender and receiver are checked.
    package var messages: @Sendable ([Message]) -> Void
    /// A connection to or from this member that was open broke, and there is no other.
    var disconnected: @Sendable (MemberID) -> Void
    /// A member does not take this one: `removed` and `incarnation` are for good.
    package var refused: @Sendable (MemberID, PeerRefusal.Code) -> Void
    /// A request another member forwards; the task is cancelled when nobody waits for the answer any more.
    package var request: @Sendable (MemberID, [UInt8]) async -> [UInt8]
    /// A snapshot is offered; throwing declines it.
    package var snapshot: @Sendable (MemberID, SnapshotOffer) async throws -> any SnapshotReception

    package init(
        messages: @escaping @Sendable ([Message]) -> Void = { _ in },
        disconnected: @escaping @Sendable (MemberID) -> Void = { _ in },
        refused: @escaping @Sendable (MemberID, PeerRefusal.Code) -> Void = { _, _ in },
        request: @escaping @Sendable (MemberID, [UInt8]) async -> [UInt8] = { _, _ in [] },
        snapshot: @escaping @Sendable (MemberID, SnapshotOffer) async throws -> any SnapshotReception = { _, _ in
            throw PeerError(.busy, "this member does not accept snapshots")
        }
    ) {
        self.messages = messages
        self.disconnected = disconnected
        self.refused = refused
        self.request = request
        self.snapshot = snapshot
    }
}

/// How nodes talk: each dials the members of the log over TLS, and whoever it has something to ask, one connection for each
/// kind of stream.
package final class PeerTransport: Service {
    private struct Link {
        /// Nil for a node that is not a member of the log.
        var raft: RaftLink?
        var forward: ForwardLink
        var blobs: ForwardLink

        /// Ends all of them.
        func stop() -> [EventLoopFuture<Void>] {
            [raft?.stop(), forward.stop(), blobs.stop()].compactMap { $0 }
        }
    }

    private struct Accepted {
        var connection: PeerConnection
        var channel: any Channel
        var intake: SnapshotIntake?
    }

    private struct State {
        var listeners: [any Channel] = []
        var links: [MemberID: Link] = [:]
        /// Peers that are members of the log; nil: all are.
        var members: Set<MemberID>?
        var addresses = DialAddresses<ObjectIdentifier>()
        var accepted: [ObjectIdentifier: Accepted] = [:]
        /// The newest open connection of each member for raft messages, and when it was last heard from.
        var heard: [MemberID: ObjectIdentifier] = [:]
        var lastHeard: [MemberID: NIODeadline] = [:]
        var greeting = 0
        var outgoing = 0
        var incoming = 0
        var isRunning = false
    }

    /// What `cluster status` shows of one other member.
    package struct PeerStatus: Hashable, Sendable {
        package var id: MemberID
        package var name: String
        package var address: String
        /// This member's raft connection to it is open.
        package var isConnected: Bool
        /// Its raft connection to this member is open.
        var isHeard: Bool
        /// Since the last message of it, in milliseconds; nil when there was none in this run.
        var lastHeardMilliseconds: Int?
        var roundTripMicroseconds: Int?
        var messagesSent: UInt64
        /// Messages lost because the peer could not take them.
        var messagesDropped: UInt64
        var waitingBytes: Int
        /// Why there is no connection to it, when one of the two does not want it; nil when there is one, and while the peer
        /// only does not answer.
        package var refusal: String?
    }

    private let environment: PeerEnvironment
    private let listen: PeerAddress
    private let otherHosts: [String]
    private let group: any EventLoopGroup
    private let events: PeerEvents
    private let state = Mutex(State())

    /// - Parameters:
    ///   - directory: the members known at the start; `replacePeers` follows the membership.
    ///   - otherHosts: further addresses of this machine at which to listen on the same port.
    ///   - group: stays the caller's to shut down, after `stop`.
    package init(
        listen: PeerAddress, otherHosts: [String] = [], directory: PeerDirectory, certificates: PeerCertificates,
        incarnations: KnownIncarnations,
        limits: PeerLimits = PeerLimits(), group: any EventLoopGroup, threads: NIOThreadPool = .singleton,
        events: PeerEvents, log: Logger
    ) {
        self.listen = listen
        self.otherHosts = otherHosts
        self.group = group
        self.events = events
        environment = PeerEnvironment(
            directory: directory, certificates: certificates, incarnations: incarnations, limits: limits,
            threads: threads, log: log)
        state.withLock { $0.addresses.recorded = Array(directory.peers.values) }
    }

    // MARK: - Life

    /// As a service: listens and dials until graceful shutdown.
    package func run() async throws {
        try await start()
        // Cancellation is a way to end, too.
        try? await gracefulShutdown()
        await stop()
    }

    /// - Throws: `DaemonError` when the address cannot be listened on.
    package func start() async throws(DaemonError) {
        warnOfCertificates()
        state.withLock { $0.isRunning = true }
        for host in [listen.host] + otherHosts {
            do {
                let listener: any Channel = try await bind(host)
                state.withLock { $0.listeners.append(listener) }
            } catch {
                await stop()
                throw DaemonError(
                    "cannot listen for peer connections on \(PeerAddress(host: host, port: listen.port)): \(error)",
                    hint: "check that no other program is using the port")
            }
        }
        environment.log.info("listening for peer connections", metadata: ["address": "\(listen)"])
        connectLinks()
    }

    /// Closes every connection. Afterwards nothing is delivered any more.
    package func stop() async {
        let (listeners, links, accepted) = state.withLock { state in
            state.isRunning = false
            defer {
                state.listeners = []
                state.links = [:]
            }
            return (state.listeners, state.links, state.accepted)
        }
        var closing = links.sorted(on: \.key).flatMap { $0.value.stop() }
        for listener in listeners {
            listener.close(promise: nil)
            closing.append(listener.closeFuture)
        }
        for (_, accepted) in accepted {
            let (connection, intake) = (accepted.connection, accepted.intake)
            connection.loop.execute {
                intake?.task?.cancel()
                connection.refuse(PeerRefusal(.stopping, "the node is shutting down"))
            }
            closing.append(accepted.channel.closeFuture)
        }
        let all = EventLoopFuture.andAllComplete(closing, on: group.any())
        // A peer that does not close its side is not waited for.
        let deadline = group.any().scheduleTask(in: .seconds(2)) {
            for (_, accepted) in accepted { accepted.channel.close(promise: nil) }
        }
        // `andAllComplete` never fails.
        try? await all.get()
        deadline.cancel()
    }

    /// The port listened on; nil while stopped.
    package var port: Int? { state.withLock { $0.listeners.first?.localAddress?.port } }

    package var certificates: PeerCertificates { environment.certificates }

    /// End of the certificate in use.
    package var certificateExpiry: Date { environment.certificates.current.expiry }

    /// Reads the certificate files again, for connections to come. On error the old ones stay in use.
    package func reloadCertificates() async throws(DaemonError) {
        try await environment.certificates.reload()
        warnOfCertificates()
    }

    private func warnOfCertificates() {
        for warning in environment.certificates.current.warnings {
            environment.log.warning("problem with the certificate files", metadata: ["detail": "\(warning)"])
        }
    }

    // MARK: - Members

    /// The others as they are now. Connections with those gone are ended, new ones are dialled.
    /// - Parameters:
    ///   - removed: ids that never come back; they are told so when they knock.
    ///   - members: those that get a Raft connection; nil: all. Others are dialled only to be asked something.
    package func replacePeers(_ peers: [Peer], removed: Set<MemberID>, members: Set<MemberID>? = nil) {
        state.withLock { state in
            state.members = members
            state.addresses.recorded = peers
            environment.replace(state.addresses.peers, removed: removed)
        }
        followDirectory()
    }

    /// Dials these members at the given addresses, unless they announce others. Replaces the source's last ones.
    package func suggest(_ addresses: [MemberID: PeerAddress], from source: AddressSource) {
        changeAddresses { $0.suggested[source] = addresses }
    }

    /// The addresses of the peers that are connected to this node, as they announced them.
    package var announcedAddresses: [MemberID: PeerAddress] { state.withLock { $0.addresses.announced } }

    private func changeAddresses(_ change: (inout DialAddresses<ObjectIdentifier>) -> Void) {
        let hasChanged: Bool = state.withLock { state in
            let before: [Peer] = state.addresses.peers
            change(&state.addresses)
            let after: [Peer] = state.addresses.peers
            guard after != before else { return false }
            environment.replace(after, removed: environment.directory.removed)
            return true
        }
        if hasChanged { followDirectory() }
    }

    private func followDirectory() {
        let (directory, gone, outside, strangers) = state.withLock { state in
            let (directory, members) = (environment.directory, state.members)
            let gone = state.links.filter { directory.peers[$0.key] != $0.value.forward.peer }
            for id in gone.keys { state.links[id] = nil }
            var outside: [RaftLink] = []
            for (id, link) in state.links where members?.contains(id) == false {
                state.links[id]?.raft = nil
                if let raft = link.raft { outside.append(raft) }
            }
            let strangers = state.accepted.values.map(\.connection)
            return (directory, gone, outside, strangers)
        }
        for (_, link) in gone { _ = link.stop() }
        for link in outside { _ = link.stop() }
        for connection in strangers {
            connection.loop.execute {
                guard let peer = connection.peer, directory.peers[peer.id] == nil else { return }
                let code: PeerRefusal.Code = directory.removed.contains(peer.id) ? .removed : .notMember
                connection.refuse(
                    PeerRefusal(
                        code,
                        code == .removed
                            ? "node `\(peer.name)` was removed from the cluster"
                            : "node `\(peer.name)` is no longer a member of the cluster"))
            }
        }
        connectLinks()
    }

    /// The others, as they are known now, by ascending id.
    var peers: [Peer] { environment.directory.peers.values.sorted(on: \.id) }

    var peerIDs: [MemberID] { environment.directory.peers.keys.sorted() }

    func peer(_ id: MemberID) -> Peer? { environment.directory.peers[id] }

    private func connectLinks() {
        let fresh = state.withLock { state -> [RaftLink] in
            guard state.isRunning else { return [] }
            let directory = environment.directory
            var fresh: [RaftLink] = []
            for peer in directory.peers.values.sorted(on: \.id) {
                var link = state.links[peer.id] ?? makeLink(peer)
                if link.raft == nil, state.members?.contains(peer.id) != false {
                    let raft = RaftLink(
                        peer, loop: group.next(), environment: environment,
                        lost: { [weak self] in self?.lost($0) }, refused: events.refused)
                    link.raft = raft
                    fresh.append(raft)
                }
                state.links[peer.id] = link
            }
            return fresh
        }
        for link in fresh { link.start() }
    }

    /// What is asked, in short or at length, shares a loop and leaves the next one to raft.
    private func makeLink(_ peer: Peer) -> Link {
        let loop = group.next()
        return Link(
            forward: ForwardLink(peer, loop: loop, environment: environment) { [events] in
                events.refused(peer.id, .removed)
            },
            blobs: ForwardLink(peer, .blobs, loop: loop, environment: environment))
    }

    /// The raft connection to a member broke.
    private func lost(_ member: MemberID) {
        if state.withLock({ $0.isRunning }) { events.disconnected(member) }
    }

    package func status() -> [PeerStatus] {
        let now = NIODeadline.now()
        let directory = environment.directory
        let (links, heard, last) = state.withLock { ($0.links, $0.heard, $0.lastHeard) }
        return directory.peers.values.sorted(on: \.id).map { peer in
            let link = links[peer.id]?.raft?.status
            return PeerStatus(
                id: peer.id, name: peer.name, address: "\(peer.address)", isConnected: link?.isConnected ?? false,
                isHeard: heard[peer.id] != nil,
                lastHeardMilliseconds: last[peer.id].map { Int((now - $0).nanoseconds / 1_000_000) },
                roundTripMicroseconds: link?.roundTripNanoseconds.map { Int($0 / 1_000) },
                messagesSent: link?.sent ?? 0, messagesDropped: link?.dropped ?? 0,
                waitingBytes: link?.waitingBytes ?? 0, refusal: link?.refusal)
        }
    }

    // MARK: - Sending

    /// Sends what can be sent; the rest is lost, as a network may lose it. Any thread; never blocks.
    package func send(_ messages: [Message]) {
        guard let first = messages.first else { return }
        if messages.allSatisfy({ $0.to == first.to }) {
            state.withLock { $0.links[first.to]?.raft }?.send(messages)
            return
        }
        let links = state.withLock { $0.links }
        for (member, messages) in Dictionary(grouping: messages, by: \.to) { links[member]?.raft?.send(messages) }
    }

    /// Has another member work on a request.
    /// - Parameters:
    ///   - payload: at most 8 MiB.
    ///   - deadline: for all of it.
    /// - Throws: `PeerError`; its `isWithoutEffect` says whether it may be tried elsewhere.
    package func forward(_ payload: [UInt8], to member: MemberID, deadline: Duration) async throws(PeerError) -> [UInt8]
    {
        guard let link = state.withLock({ $0.links[member]?.forward }) else {
            throw PeerError(.unknownPeer, "unknown member id \(member)")
        }
        return try await link.send(payload, deadline: deadline)
    }

    /// The same over a connection of its own: an answer there may be long.
    package func fetch(_ payload: [UInt8], from member: MemberID, deadline: Duration) async throws(PeerError) -> [UInt8]
    {
        guard let link = state.withLock({ $0.links[member]?.blobs }) else {
            throw PeerError(.unknownPeer, "unknown member id \(member)")
        }
        return try await link.send(payload, deadline: deadline)
    }

    /// Streams a snapshot to another member.
    /// - Returns: how the receiver took it.
    /// - Throws: `PeerError`, `.busy` when enough snapshots are under way; errors of the source; `CancellationError`.
    package func sendSnapshot(_ source: SnapshotSource, to member: MemberID) async throws -> SnapshotVerdict {
        guard let peer = environment.directory.peers[member] else {
            throw PeerError(.unknownPeer, "unknown member id \(member)")
        }
        guard source.offer.manifest.count <= SnapshotOffer.manifestBytesMax else {
            throw PeerError(.tooLarge, "the snapshot manifest is too large: \(source.offer.manifest.count) bytes")
        }
        let isTaken = state.withLock { state in
            guard state.isRunning, state.outgoing < environment.limits.snapshotsOutgoingMax else { return false }
            state.outgoing += 1
            return true
        }
        guard isTaken else { throw PeerError(.busy, "too many snapshots are already being sent") }
        defer { state.withLock { $0.outgoing -= 1 } }
        return try await SnapshotSender(peer, loop: group.next(), environment: environment).send(source)
    }

    // MARK: - Accepting

    private func bind(_ host: String) async throws -> any Channel {
        // IP_FREEBIND: a node starts, and with it its apps, while the machine lacks the address.
        let freeBind = ChannelOptions.Types.SocketOption(level: .ip, name: .init(rawValue: 15))
        return try await ServerBootstrap(group: group)
            .serverChannelOption(freeBind, value: 1)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.backlog, value: 256)
            .childChannelInitializer { [weak self] channel in
                channel.eventLoop.makeCompletedFuture {
                    guard let self else { throw PeerError(.stopped, "the node is shutting down") }
                    try self.accept(channel)
                }
            }
            .bind(host: host, port: listen.port).get()
    }

    private func accept(_ channel: any Channel) throws {
        let id = ObjectIdentifier(channel)
        let remote = channel.remoteAddress?.ipAddress ?? "unknown address"
        let greeted = Greeted()
        let connection = PeerConnection(
            .acceptor { [weak self] connection, peer, hello in
                guard let self else { return .failure(PeerRefusal(.stopping, "the node is shutting down")) }
                greeted.isDone = true
                self.state.withLock { $0.greeting -= 1 }
                if let address = hello.address {
                    self.changeAddresses { $0.opened(id, by: peer.id, announcing: address) }
                }
                return self.stream(of: connection, id, peer, hello.stream)
            }, loop: channel.eventLoop, environment: environment,
            ended: { [weak self] error, wasOpen in
                self?.ended(id, remote, error, wasOpen: wasOpen, wasGreeting: !greeted.isDone)
            })
        let isAdmitted = state.withLock { state in
            guard state.isRunning, state.accepted.count < environment.limits.acceptedMax,
                state.greeting < environment.limits.greetingMax
            else { return false }
            state.greeting += 1
            state.accepted[id] = Accepted(connection: connection, channel: channel)
            return true
        }
        guard isAdmitted else {
            environment.rateLimitedLog.log(
                .warning, "rejected a peer connection: too many connections", key: "accept",
                metadata: ["from": "\(remote)"])
            throw PeerError(.busy, "too many connections")
        }
        do {
            try PeerSocket.configure(channel)
            try channel.pipeline.syncOperations.addHandlers(
                NIOSSLServerHandler(context: environment.certificates.current.server), connection)
        } catch {
            // Gone before it was here: without its handler nobody else takes it off the list.
            state.withLock { state in
                state.greeting -= 1
                state.accepted[id] = nil
            }
            throw error
        }
    }

    /// Gives a member's new connection its work. On the connection's loop.
    private func stream(
        of connection: PeerConnection, _ id: ObjectIdentifier, _ peer: Peer, _ kind: StreamKind
    ) -> Result<any PeerStream, PeerRefusal> {
        guard state.withLock({ $0.isRunning }) else {
            return .failure(PeerRefusal(.stopping, "the node is shutting down"))
        }
        switch kind {
        case .raft:
            let stream = RaftReceiver(
                peer, own: environment.directory.own.id,
                deliver: { [weak self] messages in self?.deliver(messages, of: peer.id) },
                ended: { [weak self] _ in self?.unheard(peer.id, id) })
            replaceHeard(peer, by: id)
            return .success(stream)
        case .forward, .blobs:
            return .success(
                ForwardReceiver(
                    peer, limits: environment.limits,
                    serve: { [weak self, events] member, request in
                        self?.state.withLock { $0.links[member]?.raft }?.isAsked()
                        return await events.request(member, request)
                    }, ended: { _ in }))
        case .snapshot:
            let isTaken = state.withLock { state in
                guard state.incoming < environment.limits.snapshotsIncomingMax else { return false }
                state.incoming += 1
                return true
            }
            guard isTaken else {
                return .failure(PeerRefusal(.busy, "this member is already receiving too many snapshots"))
            }
            let intake = SnapshotIntake(
                peer, limits: environment.limits, begin: events.snapshot,
                finished: { [weak self] in self?.state.withLock { $0.incoming -= 1 } }, ended: { _ in })
            state.withLock { $0.accepted[id]?.intake = intake }
            return .success(intake)
        }
    }

    private func deliver(_ messages: [Message], of member: MemberID) {
        let isRunning = state.withLock { state in
            if state.isRunning { state.lastHeard[member] = .now() }
            return state.isRunning
        }
        if isRunning { events.messages(messages) }
    }

    /// A member that connects again has lost its old connection, whether this side noticed or not.
    private func replaceHeard(_ peer: Peer, by id: ObjectIdentifier) {
        let (old, link) = state.withLock { state in
            let old = state.heard.updateValue(id, forKey: peer.id).flatMap { state.accepted[$0]?.connection }
            return (old, state.links[peer.id]?.raft)
        }
        if let old { old.loop.execute { old.close() } }
        // It is there: what this side has to say need not wait for the next attempt.
        link?.hurry()
        environment.log.info("member connected", metadata: ["peer": "\(peer.name)", "member": "\(peer.id)"])
    }

    private func unheard(_ member: MemberID, _ id: ObjectIdentifier) {
        let wasLast = state.withLock { state in
            guard state.heard[member] == id else { return false }
            state.heard[member] = nil
            return state.isRunning
        }
        if wasLast { events.disconnected(member) }
    }

    private func ended(
        _ id: ObjectIdentifier, _ remote: String, _ error: PeerError?, wasOpen: Bool, wasGreeting: Bool
    ) {
        let connection = state.withLock { state in
            state.greeting -= wasGreeting ? 1 : 0
            return state.accepted.removeValue(forKey: id)?.connection
        }
        if let peer = connection?.peer { changeAddresses { $0.closed(id, by: peer.id) } }
        guard let error, error.refusal != .stopping else { return }
        var facts: Logger.Metadata = ["from": "\(remote)", "error": "\(error)"]
        if let peer = connection?.peer { facts["peer"] = "\(peer.name)" }
        let level: Logger.Level =
            switch error.code {
            case .connectionLost where wasOpen: .info
            case .notConnected: .debug
            default: .warning
            }
        // Who knocks chooses the words and how often: a kind of trouble is said once a minute for each address, and once for
        // all of them when it is bytes that make no sense.
        let source = error.code == .refused || error.code == .insecure ? " \(remote)" : ""
        let reason = error.refusal.map { " \($0)" } ?? ""
        environment.rateLimitedLog.log(
            level, wasOpen ? "member connection closed" : "peer connection rejected",
            key: "ended \(wasOpen) \(error.code)\(reason)\(source) \(connection?.peer?.name ?? "")", metadata: facts)
    }
}

/// Touched on one connection's loop only.
private final class Greeted {
    var isDone = false
}
