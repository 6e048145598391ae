// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsModel
internal import Programs
internal import Synchronization

/// An HTTP/1.1 server with keep-alive. It listens until the process ends.
///
/// The store's operations block, so each connection has a thread. An online read then needs no switch between threads.
public final class WebServer: Sendable {
    private static let connectionsMax = 2048

    private let connections = Atomic(0)
    let requests = Atomic(0)
    /// The size of all request bodies that are in memory.
    let collectedBytes = Atomic(0)

    public init() {
        var limit = rlimit()
        let files = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        guard getrlimit(files, &limit) == 0 else { return }
        limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, 16384))
        setrlimit(files, &limit)
    }

    /// Whether every request has been answered.
    public var isIdle: Bool { requests.load(ordering: .relaxed) == 0 }

    /// - Parameter address: an IP address.
    /// - Returns: the port, which the system chooses if `port` is zero.
    public func listen(address: String, port: Int, route: @escaping @Sendable (RequestHead) -> Reception) throws -> Int
    {
        func failure(_ number: Int32) -> HopsError {
            HopsError(
                number == EADDRINUSE ? .conflict : .failed,
                "cannot listen on port \(port) of \(address): \(String(cString: strerror(number)))",
                hint: "choose another address with --listen")
        }
        var (hints, found) = (addrinfo(), UnsafeMutablePointer<addrinfo>?.none)
        hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV
        guard getaddrinfo(address, "\(port)", &hints, &found) == 0, let place = found?.pointee else {
            throw failure(EADDRNOTAVAIL)
        }
        defer { freeaddrinfo(found) }
        let listener = socket(place.ai_family, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var (isOn, length) = (Int32(1), place.ai_addrlen)
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &isOn, 4)
        guard listener >= 0, bind(listener, place.ai_addr, length) == 0, Glibc.listen(listener, 1024) == 0,
            getsockname(listener, place.ai_addr, &length) == 0
        else { throw failure(errno) }
        let status = PlainThread.start { while true { self.accept(from: listener, route: route) } }
        guard status == 0 else { throw failure(status) }
        // IPv4 and IPv6 addresses have the port at the same offset.
        return place.ai_addr.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { Int($0.pointee.sin_port.bigEndian) }
    }

    private func accept(from listener: Int32, route: @escaping @Sendable (RequestHead) -> Reception) {
        // Further clients wait in the listener's backlog.
        let socket = connections.load(ordering: .relaxed) < Self.connectionsMax ? Glibc.accept(listener, nil, nil) : -1
        guard socket >= 0 else { return _ = usleep(10_000) }
        connections.add(1, ordering: .relaxed)
        let end: @Sendable () -> Void = {
            close(socket)
            self.connections.subtract(1, ordering: .relaxed)
        }
        let status = PlainThread.start {
            Connection(socket: Socket(socket), server: self, route: route).serve()
            end()
        }
        if status != 0 { end() }
    }
}
