// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// Ports published by IPv4, held by bound sockets, so that translation never takes a port from a program of the host unseen,
/// and no program gets one that would never be reached.
final class PortReservations {
    /// The sockets of each port, by address; nil stands for every address of the node.
    private var held: [HostPort: [IPv4Address?: [Int32]]] = [:]

    deinit { release(except: []) }

    /// False when something of the host has the port, on any address where it would be published.
    func reserve(_ port: PublishedPort) throws(NetworkError) -> Bool {
        guard port.isOnIPv4 else { return true }
        let (key, address): (HostPort, IPv4Address?) = (HostPort(port), port.hostAddress?.v4)
        if held[key]?[address] != nil { return true }
        // A socket for all addresses conflicts with one for a single address.
        release(key) { $0 == nil || address == nil }
        guard let sockets = try Self.bound(port) else { return false }
        held[key, default: [:]][address] = sockets
        return true
    }

    func release(except wanted: [PublishedPort]) {
        var kept: [HostPort: Set<IPv4Address?>] = [:]
        for port in wanted where port.isOnIPv4 { kept[HostPort(port), default: []].insert(port.hostAddress?.v4) }
        for key in held.keys { release(key) { kept[key]?.contains($0) != true } }
    }

    private func release(_ key: HostPort, where isUnwanted: (IPv4Address?) -> Bool) {
        for (address, sockets) in held[key] ?? [:] where isUnwanted(address) {
            for socket in sockets { close(socket) }
            held[key]?[address] = nil
        }
        if held[key]?.isEmpty == true { held[key] = nil }
    }

    /// True when a socket of the host is in the way.
    func isTaken(_ port: PublishedPort) throws(NetworkError) -> Bool {
        // What another address has of ours goes when this one comes.
        if held[HostPort(port)] != nil { return false }
        guard let sockets = try Self.bound(port) else { return true }
        for socket in sockets { close(socket) }
        return false
    }

    /// Where nothing is published: the name server, and the addresses of loopback that programs choose to be alone, as
    /// systemd-resolved does with port 53 of 127.0.0.53.
    static let exempt = "{ \(AddressRanges.nameServer), 127.0.0.2-127.255.255.255 }"

    static func isExempt(_ address: IPv4Address) -> Bool {
        address == AddressRanges.nameServer || (address.value >> 24 == 127 && address != loopback)
    }

    private static let loopback = IPv4Address(value: 127 << 24 | 1)

    /// One socket for every address, else one for each that is not exempt; nil when one of these is taken.
    private static func bound(_ port: PublishedPort) throws(NetworkError) -> [Int32]? {
        let key = HostPort(port)
        if let address = port.hostAddress?.v4 { return try bound(key, address).map { [$0] } }
        if let socket = try bound(key, IPv4Address(value: 0)) { return [socket] }
        let addresses = try NetlinkSocket().addresses().map(\.address).filter { !isExempt($0) }
        var sockets: [Int32] = []
        for address in Set(addresses + [loopback]).sorted() {
            guard let socket = try bound(key, address) else {
                for socket in sockets { close(socket) }
                return nil
            }
            sockets.append(socket)
        }
        return sockets
    }

    /// Never listening, and left without SO_REUSEADDR: any socket that comes to the port later conflicts.
    private static func bound(_ key: HostPort, _ own: IPv4Address) throws(NetworkError) -> Int32? {
        let kind = key.protocol == .tcp ? SOCK_STREAM : SOCK_DGRAM
        let number = socket(AF_INET, Int32(kind.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard number >= 0 else { throw .system("cannot open a socket", errno: errno) }
        // An address the node does not have yet is kept for the port as well.
        setOption(number, Int32(IPPROTO_IP), IP_FREEBIND, 1)
        func attempt() -> Int32 { withSocketAddress(own, port: key.number) { bind(number, $0, $1) } == 0 ? 0 : errno }
        var failure: Int32 = attempt()
        if failure == EADDRINUSE, key.protocol == .tcp {
            // Connections of a server that has ended linger for a minute. One that listens is in the way all the same.
            setOption(number, SOL_SOCKET, SO_REUSEADDR, 1)
            failure = attempt()
            setOption(number, SOL_SOCKET, SO_REUSEADDR, 0)
        }
        if failure == 0 { return number }
        close(number)
        if failure == EADDRINUSE { return nil }
        throw .system("cannot reserve port \(key.number)/\(key.protocol.rawValue)", errno: failure)
    }
}
