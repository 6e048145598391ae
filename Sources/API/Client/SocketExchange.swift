// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HTTPClient

/// One request and its response on the daemon's socket, without libcurl: loading libcurl and its 30 libraries takes longer than
/// the rest of a short command. It has one caller at a time. Nothing is sent before the first call.
actor SocketExchange {
    private let request: HTTPRequest
    private let socket: String
    private var connection: UnixConnection?
    private var deadline: ContinuousClock.Instant?
    private var decoder: ResponseDecoder
    private var buffer = [UInt8](repeating: 0, count: 16 << 10)
    /// Content that has arrived. The caller already has the bytes before `start`.
    private var content: [UInt8] = []
    private var start = 0

    /// - Parameter request: its `url` is only the path and the query, and its body is not a file.
    init(_ request: HTTPRequest, socket: String) {
        self.request = request
        self.socket = socket
        decoder = ResponseDecoder(method: request.method)
    }

    // MARK: - Reading

    /// The whole response, of any status.
    func reply() async throws -> APIReply {
        try await open()
        while !decoder.isComplete {
            try await receive()
            try checkSize("the response")
        }
        return APIReply(status: decoder.head.status, headers: decoder.head.headers, body: content)
    }

    /// The next part of the body, or nil at its end.
    /// - Throws: `RefusedReply` for a status outside 2xx.
    func nextPiece() async throws -> [UInt8]? {
        try await openStream()
        while content.isEmpty, !decoder.isComplete { try await receive() }
        defer { content = [] }
        return content.isEmpty ? nil : content
    }

    /// The next line of the body without its line ending, or nil at its end.
    /// - Throws: `RefusedReply` for a status outside 2xx.
    func nextLine() async throws -> [UInt8]? {
        try await openStream()
        var end = content[start...].firstIndex(of: UInt8(ascii: "\n"))
        while end == nil, !decoder.isComplete {
            content.removeFirst(start)
            start = 0
            try checkSize("a line")
            let scanned = content.count
            try await receive()
            end = content[scanned...].firstIndex(of: UInt8(ascii: "\n"))
        }
        guard start < content.count else { return nil }
        let line = content[start..<(end ?? content.count)]
        start = min(line.endIndex + 1, content.count)
        return Array(line.last == UInt8(ascii: "\r") ? line.dropLast() : line)
    }

    private func openStream() async throws {
        try await open()
        guard decoder.head.isSuccess else { throw RefusedReply(reply: try await reply()) }
    }

    private func checkSize(_ subject: String) throws {
        let limit = request.limits.bodyBytesMax
        guard content.count > limit else { return }
        throw HTTPError(code: .tooLarge, message: "\(subject) from \(request.url) is longer than \(limit) bytes")
    }

    // MARK: - The connection

    /// Sends the request and reads the head of the response.
    private func open() async throws {
        guard connection == nil else { return }
        var rest = try encodedRequest()[...]
        deadline = request.limits.total.map { .now + $0 }
        let connection = try await connect()
        self.connection = connection
        var progress = ContinuousClock.now
        // The daemon may reject a request before it has read the body. Its response then explains why sending failed.
        while !rest.isEmpty, !decoder.hasHead {
            let sent: Int?
            do { sent = try connection.send(rest) } catch { break }
            if let sent {
                rest = rest.dropFirst(sent)
                progress = .now
            } else if try !receiveAvailable() {
                try await wait(orWritable: true, since: progress)
            }
        }
        while !decoder.hasHead { try await receive() }
    }

    private func connect() async throws -> UnixConnection {
        let end = ContinuousClock.now + request.limits.connect
        while true {
            try Task.checkCancellation()
            do { return try UnixConnection(path: socket) } catch {
                guard error.number == EAGAIN, .now < end else {
                    throw HTTPError(
                        code: .couldNotConnect,
                        message: "cannot connect to socket \(socket): \(errorText(error.number))")
                }
            }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    private func receive() async throws {
        let start = ContinuousClock.now
        while try !receiveAvailable() { try await wait(orWritable: false, since: start) }
    }

    /// Returns false if nothing has arrived.
    private func receiveAvailable() throws -> Bool {
        try Task.checkCancellation()
        if let deadline, .now >= deadline { throw HTTPError(code: .timeout, message: "the request timed out") }
        do {
            guard let count = try connection?.receive(into: &buffer) else { return false }
            if count == 0 { try decoder.finish() } else { try decoder.feed(buffer[..<count], body: &content) }
            // Only large responses pay for a large buffer.
            if count == buffer.count, count < 256 << 10 { buffer = [UInt8](repeating: 0, count: count * 4) }
            return true
        } catch {
            throw HTTPError(code: .connectionLost, message: "the response is truncated or is not HTTP")
        }
    }

    /// - Parameter progress: when the last byte was sent or received.
    private func wait(orWritable: Bool, since progress: ContinuousClock.Instant) async throws {
        let stallEnd = request.limits.stall.map { progress + $0 }
        if let stallEnd, .now >= stallEnd { throw HTTPError(code: .timeout, message: "the daemon stopped responding") }
        let end = [deadline, stallEnd].compactMap(\.self).min()
        do { try await connection?.wait(orWritable: orWritable, limit: end.map { $0 - .now }) } catch {
            throw CLIError(
                .general, "cannot start a thread: \(errorText(error.number))",
                hint: "check the limit on processes: ulimit -u")
        }
    }

    private func encodedRequest() throws -> [UInt8] {
        guard request.url.utf8.allSatisfy({ $0 > 32 && $0 < 127 }) else {
            throw HTTPError(
                code: .badRequest, message: "`\(request.url)` is not a valid path",
                hint: "percent-encode everything that is not printable ASCII")
        }
        var head = "\(request.method) \(request.url) HTTP/1.1\r\nHost: hivemind\r\n"
        for field in request.headers.fields {
            guard !field.name.isEmpty, (field.name + field.value).utf8.allSatisfy({ $0 >= 32 && $0 != 127 }) else {
                throw HTTPError(
                    code: .badRequest, message: "header `\(field.name)` contains a control character or has no name")
            }
            head += "\(field.name): \(field.value)\r\n"
        }
        var body: [UInt8] = []
        switch request.body {
        case .none: break
        case .bytes(let bytes): body = bytes
        case .file(let path):
            throw HTTPError(code: .badRequest, message: "cannot upload \(path) in a request for a stream")
        }
        if !body.isEmpty || ["POST", "PUT", "PATCH"].contains(request.method) {
            head += "Content-Length: \(body.count)\r\n"
        }
        return Array((head + "\r\n").utf8) + body
    }
}
