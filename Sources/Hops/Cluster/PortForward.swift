// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Dispatch
internal import Glibc
public import HTTPClient
internal import HopsFiles
public import HopsModel
internal import Model
internal import Programs
internal import Synchronization

extension Cluster {
    /// Forwards local connections to a port of an app, through sessions that Hivemind authorises and records.
    /// - Parameter localPort: listens on this TCP port of 127.0.0.1 (0 picks one), which every local user can reach.
    ///   By default it listens on a socket that only this process can open.
    /// - Parameter task: the ID of one task. By default each connection goes to any ready task.
    public func forward(
        app: String, service: String? = nil, task: String? = nil, port: UInt16, localPort: UInt16? = nil
    ) throws -> PortForward {
        try PortForward(
            Tunnel(address: address, app: app, service: service, task: task, port: port), localPort: localPort)
    }

    /// Sends one HTTP request to a ready task of an app.
    /// - Parameter request: its `url` is only the path and the query.
    public func request(
        _ request: HTTPRequest, app: String, service: String? = nil, port: UInt16
    ) throws -> HTTPResponse {
        let forward = try forward(app: app, service: service, port: port)
        var local = request
        (local.url, local.unixSocket) = ("http://localhost" + request.url, forward.socketPath)
        local.followsRedirects = false
        do {
            return try blocking { [local] in try await HTTPClient(userAgent: "hops/\(hopsVersion)").send(local) }
        } catch { throw forward.takeFailure() ?? error }
    }
}

/// A local listener whose connections end at a container. It listens until it is released.
public final class PortForward: Sendable {
    /// For `HTTPRequest.unixSocket`; nil for TCP.
    public let socketPath: String?
    /// Nil for a private socket.
    public let port: UInt16?
    private let listener: Int32
    private let handle: Int32?
    private let tunnel: Tunnel

    /// Why the last connection failed. A client sees only that its connection was closed.
    public func takeFailure() -> HopsError? { tunnel.failure.withLock { $0.take() } }

    fileprivate init(_ tunnel: Tunnel, localPort: UInt16?) throws {
        let listener = socket(
            localPort == nil ? AF_UNIX : AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        do {
            port = try localPort.map { try Self.bind(listener, toPort: $0) }
            handle = localPort == nil ? try Self.bindPrivately(listener) : nil
        } catch {
            close(listener)
            throw error
        }
        (self.listener, self.tunnel, socketPath) = (listener, tunnel, handle.map { "/proc/self/fd/\($0)" })
        guard listen(listener, 64) == 0 else { throw Files.error("listen for connections") }
        let copy = fcntl(listener, F_DUPFD_CLOEXEC, 0)
        let status = PlainThread.start {
            defer { close(copy) }
            while case let connection = accept(copy, nil, nil),
                connection >= 0 || [EINTR, ECONNABORTED].contains(errno)
            {
                guard connection >= 0 else { continue }
                _ = fcntl(connection, F_SETFD, FD_CLOEXEC)
                if PlainThread.start({ tunnel.carry(connection) }) != 0 { close(connection) }
            }
        }
        guard status == 0 else { throw Files.error("start a thread", number: status) }
    }

    deinit {
        // This wakes the thread that accepts.
        shutdown(listener, Int32(SHUT_RDWR))
        close(listener)
        if let handle { close(handle) }
    }

    private static func bind(_ listener: Int32, toPort port: UInt16) throws -> UInt16 {
        var (address, length, isOn) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size), Int32(1))
        (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), port.bigEndian)
        address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &isOn, 4)
        let isBound = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                Glibc.bind(listener, $0, length) == 0 && getsockname(listener, $0, &length) == 0
            }
        }
        guard isBound else { throw Files.error("listen on port \(port)") }
        return UInt16(bigEndian: address.sin_port)
    }

    /// Removes the socket's name immediately, so nothing is left behind. The returned descriptor still reaches it.
    private static func bindPrivately(_ listener: Int32) throws -> Int32 {
        let directory = "/tmp/hops-\(Files.randomName())"
        try Files.ensureDirectory(directory)
        defer { Files.remove(directory) }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: (directory + "/socket").utf8) }
        let status = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                Glibc.bind(listener, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        let pathOnly: Int32 = 0o10000000  // O_PATH
        let handle = status == 0 ? open(directory + "/socket", pathOnly | O_CLOEXEC) : -1
        guard handle >= 0 else { throw Files.error("create a socket in `\(directory)`") }
        return handle
    }
}

/// Copies bytes between local connections and sessions.
private final class Tunnel: Sendable {
    let failure = Mutex<HopsError?>(nil)
    private let address: ClusterAddress
    private let app: String
    private let service: String?
    private let task: String?
    private let port: UInt16

    init(address: ClusterAddress, app: String, service: String?, task: String?, port: UInt16) {
        (self.address, self.app, self.service, self.task, self.port) = (address, app, service, task, port)
    }

    func carry(_ connection: Int32) {
        defer { close(connection) }
        do {
            // A client runs only a few transfers concurrently, so each connection has its own.
            let cluster = try Cluster(address)
            guard let task = try task ?? cluster.readyTasks(app: app, service: service).randomElement()?.id.raw else {
                _ = try cluster.call(AppAPI.get, app)
                throw HopsError(.unreachable, "app `\(app)` has no ready task", hint: "run `hivemind why \(app)`")
            }
            let request = SessionRequest(task: task, purpose: .port(port))
            let session = try cluster.call(SessionAPI.create, body: request).id
            let output = Task { await receive(session, from: cluster.client, into: connection) }
            defer {
                output.cancel()
                // The descriptor must stay open until the task has stopped using it.
                _ = try? blocking { await output.value }
            }
            try send(connection, to: session, of: cluster)
        } catch { failure.withLock { $0 = HopsError(wrapping: error) } }
    }

    private func send(_ connection: Int32, to session: String, of cluster: Cluster) throws {
        var buffer = [UInt8](repeating: 0, count: 1 << 18)
        while case let count = read(connection, &buffer, 1 << 18), count > 0 || (count < 0 && errno == EINTR) {
            var rest = buffer[..<max(count, 0)]
            while !rest.isEmpty {
                let request = cluster.client.request(
                    SessionAPI.writeInput.description, [session], body: .bytes(Array(rest)))
                let reply: SessionInputView = try cluster.run { try $0.decode(await $0.send(request)).value }
                rest = rest.dropFirst(max(reply.taken, 0))
            }
        }
    }

    private func receive(_ session: String, from client: Client, into connection: Int32) async {
        defer { shutdown(connection, Int32(SHUT_RDWR)) }
        var frames = SessionFrame.Reader()
        let queue = DispatchQueue(label: "tunnel")
        let request = client.request(SessionAPI.output.description, [session], timeout: nil)
        do {
            for try await piece in client.transport.pieces(request) {
                frames.feed(piece)
                while let frame = try frames.next() {
                    guard case .output(let bytes) = frame else { continue }
                    // The write blocks while the local reader is behind, so it must not use a thread of the tasks.
                    try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
                        queue.async {
                            let writer = FileWriter(connection, name: "to a local connection")
                            continuation.resume(
                                with: Result {
                                    try writer.write(bytes)
                                    try writer.flush()
                                })
                        }
                    }
                }
            }
        } catch let refused as RefusedReply {
            failure.withLock { $0 = HopsError(wrapping: translated(Client.error(refused.reply, request))) }
        } catch {
            if !Task.isCancelled { failure.withLock { $0 = HopsError(wrapping: translated(error)) } }
        }
    }
}
