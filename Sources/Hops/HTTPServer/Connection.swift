// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import Synchronization

/// Answers the requests of one connection, one at a time (RFC 9112). It rejects every ambiguous message.
final class Connection {
    private struct TooLarge: Error { var limit: Int64 }

    private static let malformed = HopsError(.invalid, "the request is not valid HTTP/1.1")
    private static let reasons = [
        200: "OK", 202: "Accepted", 400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found",
        405: "Method Not Allowed", 409: "Conflict", 413: "Content Too Large", 500: "Internal Server Error",
        503: "Service Unavailable", 504: "Gateway Timeout", 507: "Insufficient Storage",
    ]

    private let socket: Socket
    private let server: WebServer
    private let route: (RequestHead) -> Reception
    private var keepsAlive = true
    /// Whether all of the current request has been read, so that the next one can be found.
    private var isConsumed = false
    private var isHead = false
    private var isHTTP10 = false

    init(socket: Socket, server: WebServer, route: @escaping (RequestHead) -> Reception) {
        (self.socket, self.server, self.route) = (socket, server, route)
    }

    func serve() {
        do { while keepsAlive { try answerRequest() } } catch { return }
        socket.linger()
    }

    /// - Throws: if nothing more can be sent.
    private func answerRequest() throws {
        (isConsumed, isHead) = (false, false)
        var isCounted = false
        defer { if isCounted { server.requests.subtract(1, ordering: .relaxed) } }
        let response: WebResponse
        do {
            let request = try readHead()
            server.requests.add(1, ordering: .relaxed)
            isCounted = true
            response = try respond(to: request)
        } catch let error as Socket.Closed {
            throw error
        } catch let error as TooLarge {
            let message = "the request is larger than the server's limit of \(error.limit) bytes"
            response = WebResponse(error: HopsError(.invalid, message), status: 413)
        } catch { response = WebResponse(error: error) }
        keepsAlive = keepsAlive && isConsumed
        if let stream = response.stream, !isHead { try send(stream, of: response) } else { try send(response) }
    }

    private var deadline: ContinuousClock.Instant { .now + .seconds(Socket.patienceSeconds) }

    private func readHead() throws -> RequestHead {
        var line = try socket.readLine(deadline: deadline)
        if line.isEmpty { line = try socket.readLine(deadline: deadline) }
        let words = line.utf8.split(separator: 32, omittingEmptySubsequences: false).map { String(Substring($0)) }
        guard words.count == 3, words[2] == "HTTP/1.1" || words[2] == "HTTP/1.0" else { throw Self.malformed }
        (isHead, isHTTP10) = (words[0] == "HEAD", words[2] == "HTTP/1.0")
        let headers = try readFields()
        let options = headers["connection"]?.lowercased().split { $0 == "," || $0 == " " } ?? []
        keepsAlive = !options.contains("close") && (!isHTTP10 || options.contains("keep-alive"))
        guard let request = RequestHead(method: isHead ? "GET" : words[0], target: words[1], headers: headers) else {
            throw HopsError(.invalid, "the URL is not a correctly encoded path")
        }
        return request
    }

    /// Reads headers or trailers, up to the empty line.
    private func readFields() throws -> [String: String] {
        var (fields, bytesLeft) = ([String: String](), 1 << 16)
        let deadline = deadline
        while case let line = try socket.readLine(deadline: deadline).utf8, !line.isEmpty {
            bytesLeft -= line.count + 64
            guard bytesLeft >= 0 else { throw HopsError(.invalid, "the headers of the request are too large") }
            guard let colon = line.firstIndex(where: { $0 == 58 || $0 <= 32 || $0 > 126 }), line[colon] == 58,
                colon > line.startIndex
            else { throw Self.malformed }
            let name = String(Substring(line[..<colon])).lowercased()
            let value = String(decoding: line[line.index(after: colon)...], as: UTF8.self).trimmed
            fields[name] = fields[name].map { "\($0), \(value)" } ?? value
        }
        return fields
    }

    private func respond(to request: RequestHead) throws -> WebResponse {
        let (encoding, declared) = (request.headers["transfer-encoding"], request.headers["content-length"])
        guard encoding == nil || (encoding?.lowercased() == "chunked" && declared == nil && !isHTTP10) else {
            throw Self.malformed
        }
        let length = try encoding == nil ? Self.size(declared ?? "0", radix: 10) : nil
        isConsumed = length == 0
        switch route(request) {
        case .respond(let response): return response
        case .collect(let limit, let respond):
            var body: [UInt8] = []
            try readBody(of: request, length: length, limit: limit) { body += $0 }
            return try respond(body)
        case .stream(let limit, let receiver):
            try readBody(of: request, length: length, limit: limit, into: receiver.receive)
            return try receiver.finish()
        }
    }

    /// - Parameter length: nil for a chunked body.
    private func readBody(of request: RequestHead, length: Int64?, limit: Int64, into receive: ([UInt8]) throws -> Void)
        throws
    {
        guard length ?? 0 <= limit else { throw TooLarge(limit: limit) }
        if !isHTTP10, request.headers["expect"]?.lowercased() == "100-continue" {
            try socket.write(Array("HTTP/1.1 100 Continue\r\n\r\n".utf8))
        }
        if let length {
            try socket.read(length, into: receive)
        } else {
            var left = limit
            while case let size = try Self.size(socket.readLine(deadline: deadline).prefix { $0 != ";" }, radix: 16),
                size > 0
            {
                guard size <= left else { throw TooLarge(limit: limit) }
                left -= size
                try socket.read(size, into: receive)
                guard try socket.readLine(deadline: deadline).isEmpty else { throw Self.malformed }
            }
            _ = try readFields()
        }
        isConsumed = true
    }

    private static func size(_ text: some StringProtocol, radix: Int) throws -> Int64 {
        // `Int64` would accept a sign.
        guard let size = Int64(text, radix: radix), text.utf8.first ?? 0 >= 48 else { throw malformed }
        return size
    }

    private func send(_ response: WebResponse) throws {
        let head = head(of: response, framing: "Content-Length: \(response.body.count)\r\n")
        try socket.write(isHead ? head : head + response.body)
    }

    private func send(_ stream: WebResponse.Stream, of response: WebResponse) throws {
        if isHTTP10 { keepsAlive = false }
        var unsent = head(of: response, framing: isHTTP10 ? "" : "Transfer-Encoding: chunked\r\n")
        func write(_ bytes: [UInt8]) throws {
            defer { unsent = [] }
            let size = Array("\(String(bytes.count, radix: 16))\r\n".utf8)
            try socket.write(isHTTP10 ? unsent + bytes : unsent + size + bytes + [13, 10])
        }
        do {
            try stream { if !$0.isEmpty { try write($0) } }
        } catch {
            // After the head, only the missing last chunk can tell the client that the body is incomplete.
            guard !unsent.isEmpty else { throw error }
            return try send(WebResponse(error: error))
        }
        try write([])
    }

    private func head(of response: WebResponse, framing: String) -> [UInt8] {
        var text = "HTTP/1.1 \(response.status) \(Self.reasons[response.status] ?? "")\r\n" + framing
        for (name, value) in response.headers { text += "\(name): \(value)\r\n" }
        text += "X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n"
        text += keepsAlive ? "Connection: keep-alive\r\n\r\n" : "Connection: close\r\n\r\n"
        return Array(text.utf8)
    }
}
