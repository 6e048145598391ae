// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CNetlink
internal import Glibc
internal import Model

/// Everything the relay has open. Has one user at a time, and never waits.
struct RelayState: Sendable {
    /// What the thread sleeps on, and what wakes it for its end.
    struct Poll: Equatable, Sendable {
        var raw: Int32
        var bell: Int32

        func close() {
            for descriptor in [raw, bell] where descriptor >= 0 { Glibc.close(descriptor) }
        }
    }

    /// Whom an event is for; its number stands above it in the token.
    private enum Role: UInt64 { case port, client, server, flow }

    private struct Port {
        var goal: RelayedPort
        var socket: Int32
        var number: UInt64
        /// There was no room: who comes waits in the kernel.
        var isPaused = false
        /// Connections and flows so far that were led to a container by the relay.
        var turns = 0
        var traffic: PortTraffic
    }

    private struct Stream {
        var port: HostPort
        var connection: RelayStream
        /// Where it is tried by IPv4 if refused by IPv6.
        var second: RelayedPort?
        var events: (client: Readiness, server: Readiness) = ([], [])
    }

    /// Datagrams of one client to one port, and the answers to them.
    private struct Flow {
        var origin: Origin
        var socket: Int32
        var usedAt: ContinuousClock.Instant
        var isAnswered = false
        /// What a container was sent by IPv6, until it answers: one that refuses it gets it by IPv4. Empty for what is long, which is
        /// lost, as datagrams may be.
        var first: [UInt8]?

        /// As long as the kernel remembers them elsewhere.
        func isOver(at now: ContinuousClock.Instant) -> Bool { now - usedAt > .seconds(isAnswered ? 120 : 30) }
    }

    private struct Origin: Hashable {
        var port: HostPort
        var client: RelaySocket.Client
    }

    /// Of connections, which take two descriptors, and of flows: most are left for the rest of the daemon.
    private static let openMax = min(8192, sysconf(Int32(_SC_OPEN_MAX)) / 8)
    /// Connections or datagrams of one port in one turn.
    private static let batch = 64
    private static let sweepInterval = Duration.seconds(2)
    /// Of a datagram that is kept.
    private static let keptBytesMax = 1500

    private var poll = Poll(raw: -1, bell: -1)
    private var home: RelayHome?
    private var ports: [HostPort: Port] = [:]
    private var keys: [UInt64: HostPort] = [:]
    private var streams: [UInt64: Stream] = [:]
    private var flows: [UInt64: Flow] = [:]
    private var flowNumbers: [Origin: UInt64] = [:]
    /// Streams of which one side is not watched: that it has vanished is only found out by asking.
    private var halfWatched: Set<UInt64> = []
    private var hasPaused = false
    private var lastNumber: UInt64 = 0
    private var nextSweep: ContinuousClock.Instant?

    // MARK: - From the engine

    /// - Returns: what a new thread is to sleep on; nil when there is one.
    mutating func begin() throws(NetworkError) -> Poll? {
        guard poll.raw < 0 else { return nil }
        let new = Poll(raw: hm_watch_open(), bell: hm_bell_open())
        let status = min(new.raw, new.bell, hm_watch_change(new.raw, new.bell, 0, 0, Readiness.read.rawValue))
        guard status >= 0 else {
            new.close()
            throw .system("cannot poll the published IPv6 ports", errno: -status)
        }
        poll = new
        return new
    }

    func has(_ port: HostPort) -> Bool { ports[port] != nil }

    var traffic: [HostPort: PortTraffic] { ports.mapValues(\.traffic) }

    mutating func end() {
        for key in Array(ports.keys) { close(key) }
        for number in Array(streams.keys) { close(stream: number, isBroken: true) }
        if poll.bell >= 0 {
            var one: UInt64 = 1
            write(poll.bell, &one, 8)
        }
        // The thread closes what it sleeps on.
        poll = Poll(raw: -1, bell: -1)
    }

    mutating func serve(_ wanted: [HostPort: RelayedPort], _ home: RelayHome?) -> [HostPort: String] {
        self.home = home
        for (key, port) in ports {
            guard let goal = wanted[key], goal.address == port.goal.address else {
                close(key)
                continue
            }
            if (goal.goal, goal.port) != (port.goal.goal, port.goal.port) { closeFlows(of: key) }
            ports[key]?.goal = goal
        }
        var refused: [HostPort: String] = [:]
        for (key, goal) in wanted where ports[key] == nil {
            switch RelaySocket.listen(key, goal.address) {
            case .nowhere: if goal.address != nil { refused[key] = RelaySocket.noIPv6 }
            case .refused(let why): refused[key] = why
            case .on(let socket):
                lastNumber += 1
                ports[key] = Port(
                    goal: goal, socket: socket, number: lastNumber, traffic: PortTraffic(port: key))
                keys[lastNumber] = key
                if !watch(socket, .port, lastNumber, from: [], to: .read) {
                    refused[key] = "cannot poll its socket"
                    close(key)
                }
            }
        }
        return refused
    }

    // MARK: - From the thread

    /// - Returns: milliseconds to the next turn, -1 for as long as nothing happens; nil when there is none.
    mutating func turn(
        _ poll: Poll, _ tokens: ArraySlice<UInt64>, _ scratch: inout [UInt8], _ opener: RelayOpener,
        now: ContinuousClock.Instant
    ) -> Int32? {
        guard poll == self.poll else { return nil }
        for token in tokens {
            // What was closed a moment ago has no number any more.
            let number = token >> 2
            switch Role(rawValue: token & 3) {
            case .port?:
                guard let key = keys[number] else { continue }
                if key.protocol == .tcp { accept(key, opener) } else { hear(key, &scratch, opener, now) }
            case .client?, .server?: move(number, &scratch)
            case .flow?: answer(number, &scratch, now)
            case nil: break
            }
        }
        if nextSweep.map({ now >= $0 }) ?? false { sweep(now) }
        let needsSweep = !flows.isEmpty || !halfWatched.isEmpty || hasPaused
        if !needsSweep { nextSweep = nil } else if nextSweep == nil { nextSweep = now + Self.sweepInterval }
        return needsSweep ? Int32(Self.sweepInterval / .milliseconds(1)) : -1
    }

    private mutating func sweep(_ now: ContinuousClock.Instant) {
        nextSweep = nil
        for (number, flow) in flows where flow.isOver(at: now) { close(flow: number) }
        for number in halfWatched {
            guard let ends = streams[number]?.connection else { continue }
            // Whether the other one is refused is found out where it is watched.
            let asked = ends.isConnected ? [ends.client, ends.server] : [ends.client]
            if asked.contains(where: { RelaySocket.failure($0) != 0 }) {
                close(stream: number, isBroken: true)
            }
        }
        hasPaused = false
        for (key, port) in ports where port.isPaused {
            let isWatched = watch(port.socket, .port, port.number, from: [], to: .read)
            ports[key]?.isPaused = !isWatched
            if !isWatched { hasPaused = true }
        }
    }

    // MARK: - Connections

    /// - Returns: a socket on its way to a container, and whether it is by IPv6; nil when there is no way.
    private mutating func open(
        _ key: HostPort, for client: IPv6Address, _ opener: RelayOpener
    ) -> (socket: Int32, isDirect: Bool)? {
        guard let port = ports[key] else { return nil }
        if let home, let endpoint = port.goal.endpoint(port.turns, for: client, home) {
            ports[key]?.turns += 1
            if let socket = opener.open(key.protocol, port.goal, to: endpoint, for: client, home) {
                return (socket, home.subnet.contains(endpoint))
            }
        }
        return RelaySocket.connect(key.protocol, port.goal.goal, port.goal.port).map { ($0, false) }
    }

    private mutating func accept(_ key: HostPort, _ opener: RelayOpener) {
        guard let port = ports[key] else { return }
        for _ in 0..<Self.batch {
            guard streams.count < Self.openMax else { return pause(key) }
            let (client, address): (Int32, IPv6Address)
            switch RelaySocket.accept(port.socket) {
            case .nobody: return
            // It would be tried without end.
            case .noRoom: return pause(key)
            case .client(let socket, let from): (client, address) = (socket, from)
            }
            // A program of the node has the very address it calls.
            guard port.goal.admits(address) || RelaySocket.ownAddress(client) == address,
                let (server, isDirect) = open(key, for: address, opener)
            else {
                RelaySocket.reset(client)
                ports[key]?.traffic.refused += 1
                continue
            }
            lastNumber += 1
            streams[lastNumber] = Stream(
                port: key, connection: RelayStream(client: client, server: server), second: isDirect ? port.goal : nil)
            watch(stream: lastNumber)
        }
    }

    private mutating func pause(_ key: HostPort) {
        guard let port = ports[key], !port.isPaused else { return }
        _ = watch(port.socket, .port, port.number, from: .read, to: [])
        ports[key]?.isPaused = true
        hasPaused = true
    }

    private mutating func move(_ number: UInt64, _ scratch: inout [UInt8]) {
        let wasConnected = streams[number]?.connection.isConnected
        let progress = streams[number]?.connection.move(&scratch)
        if wasConnected == false, let stream = streams[number], stream.connection.isConnected {
            ports[stream.port]?.traffic.led += 1
        }
        switch progress {
        case nil: break
        case .open?: watch(stream: number)
        case .over?: close(stream: number, isBroken: false)
        case .broken?: close(stream: number, isBroken: true)
        case .refused?: retry(stream: number)
        }
    }

    /// A program that listens on IPv4 alone refuses by IPv6.
    private mutating func retry(stream number: UInt64) {
        guard let old = streams[number] else { return }
        guard let goal = old.second, let server = RelaySocket.connect(.tcp, goal.goal, goal.port) else {
            ports[old.port]?.traffic.refused += 1
            return close(stream: number, isBroken: true)
        }
        // Nobody watches it any more, either.
        Glibc.close(old.connection.server)
        streams[number] = Stream(
            port: old.port, connection: RelayStream(client: old.connection.client, server: server),
            events: (old.events.client, []))
        watch(stream: number)
    }

    private mutating func watch(stream number: UInt64) {
        guard let stream = streams[number] else { return }
        let (old, new, ends) = (stream.events, stream.connection.events, stream.connection)
        streams[number]?.events = new
        if new.client.isEmpty || new.server.isEmpty { halfWatched.insert(number) } else { halfWatched.remove(number) }
        guard watch(ends.client, .client, number, from: old.client, to: new.client),
            watch(ends.server, .server, number, from: old.server, to: new.server)
        else { return close(stream: number, isBroken: true) }
    }

    private mutating func close(stream number: UInt64, isBroken: Bool) {
        guard let ends = streams.removeValue(forKey: number)?.connection else { return }
        halfWatched.remove(number)
        for socket in [ends.client, ends.server] {
            if isBroken { RelaySocket.reset(socket) } else { Glibc.close(socket) }
        }
    }

    // MARK: - Datagrams

    private mutating func hear(
        _ key: HostPort, _ scratch: inout [UInt8], _ opener: RelayOpener, _ now: ContinuousClock.Instant
    ) {
        guard let port = ports[key] else { return }
        for _ in 0..<Self.batch {
            guard let (count, client) = RelaySocket.receive(port.socket, into: &scratch) else { return }
            // Unlike with a connection, anybody may write the node's own address on a datagram: it counts for nothing here.
            guard port.goal.admits(client.address),
                let number = flow(Origin(port: key, client: client), opener, now), let flow = flows[number]
            else { continue }
            flows[number]?.usedAt = now
            if flow.first == [], count <= Self.keptBytesMax { flows[number]?.first = Array(scratch[..<count]) }
            // An earlier datagram may have been refused, which is said only now.
            if send(flow.socket, scratch, count, Int32(MSG_NOSIGNAL)) < 0, errno == ECONNREFUSED {
                retry(flow: number)
                guard let socket = flows[number]?.socket else { continue }
                _ = send(socket, scratch, count, Int32(MSG_NOSIGNAL))
            }
        }
    }

    /// - Returns: its number; nil when there are too many.
    private mutating func flow(_ origin: Origin, _ opener: RelayOpener, _ now: ContinuousClock.Instant) -> UInt64? {
        if let known = flowNumbers[origin] { return known }
        guard flows.count < Self.openMax,
            let (socket, isDirect) = open(origin.port, for: origin.client.address, opener)
        else { return nil }
        lastNumber += 1
        ports[origin.port]?.traffic.led += 1
        flows[lastNumber] = Flow(origin: origin, socket: socket, usedAt: now, first: isDirect ? [] : nil)
        flowNumbers[origin] = lastNumber
        guard watch(socket, .flow, lastNumber, from: [], to: .read) else {
            close(flow: lastNumber)
            return nil
        }
        return lastNumber
    }

    private mutating func answer(_ number: UInt64, _ scratch: inout [UInt8], _ now: ContinuousClock.Instant) {
        guard let flow = flows[number], let port = ports[flow.origin.port] else { return }
        for _ in 0..<Self.batch {
            let count = recv(flow.socket, &scratch, scratch.count, 0)
            // Nothing more, or a refusal, which is told once.
            guard count >= 0 else {
                if errno == ECONNREFUSED { retry(flow: number) }
                return
            }
            RelaySocket.send(port.socket, &scratch, count: count, to: flow.origin.client)
            flows[number]?.usedAt = now
            flows[number]?.isAnswered = true
            flows[number]?.first = nil
        }
    }

    /// As with connections; and what was refused is sent again.
    private mutating func retry(flow number: UInt64) {
        guard let flow = flows[number], let first = flow.first, let goal = ports[flow.origin.port]?.goal,
            let socket = RelaySocket.connect(.udp, goal.goal, goal.port)
        else { return }
        Glibc.close(flow.socket)
        flows[number]?.socket = socket
        flows[number]?.first = nil
        guard watch(socket, .flow, number, from: [], to: .read) else { return close(flow: number) }
        if !first.isEmpty { _ = send(socket, first, first.count, Int32(MSG_NOSIGNAL)) }
    }

    private mutating func close(flow number: UInt64) {
        guard let flow = flows.removeValue(forKey: number) else { return }
        flowNumbers[flow.origin] = nil
        Glibc.close(flow.socket)
    }

    private mutating func closeFlows(of key: HostPort) {
        for (number, flow) in flows where flow.origin.port == key { close(flow: number) }
    }

    // MARK: - Sockets

    private mutating func close(_ key: HostPort) {
        guard let port = ports.removeValue(forKey: key) else { return }
        keys[port.number] = nil
        closeFlows(of: key)
        Glibc.close(port.socket)
    }

    /// - Parameters:
    ///   - old: what it was watched for.
    ///   - new: what it is to be watched for.
    /// - Returns: false when the kernel refuses.
    private func watch(_ socket: Int32, _ role: Role, _ number: UInt64, from old: Readiness, to new: Readiness) -> Bool
    {
        hm_watch_change(poll.raw, socket, number << 2 | role.rawValue, old.rawValue, new.rawValue) == 0
    }
}
