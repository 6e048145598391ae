// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model

/// A blocking IPv4 socket for DNS and mDNS. Use it on a dedicated thread.
final class LookupSocket {
    struct Address: Hashable, Sendable, CustomStringConvertible {
        static let multicastDNS: Address = Address(host: IPv4Address(value: 0xe000_00fb), port: 5353)

        var host: IPv4Address
        var port: UInt16

        var description: String { "\(host):\(port)" }
    }

    private let descriptor: Int32

    init(isStream: Bool = false) throws {
        let type: UInt32 = (isStream ? SOCK_STREAM.rawValue : SOCK_DGRAM.rawValue) | SOCK_CLOEXEC.rawValue
        descriptor = socket(AF_INET, Int32(type), 0)
        try Self.check(descriptor, "open a socket")
        // Limits `connect` and `send`.
        try set(SOL_SOCKET, SO_SNDTIMEO, timeval(tv_sec: 1, tv_usec: 0))
    }

    deinit { close(descriptor) }

    func connect(to address: Address) throws {
        try Self.check(Self.with(address) { Glibc.connect(descriptor, $0, $1) }, "connect to \(address)")
    }

    /// Receives the mDNS traffic of the interface that has `address`, next to other responders such as Avahi.
    /// The socket is bound to the multicast group, so that no unicast packet from outside the link gets an answer.
    func joinMulticastDNS(on address: IPv4Address) throws {
        let group: Address = .multicastDNS
        try set(SOL_SOCKET, SO_REUSEADDR, Int32(1))
        try set(Int32(IPPROTO_IP), IP_MULTICAST_ALL, Int32(0))
        try Self.check(Self.with(group) { bind(descriptor, $0, $1) }, "listen on UDP port \(group.port)")
        let membership: ip_mreq = ip_mreq(imr_multiaddr: Self.raw(group.host), imr_interface: Self.raw(address))
        try set(Int32(IPPROTO_IP), IP_ADD_MEMBERSHIP, membership)
        try set(Int32(IPPROTO_IP), IP_MULTICAST_TTL, Int32(255))
        try sendMulticast(from: address)
    }

    func sendMulticast(from address: IPv4Address) throws {
        try set(Int32(IPPROTO_IP), IP_MULTICAST_IF, Self.raw(address))
    }

    func send(_ bytes: [UInt8], to address: Address) throws {
        let sent: Int = Self.with(address) { sendto(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL), $0, $1) }
        try Self.check(Int32(sent), "send to \(address)")
    }

    /// Nil if nothing arrives before `end`.
    func receive(until end: ContinuousClock.Instant) throws -> (bytes: [UInt8], sender: Address)? {
        let left: Int32 = Int32((end - ContinuousClock.now) / Duration.milliseconds(1))
        var request: pollfd = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        guard left > 0, poll(&request, 1, left) > 0 else { return nil }
        var bytes: [UInt8] = [UInt8](repeating: 0, count: 9_000)
        var sender: sockaddr_in = sockaddr_in()
        var size: socklen_t = socklen_t(MemoryLayout<sockaddr_in>.size)
        let count: Int = withUnsafeMutablePointer(to: &sender) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                recvfrom(descriptor, &bytes, 9_000, Int32(MSG_DONTWAIT), $0, &size)
            }
        }
        if count < 0, errno == EAGAIN { return nil }
        try Self.check(Int32(count), "receive an answer")
        let host: IPv4Address = IPv4Address(value: UInt32(bigEndian: sender.sin_addr.s_addr))
        return (Array(bytes[..<count]), Address(host: host, port: UInt16(bigEndian: sender.sin_port)))
    }

    private func set<Value: BitwiseCopyable>(_ level: Int32, _ name: Int32, _ value: Value) throws {
        let status: Int32 = withUnsafeBytes(of: value) {
            setsockopt(descriptor, level, name, $0.baseAddress, socklen_t($0.count))
        }
        try Self.check(status, "set socket option \(name)")
    }

    private static func raw(_ address: IPv4Address) -> in_addr { in_addr(s_addr: address.value.bigEndian) }

    private static func with<Result>(_ address: Address, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result)
        -> Result
    {
        var value: sockaddr_in = sockaddr_in()
        value.sin_family = sa_family_t(AF_INET)
        value.sin_port = address.port.bigEndian
        value.sin_addr = raw(address.host)
        return withUnsafePointer(to: value) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                body($0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
    }

    private static func check(_ status: Int32, _ action: @autoclosure () -> String) throws {
        guard status < 0 else { return }
        let reason: String = String(cString: strerror(errno))
        throw Problem(.internal, "cannot \(action()): \(reason)")
    }
}
