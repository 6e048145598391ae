// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Glibc
internal import NIOCore
internal import Synchronization

/// The listening sockets of the API in this process. An upgrade passes them to the next daemon, so new connections
/// wait in the kernel instead of being rejected.
package enum ListeningSockets {
    private struct State {
        /// Descriptors that no server uses now, by address.
        var unused: [String: Int32] = [:]
        var servers: [Int32: any Channel] = [:]
        var areKept = false
    }

    static let backlog: Int32 = 4096
    static let requestsInProgress = Atomic<Int>(0)
    /// Connections that were accepted before draining started. They may be idle.
    private static let olderConnections = Atomic<Int>(0)
    private static let draining = Atomic<Bool>(false)
    /// The monotonic time until which no server accepts connections.
    private static let heldUntil = Atomic<Int64>(0)
    private static let state = Mutex(State())

    /// Whether each reply closes its connection, so that the client connects to the next daemon.
    static var isDraining: Bool { draining.load(ordering: .relaxed) }
    /// Whether the sockets, and their files, outlive the servers.
    static var areKept: Bool { state.withLock { $0.areKept } }
    /// The sockets for the next daemon, once the servers have stopped.
    package static var kept: [String: Int32] { state.withLock { $0.unused } }

    package static func inherit(_ sockets: [String: Int32]) {
        for socket in sockets.values { _ = fcntl(socket, F_SETFD, FD_CLOEXEC) }
        state.withLock { $0.unused = sockets }
    }

    package static func keep() { state.withLock { $0.areKept = true } }

    /// Lets connections wait while the daemon is not ready for them. `nil` means until the next call.
    package static func hold(milliseconds: Int64?) {
        heldUntil.store(milliseconds.map { Clock.monotonic() + $0 } ?? .max, ordering: .relaxed)
    }

    static var isHeld: Bool { Clock.monotonic() < heldUntil.load(ordering: .relaxed) }

    /// Stops accepting connections, and waits a few seconds at most for the requests in progress.
    package static func drain() async throws {
        keep()
        draining.store(true, ordering: .relaxed)
        // Closing an idle connection would race with its next request, so a reply should close it.
        try await wait(atMost: 1_500) { olderConnections.load(ordering: .relaxed) == 0 }
        for server in state.withLock({ Array($0.servers.values) }) {
            try? await server.setOption(ChannelOptions.autoRead, value: false).get()
        }
        // A connection that was just accepted is not counted yet.
        try await Task.sleep(for: .milliseconds(100))
        try await wait(atMost: 3_000) { requestsInProgress.load(ordering: .relaxed) == 0 }
    }

    private static func wait(atMost milliseconds: Int64, until isDone: () -> Bool) async throws {
        let end: Int64 = Clock.monotonic() + milliseconds
        while !isDone(), Clock.monotonic() < end { try await Task.sleep(for: .milliseconds(10)) }
    }

    /// Counts a connection while it is served. During draining it carries one request, which may not have arrived yet.
    static func counting(_ serve: () async -> Void) async {
        if isDraining {
            requestsInProgress.add(1, ordering: .relaxed)
            await serve()
            requestsInProgress.subtract(1, ordering: .relaxed)
        } else {
            olderConnections.add(1, ordering: .relaxed)
            await serve()
            olderConnections.subtract(1, ordering: .relaxed)
        }
    }

    /// Closes inherited sockets that the configuration no longer names.
    package static func closeUnused(where matches: (_ name: String) -> Bool = { _ in true }) {
        state.withLock { state in
            for (name, socket) in state.unused where matches(name) {
                close(socket)
                state.unused[name] = nil
            }
        }
    }

    /// The inherited socket of that name, or else a new one. It replaces the file of a Unix socket.
    static func open(_ name: String, at address: SocketAddress) throws(IOError) -> Int32 {
        if let inherited = state.withLock({ $0.unused.removeValue(forKey: name) }) { return inherited }
        if let path = address.pathname {
            unlink(path)
        } else if let port = address.port {
            // The configuration may have moved the port to another address, and the two can overlap.
            closeUnused { $0.hasSuffix(":\(port)") }
        }
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        let descriptor: Int32 = socket(Int32(address.protocol.rawValue), type, 0)
        guard descriptor >= 0 else { throw IOError(errnoCode: errno, reason: "socket") }
        var isOn: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
        guard address.withSockAddr({ bind(descriptor, $0, socklen_t($1)) }) == 0, listen(descriptor, backlog) == 0
        else {
            let error = IOError(errnoCode: errno, reason: "bind")
            close(descriptor)
            throw error
        }
        return descriptor
    }

    /// Closes or keeps the socket when `server`, which has a copy of it, closes.
    static func track(_ socket: Int32, named name: String, of server: any Channel) {
        state.withLock { $0.servers[socket] = server }
        server.closeFuture.whenComplete { _ in
            state.withLock { state in
                state.servers[socket] = nil
                if state.areKept { state.unused[name] = socket } else { close(socket) }
            }
        }
    }
}
