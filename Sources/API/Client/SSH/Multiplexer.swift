// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Carries many socket connections over one byte stream, so a command logs in once however many requests it sends.
///
/// Both ends run this loop. A frame is a kind (1 byte), a connection and a count (4 bytes each, big-endian), and for `data` that
/// many bytes. An end sends at most `window` bytes that the other has not acknowledged, so a slow reader delays no other connection.
/// Clients and nodes of different versions share this format.
struct Multiplexer {
    enum End {
        /// Accepts connections.
        case client(listener: Int32)
        /// Connects each of them to this socket.
        case relay(socket: String)
    }

    private enum Kind: UInt8 { case open = 1, data, acknowledge, close }

    private struct Connection {
        let descriptor: Int32
        var unwritten: [UInt8] = []
        var credit: Int = Multiplexer.window
        var isClosedByPeer: Bool = false
    }

    /// In the reply that the relay writes when it cannot connect. The value is `errno`.
    static let errorHeader: String = "hivemind-relay-error"
    private static let window: Int = 1 << 20
    private static let frameBytesMax: Int = 64 << 10
    private static let connectionsMax: Int = 900

    private let end: End
    private let input: Int32
    private let output: Int32
    private var connections: [UInt32: Connection] = [:]
    private var lastID: UInt32 = 0
    private var received: [UInt8] = []
    private var unsent: [UInt8] = []
    private var buffer: [UInt8] = [UInt8](repeating: 0, count: Multiplexer.frameBytesMax)

    /// The descriptors must not block.
    init(_ end: End, input: Int32, output: Int32) {
        self.end = end
        self.input = input
        self.output = output
    }

    /// Blocks until the stream ends or carries an invalid frame.
    mutating func run() {
        while step() {}
        for connection in connections.values { close(connection.descriptor) }
    }

    private mutating func step() -> Bool {
        var listener: Int32 = -1
        if case .client(let own) = end, connections.count < Self.connectionsMax { listener = own }
        let open: [(key: UInt32, value: Connection)] = Array(connections)
        let hasSpace: Bool = unsent.count < 4 * Self.frameBytesMax
        var entries: [pollfd] = [
            Self.entry(input, POLLIN), Self.entry(output, unsent.isEmpty ? 0 : POLLOUT), Self.entry(listener, POLLIN),
        ]
        for (_, connection) in open {
            let reads: Int32 = hasSpace && connection.credit > 0 && !connection.isClosedByPeer ? POLLIN : 0
            entries.append(Self.entry(connection.descriptor, reads | (connection.unwritten.isEmpty ? 0 : POLLOUT)))
        }
        guard poll(&entries, nfds_t(entries.count), -1) >= 0 else { return errno == EINTR }
        if entries[2].revents != 0, !acceptConnection(listener) { return false }
        for (pair, entry) in zip(open, entries.dropFirst(3)) where entry.revents != 0 {
            serve(pair.key, reads: entry.events & Int16(POLLIN) != 0)
        }
        if entries[0].revents != 0 {
            guard let count = fill(from: input, atMost: buffer.count) else { return false }
            received += buffer[..<count]
            guard takeFrames() else { return false }
        }
        guard let count = Self.put(unsent, on: output) else { return false }
        unsent.removeFirst(count)
        return true
    }

    /// A descriptor without events is left out, because `poll` would report its hang-up again and again.
    private static func entry(_ descriptor: Int32, _ events: Int32) -> pollfd {
        pollfd(fd: events == 0 ? -1 : descriptor, events: Int16(events), revents: 0)
    }

    private mutating func acceptConnection(_ listener: Int32) -> Bool {
        let descriptor: Int32 = accept(listener, nil, nil)
        guard descriptor >= 0 else { return [EAGAIN, EINTR, ECONNABORTED].contains(errno) }
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        lastID &+= 1
        add(descriptor, as: lastID)
        queue(.open, lastID)
        return true
    }

    private mutating func add(_ descriptor: Int32, as id: UInt32) {
        _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
        connections[id] = Connection(descriptor: descriptor)
    }

    private mutating func serve(_ id: UInt32, reads: Bool) {
        guard var connection = connections.removeValue(forKey: id) else { return }
        // A server that rejects an upload stops reading, and its reply must still arrive.
        let written: Int = Self.put(connection.unwritten, on: connection.descriptor) ?? connection.unwritten.count
        connection.unwritten.removeFirst(written)
        if written > 0 { queue(.acknowledge, id, count: written) }
        var isDone: Bool = connection.isClosedByPeer && connection.unwritten.isEmpty
        if reads, let count = fill(from: connection.descriptor, atMost: min(connection.credit, buffer.count)) {
            connection.credit -= count
            queue(.data, id, count: count)
            unsent += buffer[..<count]
        } else if reads {
            queue(.close, id)
            isDone = true
        }
        if isDone { close(connection.descriptor) } else { connections[id] = connection }
    }

    private mutating func takeFrames() -> Bool {
        var start: Int = 0
        defer { received.removeFirst(start) }
        while received.count - start >= 9 {
            guard let kind = Kind(rawValue: received[start]) else { return false }
            let id: UInt32 = number(at: start + 1)
            let count: Int = Int(number(at: start + 5))
            let next: Int = start + 9 + (kind == .data ? count : 0)
            guard count <= (kind == .data ? Self.frameBytesMax : Self.window) else { return false }
            guard next <= received.count else { break }
            switch kind {
            case .open:
                guard case .relay(let socket) = end, connections[id] == nil else { return false }
                connect(id, to: socket)
            case .data:
                let bytes: ArraySlice<UInt8> = received[(start + 9)..<next]
                connections[id]?.unwritten.append(contentsOf: bytes)
                guard (connections[id]?.unwritten.count ?? 0) <= Self.window else { return false }
            case .acknowledge: connections[id]?.credit += count
            case .close:
                connections[id]?.isClosedByPeer = true
                serve(id, reads: false)
            }
            start = next
        }
        return true
    }

    private mutating func connect(_ id: UInt32, to socket: String) {
        let descriptor: Int32 = UnixSocket.connected(to: socket)
        guard descriptor < 0 else { return add(descriptor, as: id) }
        let reply: String =
            "HTTP/1.1 502 Bad Gateway\r\n\(Self.errorHeader): \(-descriptor)\r\nContent-Length: 0\r\n\r\n"
        queue(.data, id, count: reply.utf8.count)
        unsent += reply.utf8
        queue(.close, id)
    }

    private func number(at start: Int) -> UInt32 {
        received[start..<(start + 4)].reduce(0) { (sum: UInt32, byte: UInt8) -> UInt32 in sum << 8 | UInt32(byte) }
    }

    private mutating func queue(_ kind: Kind, _ id: UInt32, count: Int = 0) {
        unsent.append(kind.rawValue)
        for value in [id, UInt32(count)] { unsent += withUnsafeBytes(of: value.bigEndian) { Array($0) } }
    }

    /// Reads into `buffer`. Returns the number of bytes, which may be 0, or nil at the end.
    private mutating func fill(from descriptor: Int32, atMost limit: Int) -> Int? {
        let count: Int = read(descriptor, &buffer, limit)
        return count > 0 ? count : count < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : nil
    }

    /// Returns the number of bytes that were written, or nil if the reader is gone.
    private static func put(_ bytes: [UInt8], on descriptor: Int32) -> Int? {
        guard !bytes.isEmpty else { return 0 }
        var count: Int = StreamSocket.send(descriptor, bytes, count: bytes.count)
        if count < 0, errno == ENOTSOCK { count = write(descriptor, bytes, bytes.count) }
        return count >= 0 ? count : errno == EAGAIN || errno == EINTR ? 0 : nil
    }
}
