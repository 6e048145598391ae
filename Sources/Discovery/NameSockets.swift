// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model

/// Where names are asked for: a socket that listens for TCP, and some for UDP, on one address and port. As open files they can go
/// from one process to the next, and what was asked in between waits in them.
public struct NameSockets: Sendable {
    /// That of TCP first.
    public let descriptors: [Int32]

    /// SO_REUSEPORT, and IP_FREEBIND: the address may come later than the server.
    private static let (reusePort, freeBind): (Int32, Int32) = (15, 15)

    /// - Parameter descriptors: of another `NameSockets`, in their order.
    public init(descriptors: [Int32]) { self.descriptors = descriptors }

    /// - Parameters:
    ///   - address: an IPv4 address.
    ///   - port: 0 lets the kernel choose, the same for UDP and TCP.
    ///   - count: of sockets for UDP, each for a thread of its own.
    public init(address: String, port: Int, count: Int) throws(DNSServerError) {
        func fail(_ detail: String) -> DNSServerError {
            DNSServerError(address: address, port: port, detail: detail)
        }
        guard let ip = IPv4Address(address) else { throw fail("not an IPv4 address") }
        var open: [Int32] = []
        func add(_ type: __socket_type, port: Int, _ options: [(level: Int32, name: Int32)]) -> Bool {
            let descriptor = socket(AF_INET, Int32(type.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
            guard descriptor >= 0 else { return false }
            open.append(descriptor)
            var yes: Int32 = 1
            for option in options {
                setsockopt(descriptor, option.level, option.name, &yes, socklen_t(MemoryLayout<Int32>.size))
            }
            var name = sockaddr_in()
            name.sin_family = sa_family_t(AF_INET)
            name.sin_port = UInt16(truncatingIfNeeded: port).bigEndian
            name.sin_addr.s_addr = ip.value.bigEndian
            return withUnsafePointer(to: &name) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
                }
            }
        }
        let free = (level: Int32(IPPROTO_IP), name: Self.freeBind)
        // TCP first: its port is exclusive, whereas SO_REUSEPORT would let a second daemon share UDP's unnoticed.
        var isOpen = add(SOCK_STREAM, port: port, [free, (SOL_SOCKET, SO_REUSEADDR)]) && listen(open[0], 256) == 0
        let port = isOpen ? Self.name(of: open[0])?.port ?? port : port
        for _ in 0..<count where isOpen {
            isOpen = add(SOCK_DGRAM, port: port, count > 1 ? [free, (SOL_SOCKET, Self.reusePort)] : [free])
        }
        guard isOpen else {
            let status = errno
            for descriptor in open { Glibc.close(descriptor) }
            throw fail(String(cString: strerror(status)))
        }
        descriptors = open
    }

    public var port: Int? { descriptors.first.flatMap { Self.name(of: $0)?.port } }

    /// Where they are bound.
    var address: String? { descriptors.first.flatMap { Self.name(of: $0)?.address.description } }

    private static func name(of descriptor: Int32) -> (address: IPv4Address, port: Int)? {
        var name = sockaddr_in()
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let status = withUnsafeMutablePointer(to: &name) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &size) }
        }
        guard status == 0 else { return nil }
        return (IPv4Address(value: UInt32(bigEndian: name.sin_addr.s_addr)), Int(UInt16(bigEndian: name.sin_port)))
    }

    /// The same sockets, to be closed on their own. Nil when too many files are open.
    public func duplicated() -> NameSockets? {
        var copies: [Int32] = []
        for descriptor in descriptors {
            let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 3)
            guard copy >= 0 else {
                NameSockets(descriptors: copies).close()
                return nil
            }
            copies.append(copy)
        }
        return NameSockets(descriptors: copies)
    }

    public func close() { for descriptor in descriptors { Glibc.close(descriptor) } }
}
