// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Idioms
internal import Model

/// Ports at which processes of a network namespace take connections or packets, as the kernel lists them. No program notices
/// that it was asked: a connection made to see whether one is possible is the first guest of many a server.
struct ListeningPorts: Hashable, Sendable {
    /// At an address that others reach.
    private(set) var reachable: Set<Listening.Port> = []
    /// At 127.0.0.0/8 or ::1 alone.
    private(set) var loopback: Set<Listening.Port> = []
    /// Reachable ports by the kind of their sockets. A port can be in both, or in neither where only /proc was read.
    private(set) var ipv4: Set<Listening.Port> = []
    private(set) var ipv6Only: Set<Listening.Port> = []
    /// TCP connections that wait for `accept`, and the ports at which no more fit.
    private(set) var queued: [Listening.Port: Int] = [:]
    private(set) var full: Set<Listening.Port> = []

    var all: Set<Listening.Port> { reachable.union(loopback) }

    /// - Parameters:
    ///   - sockets: of the namespace; nobody else asks them meanwhile.
    ///   - transports: to ask for, no others.
    ///   - pid: of a process in the namespace, for kernels that do not list the sockets of a transport otherwise.
    init(_ sockets: SocketList, _ transports: Set<PortProtocol>, pid: Int32) {
        for transport in transports {
            let isWhole = sockets.each(transport, in: [transport == .tcp ? .listening : .unconnected]) {
                add($0, transport)
            }
            if isWhole { continue }
            for version in ["", "6"] {
                guard let text = HostFacts.text("/proc/\(pid)/net/\(transport.rawValue)\(version)") else { continue }
                add(text, transport)
            }
        }
        loopback.subtract(reachable)
    }

    init(tcp: String = "", udp: String = "") {
        add(tcp, .tcp)
        add(udp, .udp)
        loopback.subtract(reachable)
    }

    /// An `inet_diag_msg`: family, state, two bytes, then the port and, behind the peer's, the address as they are sent.
    private mutating func add(_ message: UnsafeRawBufferPointer, _ transport: PortProtocol) {
        guard message.count >= 72 else { return }
        let port = Listening.Port(UInt16(message[4]) << 8 | UInt16(message[5]), transport)
        let address = Array(message[8..<24])
        let isMapped = address[..<12] == [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]
        let isLoopback =
            Int32(message[0]) == AF_INET
            ? address[0] == 127
            : isMapped ? address[12] == 127 : address[..<15].allSatisfy { $0 == 0 } && address[15] == 1
        if isLoopback { loopback.insert(port) } else { reachable.insert(port) }
        // INET_DIAG_SKV6ONLY. A socket that is bound to one IPv6 address has it set too.
        let isIPv6Only: Bool = SocketList.attribute(11, of: message)?.first == 1
        if !isLoopback, isIPv6Only { ipv6Only.insert(port) } else if !isLoopback { ipv4.insert(port) }
        guard transport == .tcp else { return }
        let waiting: UInt32 = message.loadUnaligned(fromByteOffset: 56, as: UInt32.self)
        queued[port, default: 0] += Int(waiting)
        if waiting > message.loadUnaligned(fromByteOffset: 60, as: UInt32.self) { full.insert(port) }
    }

    /// Lines `sl local_address rem_address st …`, addresses as hexadecimal words of the machine with the port behind a colon.
    private mutating func add(_ text: String, _ transport: PortProtocol) {
        // What listens has state 0A, an unconnected UDP socket 07.
        let wanted = transport == .tcp ? "0A" : "07"
        for line in text.split(separator: "\n").dropFirst() {
            let fields = line.split(separator: " ", maxSplits: 4, omittingEmptySubsequences: true)
            guard fields.count > 3, fields[3] == wanted else { continue }
            let local = fields[1].split(separator: ":")
            guard local.count == 2, let port = UInt16(local[1], radix: 16) else { continue }
            if Self.isLoopback(local[0]) {
                loopback.insert(.init(port, transport))
            } else {
                reachable.insert(.init(port, transport))
            }
        }
    }

    private static func isLoopback(_ address: Substring) -> Bool {
        // Each word of four bytes is written as a number of this machine, which is little-endian.
        let ipv4 =
            address.count == 8 ? address : address.hasPrefix("0000000000000000FFFF0000") ? address.suffix(8) : nil
        if let ipv4 { return ipv4.hasSuffix("7F") }
        return address == "00000000000000000000000001000000"
    }

    /// What is to be said of these ports.
    func result(for ports: [Listening.Port]) -> ProbeResult {
        let missing = ports.filter { !reachable.contains($0) }
        if missing.isEmpty { return ProbeResult(.passed) }
        let said = missing.map { port in
            loopback.contains(port)
                ? "the container listens on port \(port) of 127.0.0.1 only, which is unreachable from outside the "
                    + "container: listen on 0.0.0.0 instead"
                : "nothing is listening on port \(port) yet"
        }.joined(separator: "; ")
        let isPartly = missing.count < ports.count
        let others = elsewhere(than: ports, missing)
        guard !others.isEmpty else { return ProbeResult(isPartly ? .partly : .failed, said) }
        return ProbeResult(
            isPartly ? .partly : .elsewhere, "\(said); the container listens on \(others)",
            hint: "publish the port that the container listens on, or configure the app to listen on the published "
                + "port")
    }

    /// Where it listens instead, which is mostly the port that was meant; empty when nowhere.
    private func elsewhere(than ports: [Listening.Port], _ missing: [Listening.Port]) -> String {
        let transports = Set(missing.filter { !loopback.contains($0) }.map(\.protocol))
        let others = reachable.subtracting(ports).filter {
            // Who asks others by UDP, for a name or the time, has a port of this range for the answer.
            transports.contains($0.protocol) && ($0.protocol == .tcp || $0.number < 32_768)
        }
        return others.sorted { ($0.number, $0.protocol.rawValue) < ($1.number, $1.protocol.rawValue) }
            .prefix(3).map { "\($0)" }.joined(separator: ", ")
    }
}

extension Readiness {
    /// What the service says, else the image's own check, else that something listens at the service's ports, else at one the
    /// image exposes.
    static func of(_ service: ServiceSpec, _ image: ImageConfig) -> Readiness {
        let timing: HealthTiming = service.options?.healthTiming ?? HealthTiming()
        if let check = service.health ?? image.health.map(timing.applied), check.isActive { return .healthy(check) }
        let published = Set(service.ports.map { Listening.Port($0.containerPort, $0.protocol) })
        if !published.isEmpty {
            let ports = published.sorted { ($0.number, $0.protocol.rawValue) < ($1.number, $1.protocol.rawValue) }
            // No user has asked for the ports of an image, so the program need not listen on them.
            return .listening(Listening(ports, patienceMilliseconds: service.publishesExposedPorts ? 60_000 : nil))
        }
        let exposed = image.exposedPorts.compactMap(Listening.Port.init)
        guard !exposed.isEmpty else {
            let routed: [Listening.Port] = service.routedPorts.map { Listening.Port($0) }
            return routed.isEmpty ? .running : .listening(Listening(routed, patienceMilliseconds: 60_000))
        }
        // Another command of the same image, a worker's or a shell, need not listen at all.
        let isOwn = service.command == nil && service.entrypoint == nil
        return .listening(Listening(exposed, patienceMilliseconds: isOwn ? 60_000 : 3_000))
    }
}

extension Listening.Port {
    /// `80/tcp`, `80`; nil for what is not a port or another protocol.
    init?(_ text: String) {
        let parts = text.parts(between: "/")
        guard parts.count <= 2, let number = parts.first.flatMap({ UInt16($0) }), number > 0,
            let transport = parts.count == 2 ? PortProtocol(rawValue: parts[1].lowercased()) : .tcp
        else { return nil }
        self.init(number, transport)
    }
}
