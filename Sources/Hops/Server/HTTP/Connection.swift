// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import NIOCore
internal import NIOHTTP1
internal import Synchronization

/// Answers the requests of one connection, one at a time.
final class Connection {
    private struct TooLarge: Error { var limit: Int64 }

    private static let collectedBytesMax = 512 << 20
    private static let reasons = [
        200: "OK", 202: "Accepted", 400: "Bad Request", 401: "Unauthorized", 403: "Forbidden", 404: "Not Found",
        405: "Method Not Allowed", 409: "Conflict", 413: "Content Too Large", 500: "Internal Server Error",
        503: "Service Unavailable", 504: "Gateway Timeout", 507: "Insufficient Storage",
    ]

    private let socket: Socket
    private let reader: RequestReader
    private let server: WebServer
    private let route: (RequestHead) -> Reception
    private var keepsAlive = true
    /// Whether all of the current request has been read, so that the next one can be found.
    private var isConsumed = false
    private var isHead = false
    private var isHTTP10 = false

    init(socket: Socket, server: WebServer, route: @escaping (RequestHead) -> Reception) {
        (self.socket, self.server, self.route) = (socket, server, route)
        reader = RequestReader(socket)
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

    private func readHead() throws -> RequestHead {
        var part = try reader.next()
        // The end of a request without a body may not have been read.
        if case .end = part { part = try reader.next() }
        guard case .head(let head) = part else { throw RequestReader.malformed }
        (isHead, isHTTP10) = (head.method == .HEAD, head.version == .http1_0)
        var headers: [String: String] = [:]
        for field in head.headers {
            let (name, value) = (field.name.lowercased(), field.value.trimmed)
            headers[name] = headers[name].map { "\($0), \(value)" } ?? value
        }
        // The decoder reads nothing after a request for an upgrade, which Java's client sends by default.
        keepsAlive = head.isKeepAlive && headers["upgrade"] == nil && head.method != .CONNECT
        guard
            let request = RequestHead(method: isHead ? "GET" : head.method.rawValue, target: head.uri, headers: headers)
        else {
            throw HopsError(.invalid, "the URL is not a correctly encoded path")
        }
        return request
    }

    private func respond(to request: RequestHead) throws -> WebResponse {
        let (encoding, declared) = (request.headers["transfer-encoding"], request.headers["content-length"])
        guard encoding == nil || (encoding?.lowercased() == "chunked" && declared == nil && !isHTTP10) else {
            throw RequestReader.malformed
        }
        let length = encoding == nil ? Int64(declared ?? "0") ?? .max : nil
        isConsumed = length == 0
        switch route(request) {
        case .respond(let response): return response
        case .collect(let limit, let respond):
            var body: [UInt8] = []
            defer { server.collectedBytes.subtract(body.count, ordering: .relaxed) }
            try readBody(of: request, length: length, limit: limit) { bytes in
                body += bytes
                let total = server.collectedBytes.add(bytes.count, ordering: .relaxed).newValue
                // Small requests, such as online reads, always pass.
                guard total <= Self.collectedBytesMax || body.count <= 1 << 16 else {
                    throw HopsError(.unreachable, "the server is busy", hint: "try again in a moment")
                }
            }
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
        var left = limit
        isConsumed = false
        while case .body(let bytes) = try reader.next() {
            left -= Int64(bytes.readableBytes)
            guard left >= 0 else { throw TooLarge(limit: limit) }
            try receive(Array(buffer: bytes))
        }
        isConsumed = true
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
