// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CNetlink
internal import Glibc
internal import Model

/// System calls of the relay. Sockets never block; they belong to the namespace of the thread that makes them.
enum RelaySocket {
    /// Who asked for something, and at which address of the node: the answer must come from there.
    struct Client: Hashable, Sendable {
        var address: IPv6Address
        var port: UInt16
        /// Of a link-local address.
        var link: UInt32
        var own: IPv6Address
    }

    // MARK: - Published ports

    enum Listening {
        case on(Int32)
        /// The machine has no IPv6, or has it turned off.
        case nowhere
        /// In words, why not.
        case refused(String)
    }

    /// Why a port is refused.
    static let isTaken = "the port is in use by another program"
    static let noIPv6 = "IPv6 is not available on this machine"

    static func listen(_ key: HostPort, _ own: IPv6Address?) -> Listening {
        let kind = key.protocol == .tcp ? SOCK_STREAM : SOCK_DGRAM
        let raw = socket(AF_INET6, Int32(kind.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        guard raw >= 0 else { return refusal(errno) }
        setOption(raw, Int32(IPPROTO_IPV6), IPV6_V6ONLY, 1)
        // An address the node does not have yet is kept for the port as well.
        setOption(raw, Int32(IPPROTO_IPV6), IPV6_FREEBIND, 1)
        if key.protocol == .tcp {
            // Else connections that ended a moment ago would be in the way of the next daemon. For UDP it means sharing.
            setOption(raw, SOL_SOCKET, SO_REUSEADDR, 1)
        } else {
            setOption(raw, Int32(IPPROTO_IPV6), IPV6_RECVPKTINFO, 1)
        }
        let isBound =
            withSocketAddress(socketAddress(own ?? IPv6Address(low: 0), key.number)) { bind(raw, $0, $1) } == 0
        if isBound, key.protocol == .udp || Glibc.listen(raw, SOMAXCONN) == 0 { return .on(raw) }
        let failure = errno
        close(raw)
        return refusal(failure)
    }

    private static func refusal(_ failure: Int32) -> Listening {
        switch failure {
        case EAFNOSUPPORT, EADDRNOTAVAIL: .nowhere
        case EADDRINUSE: .refused(isTaken)
        default: .refused(strerror(failure).map { String(cString: $0) } ?? "error \(failure)")
        }
    }

    enum Arrival {
        case client(Int32, IPv6Address)
        case nobody
        /// Nothing is left to take anybody with.
        case noRoom
    }

    static func accept(_ listener: Int32) -> Arrival {
        var peer = sockaddr_in6()
        var length = socklen_t(MemoryLayout<sockaddr_in6>.size)
        let raw = withUnsafeMutablePointer(to: &peer) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                hm_accept(listener, $0, &length)
            }
        }
        guard raw >= 0 else { return [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(-raw) ? .noRoom : .nobody }
        tune(raw)
        return .client(raw, address(peer))
    }

    /// Of the node, where a connection came in.
    static func ownAddress(_ raw: Int32) -> IPv6Address? {
        ownName(raw).map { address($0.sin6_addr) }
    }

    private static func ownName(_ raw: Int32) -> sockaddr_in6? {
        var own = sockaddr_in6()
        var length = socklen_t(MemoryLayout<sockaddr_in6>.size)
        let status = withUnsafeMutablePointer(to: &own) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(raw, $0, &length) }
        }
        return status == 0 ? own : nil
    }

    /// Ends a connection so that the other side sees a failure, not an end.
    static func reset(_ raw: Int32) {
        var now = linger(l_onoff: 1, l_linger: 0)
        setsockopt(raw, SOL_SOCKET, SO_LINGER, &now, socklen_t(MemoryLayout<linger>.size))
        close(raw)
    }

    // MARK: - Containers

    /// - Returns: nil when there is no way, or nothing left to open it with.
    static func connect(_ transport: PortProtocol, _ goal: IPv4Address, _ port: UInt16) -> Int32? {
        // Some 15 seconds for an answer.
        guard let raw = open(transport, AF_INET, synsMax: 3) else { return nil }
        if connect(raw, goal, port, nil) { return raw }
        close(raw)
        return nil
    }

    /// - Parameter twins: for a socket of IPv6; nil for one of IPv4.
    /// - Returns: whether it is on its way.
    static func connect(_ raw: Int32, _ goal: IPv4Address, _ port: UInt16, _ twins: IPv6Twins?) -> Bool {
        with(goal, port, twins) { Glibc.connect(raw, $0, $1) } == 0 || errno == EINPROGRESS
    }

    /// One that has an address of the node and leads nowhere yet, with its port.
    static func bound(
        _ transport: PortProtocol, _ own: IPv4Address, _ twins: IPv6Twins?
    ) -> (raw: Int32, port: UInt16)? {
        // Who does not answer within some three seconds by IPv6 is asked by IPv4.
        guard let raw = open(transport, twins == nil ? AF_INET : AF_INET6, synsMax: twins == nil ? 3 : 1) else {
            return nil
        }
        // The port is at the same place in the addresses of both families.
        let isBound = with(own, 0, twins) { bind(raw, $0, $1) } == 0
        if isBound, let name = ownName(raw) { return (raw, UInt16(bigEndian: name.sin6_port)) }
        close(raw)
        return nil
    }

    private static func open(_ transport: PortProtocol, _ family: Int32, synsMax: Int32) -> Int32? {
        let kind = transport == .tcp ? SOCK_STREAM : SOCK_DGRAM
        let raw = socket(family, Int32(kind.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        guard raw >= 0 else { return nil }
        if transport == .tcp {
            tune(raw)
            setOption(raw, Int32(IPPROTO_TCP), TCP_SYNCNT, synsMax)
        }
        return raw
    }

    private static func with(
        _ address: IPv4Address, _ port: UInt16, _ twins: IPv6Twins?,
        _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32
    ) -> Int32 {
        guard let twins else { return withSocketAddress(address, port: port, body) }
        return withSocketAddress(socketAddress(twins[address], port), body)
    }

    /// Why a connection could not be opened; 0 when it is.
    static func failure(_ raw: Int32) -> Int32 {
        var value: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        return getsockopt(raw, SOL_SOCKET, SO_ERROR, &value, &length) == 0 ? value : errno
    }

    // MARK: - Datagrams

    /// `IPV6_PKTINFO` as it comes and goes beside a datagram (RFC 3542), with its header.
    private struct PacketInfo {
        var length = 36
        var level = Int32(IPPROTO_IPV6)
        var type = Int32(IPV6_PKTINFO)
        var own = in6_addr()
        var link: UInt32 = 0
        var padding: UInt32 = 0
    }

    /// - Returns: how long the datagram is that `bytes` begins with now; nil when there is none.
    static func receive(_ raw: Int32, into bytes: inout [UInt8]) -> (count: Int, client: Client)? {
        var peer = sockaddr_in6()
        var info = PacketInfo()
        let count = message(&bytes, &peer, &info) { recvmsg(raw, $0, 0) }
        guard count >= 0, info.type == Int32(IPV6_PKTINFO) else { return nil }
        return (
            count,
            Client(
                address: address(peer), port: UInt16(bigEndian: peer.sin6_port), link: peer.sin6_scope_id,
                own: address(info.own))
        )
    }

    /// What cannot be sent is lost, as datagrams may be.
    static func send(_ raw: Int32, _ bytes: inout [UInt8], count: Int, to client: Client) {
        var peer = socketAddress(client.address, client.port)
        peer.sin6_scope_id = client.link
        var info = PacketInfo()
        info.own = socketAddress(client.own, 0).sin6_addr
        info.link = client.link
        _ = message(&bytes, count: count, &peer, &info) { sendmsg(raw, $0, Int32(MSG_NOSIGNAL)) }
    }

    private static func message(
        _ bytes: inout [UInt8], count: Int? = nil, _ peer: inout sockaddr_in6, _ info: inout PacketInfo,
        _ call: (UnsafeMutablePointer<msghdr>) -> Int
    ) -> Int {
        bytes.withUnsafeMutableBytes { buffer in
            withUnsafeMutablePointer(to: &peer) { peer in
                withUnsafeMutablePointer(to: &info) { info in
                    var part = iovec(iov_base: buffer.baseAddress, iov_len: count ?? buffer.count)
                    return withUnsafeMutablePointer(to: &part) { part in
                        var header = msghdr()
                        header.msg_name = UnsafeMutableRawPointer(peer)
                        header.msg_namelen = socklen_t(MemoryLayout<sockaddr_in6>.size)
                        header.msg_iov = part
                        header.msg_iovlen = 1
                        header.msg_control = UnsafeMutableRawPointer(info)
                        header.msg_controllen = MemoryLayout<PacketInfo>.size
                        return call(&header)
                    }
                }
            }
        }
    }

    // MARK: - Addresses and options

    private static func address(_ raw: in6_addr) -> IPv6Address {
        withUnsafeBytes(of: raw) { bytes in
            IPv6Address(
                high: bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) },
                low: bytes[8...].reduce(0) { $0 << 8 | UInt64($1) })
        }
    }

    private static func address(_ raw: sockaddr_in6) -> IPv6Address { address(raw.sin6_addr) }

    private static func socketAddress(_ address: IPv6Address, _ port: UInt16) -> sockaddr_in6 {
        var target = sockaddr_in6()
        target.sin6_family = sa_family_t(AF_INET6)
        target.sin6_port = port.bigEndian
        withUnsafeMutableBytes(of: &target.sin6_addr) { bytes in
            for index in 0..<16 {
                let half = index < 8 ? address.high : address.low
                bytes[index] = UInt8(truncatingIfNeeded: half >> UInt64(56 - 8 * (index % 8)))
            }
        }
        return target
    }

    /// Nothing waits for more to send, and who has vanished is found out within some minutes.
    private static func tune(_ raw: Int32) {
        setOption(raw, Int32(IPPROTO_TCP), TCP_NODELAY, 1)
        setOption(raw, SOL_SOCKET, SO_KEEPALIVE, 1)
        setOption(raw, Int32(IPPROTO_TCP), TCP_KEEPIDLE, 120)
        setOption(raw, Int32(IPPROTO_TCP), TCP_KEEPINTVL, 15)
        setOption(raw, Int32(IPPROTO_TCP), TCP_KEEPCNT, 4)
    }
}
