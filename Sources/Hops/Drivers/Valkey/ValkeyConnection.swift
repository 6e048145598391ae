// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
internal import HopsModel

/// One reply of the RESP2 protocol. An error reply is thrown instead.
enum Reply {
    case null
    case bytes([UInt8])
    case list([Reply])

    var bytes: [UInt8]? { if case .bytes(let bytes) = self { bytes } else { nil } }
    var list: [Reply] { if case .list(let items) = self { items } else { [] } }
    var text: String? { bytes.map { String(decoding: $0, as: UTF8.self) } }
    var integer: Int64? { text.flatMap { Int64($0) } }
}

/// The arguments of one command, encoded as they are sent.
struct Command {
    private(set) var count = 0
    private(set) var body: [UInt8] = []

    init(_ words: [String]) { for word in words { add(word) } }

    mutating func add(_ word: String, followedBy bytes: [UInt8] = []) {
        count += 1
        var head = "$\(word.utf8.count + bytes.count)\r\n" + word
        head.withUTF8 { body.append(contentsOf: $0) }
        body.append(contentsOf: bytes)
        body.append(13)
        body.append(10)
    }
}

/// A blocking connection to Valkey or Redis. Only one thread may use it at a time. Discard it after an error.
final class ValkeyConnection {
    private let socket: Int32
    private let name: String
    private var buffer = [UInt8](repeating: 0, count: 1 << 16)
    private var (start, end) = (0, 0)

    /// - Parameter seconds: the longest wait for a connection, or for the next bytes.
    init(_ url: ServiceURL, seconds: Int) throws {
        name = "Valkey at " + ServiceURL.address(host: url.host, port: url.port ?? 6379)
        socket = try Self.connect(host: url.host, port: url.port ?? 6379, name: name, seconds: seconds)
        if let password = url.password { _ = try call(Command(["AUTH", url.user ?? "default", password])) }
        if !url.path.isEmpty { _ = try call(Command(["SELECT", url.path])) }
    }

    deinit { close(socket) }

    /// An idle connection has nothing to read, unless the server has closed it.
    var isUsable: Bool {
        var watched = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        return poll(&watched, 1, 0) == 0
    }

    func call(_ command: Command) throws -> Reply {
        try send(command)
        return try receive()
    }

    func send(_ command: Command) throws {
        var rest = (Array("*\(command.count)\r\n".utf8) + command.body)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            guard count >= 0 || errno == EINTR else { throw Self.error(errno, name) }
            rest = rest.dropFirst(max(count, 0))
        }
    }

    func receive(depth: Int = 0) throws -> Reply {
        let line = try readLine()
        let text = String(decoding: line.dropFirst(), as: UTF8.self)
        switch (line.first.map { Unicode.Scalar($0) }, Int(text)) {
        case ("+", _), (":", _): return .bytes(Array(line.dropFirst()))
        case ("-", _): throw rejection(text)
        case ("$", -1), ("*", -1): return .null
        case ("$", let count?) where (0...1 << 29).contains(count):
            var bytes: [UInt8] = []
            while bytes.count < count + 2 {
                try fill()
                let stop = min(end, start + count + 2 - bytes.count)
                bytes.append(contentsOf: buffer[start..<stop])
                start = stop
            }
            bytes.removeLast(2)
            return .bytes(bytes)
        case ("*", let count?) where (0...1 << 24).contains(count) && depth < 4:
            return .list(try (0..<count).map { _ in try receive(depth: depth + 1) })
        default: throw HopsError(.unreachable, "\(name) sent an invalid reply", hint: Self.hint)
        }
    }

    private static let hint = "check that Valkey is running at the address in HOPS_ONLINE_STORE"

    private func readLine() throws -> [UInt8] {
        var line: [UInt8] = []
        while line.count < 1 << 16 {
            try fill()
            let byte = buffer[start]
            start += 1
            if byte == 10 { return line }
            if byte != 13 { line.append(byte) }
        }
        return []
    }

    private func fill() throws {
        while start == end {
            let count = recv(socket, &buffer, 1 << 16, 0)
            guard count > 0 || (count < 0 && errno == EINTR) else {
                throw Self.error(count == 0 ? ECONNRESET : errno, name)
            }
            (start, end) = (0, max(count, 0))
        }
    }

    private func rejection(_ text: String) -> HopsError {
        switch text.prefix(while: { $0 != " " }) {
        case "NOAUTH", "WRONGPASS":
            HopsError(
                .unauthenticated, "\(name) rejected the login",
                hint: "set HOPS_ONLINE_PASSWORD or HOPS_ONLINE_PASSWORD_FILE to its password")
        case "LOADING", "BUSY": HopsError(.unreachable, "\(name) is not ready: \(text)", hint: "try again later")
        case "OOM": HopsError(.failed, "\(name) is out of memory", hint: "raise its maxmemory setting")
        // This reply quotes the arguments, which may be the password.
        case _ where text.hasPrefix("ERR unknown command"): HopsError(.failed, "\(name) lacks a required command")
        default: HopsError(.failed, "\(name): \(text)")
        }
    }

    private static func error(_ number: Int32, _ name: String) -> HopsError {
        guard number != EAGAIN, number != EINPROGRESS else {
            return HopsError(.timedOut, "\(name) did not answer in time", hint: hint)
        }
        let reason = strerror(number).map { String(cString: $0) } ?? "error \(number)"
        return HopsError(.unreachable, "cannot reach \(name): \(reason)", hint: hint)
    }

    private static func connect(host: String, port: UInt16, name: String, seconds: Int) throws -> Int32 {
        var (hints, first) = (addrinfo(), UnsafeMutablePointer<addrinfo>?.none)
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        guard getaddrinfo(host, "\(port)", &hints, &first) == 0, let first else {
            throw HopsError(.unreachable, "cannot reach \(name): the DNS lookup failed", hint: hint)
        }
        defer { freeaddrinfo(first) }
        var number = ECONNREFUSED
        for entry in sequence(first: first, next: { $0.pointee.ai_next }).map(\.pointee) {
            let socket = Glibc.socket(entry.ai_family, entry.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
            var (timeout, enabled) = (timeval(tv_sec: seconds, tv_usec: 0), Int32(1))
            // Linux also applies the send timeout to `connect`.
            for option in [SO_SNDTIMEO, SO_RCVTIMEO] {
                setsockopt(socket, SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size))
            }
            setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &enabled, 4)
            if Glibc.connect(socket, entry.ai_addr, entry.ai_addrlen) == 0 { return socket }
            number = errno
            close(socket)
        }
        throw error(number, name)
    }
}
