// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model
internal import Synchronization

/// Requests that the web proxy of this node has answered, as it writes them down.
///
/// They come through a pipe that the proxy holds open itself: it never waits for a reader, and what it writes while the daemon is
/// away, some thousands of requests, is read by the next one. On a thread of its own, as the kernel is asked who answered.
actor ProxyRequests {
    /// The proxy has the pipe as this descriptor.
    static let descriptor: Int32 = 9
    private static let pipeBytes: Int32 = 1 << 20
    /// `F_SETPIPE_SZ`, which Glibc's module lacks.
    private static let setPipeSize: Int32 = 1_031
    /// Ports are used again: who answered long ago is not looked for.
    private static let youngMilliseconds: Int64 = 3_000
    /// Connections that one read looks up in conntrack. Each takes 50 µs, so the replica of further ones stays unknown.
    private static let lookupsMax = 100

    /// By the names of sections.
    private struct Routes {
        var addresses: [WebAddress] = []
        var now: [String: WebAddress] = [:]
        /// Still in use for a while after a change.
        var before: [String: WebAddress] = [:]
    }

    private let worker: WorkerThread
    private let path: String
    private var pipe: Descriptor?
    private var flows: FlowTable?
    /// After the last whole line.
    private var rest: [UInt8] = []
    /// Apart from the thread: whoever changes routes does not wait for it.
    private let routes = Mutex(Routes())

    nonisolated var unownedExecutor: UnownedSerialExecutor { worker.asUnownedSerialExecutor() }

    /// - Parameter path: of the pipe.
    init(worker: WorkerThread, path: String) {
        self.worker = worker
        self.path = path
    }

    /// There need not be a proxy yet.
    static func makePipe(_ path: String) throws(NetworkError) {
        guard mkfifo(path, 0o600) == 0 || errno == EEXIST else {
            throw .system("cannot create `\(path)`", errno: errno)
        }
    }

    nonisolated func know(_ targets: [WebTarget]) {
        let addresses = targets.map(\.address)
        routes.withLock { routes in
            guard routes.addresses != addresses else { return }
            let now = addresses.map { (ProxyConfiguration.backend($0), $0) }
            routes = Routes(
                addresses: addresses, now: Dictionary(now, uniquingKeysWith: { $1 }), before: routes.now)
        }
    }

    /// Those that have ended since the last call, in that order.
    /// - Parameter now: by the clock that the proxy has as well.
    func next(now: Timestamp) -> [WebRequest] {
        let routes = routes.withLock { $0 }
        guard worker.refusal == nil, open(hasRoutes: !routes.addresses.isEmpty) else { return [] }
        let bytes: [UInt8] = read()
        // A busy route has few connections and many requests in a row, so both are looked up once.
        var servers: [ProxyRequestLine.Connection: IPv4Address] = [:]
        var last: (backend: String, route: WebAddress?) = ("", nil)
        return bytes.withUnsafeBufferPointer { text in
            let lines: [ProxyRequestLine.Word] = ProxyRequestLine.split(text, at: "\n", expected: text.count / 100)
            var requests: [WebRequest] = []
            requests.reserveCapacity(lines.count)
            for words in lines {
                guard var line = ProxyRequestLine(words) else { continue }
                if line.backend != last.backend {
                    last = (line.backend, routes.now[line.backend] ?? routes.before[line.backend])
                }
                line.request.route = last.route
                if let connection = line.connection {
                    var server: IPv4Address?
                    if now - line.request.endedAt < Self.youngMilliseconds {
                        server = servers[connection]
                        if server == nil, servers.count < Self.lookupsMax {
                            server = answering(connection) ?? connection.destination
                            servers[connection] = server
                        }
                    }
                    line.request.server = server ?? connection.destination
                }
                requests.append(line.request)
            }
            return requests
        }
    }

    private func open(hasRoutes: Bool) -> Bool {
        if pipe != nil { return true }
        guard hasRoutes, (try? Self.makePipe(path)) != nil,
            // With a writer of its own it never ends.
            let descriptor = try? Descriptor(opening: path, O_RDWR | O_NONBLOCK)
        else { return false }
        // A smaller one does as well.
        _ = fcntl(descriptor.raw, Self.setPipeSize, Self.pipeBytes)
        pipe = consume descriptor
        return true
    }

    /// The whole lines that have arrived, without the last newline.
    private func read() -> [UInt8] {
        let raw = pipe?.raw ?? -1
        var part = [UInt8](repeating: 0, count: 1 << 16)
        // More than the pipe holds may come while it is read.
        while rest.count < Int(Self.pipeBytes) {
            let count = Glibc.read(raw, &part, part.count)
            guard count > 0 else { break }
            rest += part[..<count]
        }
        guard let end = rest.lastIndex(of: UInt8(ascii: "\n")) else {
            if rest.count >= Int(Self.pipeBytes) { rest = [] }
            return []
        }
        var whole: [UInt8] = Array(rest[(end + 1)...])
        swap(&whole, &rest)
        whole.removeLast(whole.count - end)
        return whole
    }

    /// Whom the kernel has led a connection to.
    private func answering(_ connection: ProxyRequestLine.Connection) -> IPv4Address? {
        if flows == nil { flows = try? FlowTable() }
        return flows?.answering(connection)
    }
}
