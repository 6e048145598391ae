// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import FoundationEssentials
public import HTTPClient
internal import HopsCluster
internal import HopsFiles
public import HopsModel

/// A synchronous HTTP client of one service. Each failure becomes one clear error. Redirects are not followed.
public struct ServiceHTTP: Sendable {
    /// A nil value leaves the parameter out.
    public typealias Query = [(String, String?)]

    public let address: ServiceAddress
    /// Sent with each request. They start with the service's token or password as `Authorization`.
    public var headers: HTTPHeaders = ["Accept": "application/json"]
    public var bodyBytesMax = 32 << 20
    private let client: HTTPClient
    private let trust: HTTPRequest.Trust

    public init(_ address: ServiceAddress) throws {
        self.address = address
        let isLocal = address.workload != nil || address.foundBy == "name"
        client = HTTPClient(userAgent: "hops/\(hopsVersion)", proxies: isLocal ? .none : .environment())
        trust = try address.caFile.map { .authorities(try Files.text($0)) } ?? .system
        headers["Authorization"] =
            address.token.map { "Bearer \($0)" }
            ?? address.user.map { "Basic " + Data("\($0):\(address.password ?? "")".utf8).base64EncodedString() }
    }

    /// The JSON of a successful reply.
    /// - Parameter path: starts with a slash. Put users' text in with `segment`.
    public func json(_ method: String, _ path: String, query: Query = [], body: Value? = nil) throws -> Value {
        try json(of: send(method, path, query: query, body: body))
    }

    /// The elements of a successful reply that must be a JSON list.
    public func list(_ path: String, query: Query = []) throws -> [Value] {
        guard let items = try json("GET", path, query: query).list else { throw unexpected() }
        return items
    }

    /// The reply, whatever its status is.
    public func send(_ method: String, _ path: String, query: Query = [], body: Value? = nil) throws -> HTTPResponse {
        try send(request(method, path, query: query, body: body))
    }

    public func send(_ request: HTTPRequest) throws -> HTTPResponse {
        try explained { try await client.send(request) }
    }

    /// Passes on a successful reply in chunks. The timeout limits each pause, not the whole transfer.
    public func stream(_ path: String, query: Query, each receive: ([UInt8]) throws -> Void) throws {
        var request = try request("GET", path, query: query)
        request.limits.total = nil
        let reply = try explained { [request] in try await client.stream(request) }
        if !reply.isSuccess {
            let body = try explained { try await reply.body.collect(bytesMax: 1 << 20) }
            try check(HTTPResponse(status: reply.status, headers: reply.headers, body: body, url: reply.url))
        }
        while let bytes = try explained({
            var chunks = reply.body.makeAsyncIterator()
            return try await chunks.next()
        }) { try receive(bytes) }
    }

    /// Reads a paged list. It fails if a cursor repeats, or if the list has not ended within the timeout.
    /// - Parameter page: reads the page at a cursor, and returns the next cursor or nil.
    public func paging<Cursor: Hashable>(from first: Cursor, _ page: (Cursor) throws -> Cursor?) throws {
        var (cursor, seen) = (first, Set([first]))
        let deadline = ContinuousClock.now + address.timeout
        while let next = try page(cursor) {
            guard seen.insert(next).inserted else { throw unexpected("the same page twice") }
            guard .now < deadline, seen.count <= 100_000 else { throw endlessPages }
            cursor = next
        }
    }

    /// Reads a list that may take longer than the timeout. The timeout starts again whenever the end comes closer.
    /// - Parameter page: reads the next page, and returns how many items remain, or nil at the end.
    public func pagingToAnnouncedEnd(_ page: () throws -> Int64?) throws {
        var (fewest, deadline) = (Int64.max, ContinuousClock.now + address.timeout)
        while let remaining = try page() {
            if remaining < fewest { (fewest, deadline) = (remaining, .now + address.timeout) }
            guard .now < deadline else { throw endlessPages }
        }
    }

    private var endlessPages: HopsError {
        HopsError(
            .timedOut, "\(address.subject) was still sending pages after \(seconds)",
            hint: "request less, or raise --timeout")
    }

    public func request(_ method: String, _ path: String, query: Query = [], body: Value? = nil) throws -> HTTPRequest {
        let prefix = address.path.splitBytes(at: "/").map { "/" + $0.percentEncoded }.joined()
        let pairs = query.compactMap { name, value in value.map { "\(name.percentEncoded)=\($0.percentEncoded)" } }
        let origin = "\(address.scheme)://" + ServiceURL.address(host: address.host, port: address.port)
        let limit = address.timeout
        var request = HTTPRequest(
            method: method, url: origin + prefix + path + (pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&")),
            headers: headers, body: body.map { .bytes($0.jsonBytes) } ?? .none, unixSocket: try address.socketPath(),
            limits: HTTPLimits(connect: limit, total: limit, stall: limit, bodyBytesMax: bodyBytesMax),
            followsRedirects: false, trust: trust)
        if body != nil { request.headers["Content-Type"] = "application/json" }
        return request
    }

    /// Users' text as one segment of a path. The text `..` stays a name.
    public static func segment(_ text: String) -> String {
        text == "." || text == ".." ? text.replacingBytes(".", with: "%2E") : text.percentEncoded
    }

    public func json(of response: HTTPResponse) throws -> Value {
        try check(response)
        guard let value = try? Value(json: response.body) else {
            throw unexpected(Self.isHTML(response.body) ? "an HTML page" : "a reply that is not JSON")
        }
        return value
    }

    /// Throws unless the status is 2xx. The error quotes the service's own reason.
    public func check(_ response: HTTPResponse) throws {
        guard !response.isSuccess else { return }
        let (status, prefix) = (response.status, address.kind.variablePrefix)
        let detail = "(HTTP \(status))" + (reason(in: response.body).map { ": \($0)" } ?? "")
        switch status {
        case 300..<400: throw unexpected("a redirect (HTTP \(status))")
        case 401, 403:
            let what = status == 403 ? "denied the request" : "requires valid credentials"
            throw HopsError(
                status == 401 ? .unauthenticated : .denied, "\(address.subject) \(what) \(detail)",
                hint: "set \(prefix)_USER and \(prefix)_PASSWORD, or \(prefix)_TOKEN")
        case 400..<500 where Self.isHTML(response.body): throw unexpected("an HTML page (HTTP \(status))")
        case 400..<500:
            let codes: [Int: HopsError.Code] = [400: .invalid, 404: .notFound, 409: .conflict, 422: .invalid]
            throw HopsError(codes[status] ?? .failed, "\(address.subject) rejected the request \(detail)")
        default:
            throw HopsError(
                (502...504).contains(status) ? .unreachable : .failed, "\(address.subject) failed \(detail)",
                hint: "check the service's log")
        }
    }

    /// The error for a reply that this kind of service does not send.
    /// - Parameter reply: completes "sent ...".
    public func unexpected(_ reply: String = "a reply of an unexpected form") -> HopsError {
        HopsError(.failed, "\(address.subject) sent \(reply)", hint: addressHint)
    }

    public static func isHTML(_ body: [UInt8]) -> Bool { body.first { $0 > 32 } == UInt8(ascii: "<") }

    private var addressHint: String {
        "check that this is the address of its API (found by \(address.foundBy)); --url sets another"
    }

    private var seconds: String { "\(address.timeout / .seconds(1)) s".replacingBytes(".0 ", with: " ") }

    private func reason(in body: [UInt8]) -> String? {
        func message(_ value: Value) -> String? {
            if case .text(let text) = value { return text }
            let names = [
                "root_cause", "reason", "message", "detail", "msg", "error", "errors", "RemoteException", "title",
            ]
            return (value.list ?? names.compactMap { value[$0] }).lazy.compactMap(message).first
        }
        guard !Self.isHTML(body) else { return nil }
        let text = (try? Value(json: body)).map(message) ?? String(decoding: body.prefix(4096), as: UTF8.self)
        return text?.splitBytes(at: "\n").first.map { String(address.redacted($0.trimmed).prefix(300)) }
    }

    private func explained<Reply: Sendable>(_ work: @escaping @Sendable () async throws -> Reply) throws -> Reply {
        do { return try waitForTask(work) } catch let error as HTTPError {
            throw address.forwardingFailure() ?? failure(error)
        }
    }

    private func failure(_ error: HTTPError) -> HopsError {
        func unreachable(_ reason: String, hint: String? = nil) -> HopsError {
            HopsError(.unreachable, "cannot reach \(address.subject): \(reason)", hint: hint ?? addressHint)
        }
        switch error.code {
        case .timeout:
            return HopsError(
                .timedOut, "\(address.subject) did not respond within \(seconds)",
                hint: "check `hops status`, or raise --timeout")
        case .couldNotConnect:
            return unreachable(error.isHostUnknown ? "the host name is unknown" : "it accepts no connection")
        case .connectionLost: return unreachable("it closed the connection, or does not speak \(address.scheme)")
        case .tls:
            return unreachable(
                "TLS failed:" + (error.message.splitBytes(at: ":").last ?? ""),
                hint: "check the scheme, or set \(address.kind.variablePrefix)_CA_FILE to its CA certificate")
        case .tooLarge:
            return HopsError(
                .failed, "\(address.subject) sent more than \(bodyBytesMax >> 20) MiB", hint: "request less")
        default: return HopsError(.failed, address.redacted(error.message), hint: error.hint)
        }
    }
}
