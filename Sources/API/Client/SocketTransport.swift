// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HTTPClient
internal import Model

/// HTTP over the daemon's unix socket.
public struct SocketTransport: Transport {
    public let socket: String
    /// What it shows there; nil where whoever opens the socket needs nothing.
    private let identity: IdentityFile?
    private let uploader = HTTPClient(userAgent: userAgent, transfersMax: 4)
    private static let userAgent = "hivemind/\(BuildInfo.version)"

    public init(socket: String, identity: IdentityFile? = nil) {
        self.socket = socket
        self.identity = identity
    }

    public func send(_ request: APIRequest) async throws -> APIReply {
        do {
            guard case .file = request.body else { return try await exchange(request).reply() }
            return APIReply(try await uploader.send(upload(request)))
        } catch let error as HTTPError {
            throw describe(error, request)
        }
    }

    public func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        guard case .file = request.body else { return stream(request) { try await $0.nextLine() } }
        let lines: LineIterator = LineIterator(uploader.lines(upload(request)).makeAsyncIterator())
        return AsyncThrowingStream {
            do { return try await lines.next() } catch let error as HTTPError {
                if error.code == .status, let response = error.response {
                    throw RefusedReply(reply: APIReply(response))
                }
                throw describe(error, request)
            }
        }
    }

    public func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        stream(request) { try await $0.nextPiece() }
    }

    private func stream(
        _ request: APIRequest, next: @escaping @Sendable (SocketExchange) async throws -> [UInt8]?
    ) -> AsyncThrowingStream<[UInt8], any Error> {
        let exchange = exchange(request)
        return AsyncThrowingStream {
            do { return try await next(exchange) } catch let error as HTTPError { throw describe(error, request) }
        }
    }

    /// libcurl streams files and pipes. The time to load it does not matter for an upload.
    private func upload(_ request: APIRequest) -> HTTPRequest {
        var http = httpRequest(request, base: "http://hivemind")
        http.unixSocket = socket
        return http
    }

    private func exchange(_ request: APIRequest) -> SocketExchange {
        var http = httpRequest(request, base: "")
        if http.headers["User-Agent"] == nil { http.headers["User-Agent"] = Self.userAgent }
        return SocketExchange(http, socket: socket)
    }

    private func httpRequest(_ request: APIRequest, base: String) -> HTTPRequest {
        var http = request.http(base: base)
        if let token = identity?.token { http.headers["Authorization"] = "Bearer \(token)" }
        return http
    }

    private func describe(_ error: HTTPError, _ request: APIRequest) -> any Error {
        switch error.code {
        case .couldNotConnect: return SocketProbe.explain(socket: socket, otherwise: error.message)
        case .timeout:
            return CLIError.lostAnswer(
                .timeout, "timed out waiting for the daemon to respond to \(request.method) \(request.path)",
                hint: "check `hivemind status` and the daemon's log, then try again")
        case .connectionLost:
            return CLIError.lostAnswer(
                .connection, "lost the connection to the daemon during \(request.method) \(request.path)",
                hint: "check `hivemind status`; the change may or may not have been applied")
        case .cancelled: return CancellationError()
        default: return CLIError(.general, error.message, hint: error.hint)
        }
    }
}

extension APIRequest {
    /// - Parameter base: scheme and host.
    func http(base: String) -> HTTPRequest {
        var fields = HTTPHeaders()
        for (name, value) in headers.sorted(on: \.key) { fields.add(name, value) }
        let bytes: HTTPRequest.Body =
            switch body {
            case .none: .none
            case .bytes(let bytes): .bytes(bytes)
            case .file(let path): .file(path: path)
            }
        return HTTPRequest(
            method: method,
            url: "\(base)\(path)",
            headers: fields,
            body: bytes,
            // A pull takes minutes without a byte: only the whole has a limit, and the silence of streams that send
            // something at short intervals.
            limits: HTTPLimits(connect: .seconds(5), total: timeout, stall: silence, bodyBytesMax: 64 << 20),
            followsRedirects: false
        )
    }
}

extension APIReply {
    init(_ response: HTTPResponse) {
        var headers: [String: String] = [:]
        for field in response.headers.fields { headers[field.name.lowercased()] = field.value }
        self.init(status: response.status, headers: headers, body: response.body)
    }
}

/// Lets a `@Sendable` closure, which is called by one reader at a time, pull from an iterator.
actor LineIterator {
    private var iterator: AsyncThrowingStream<[UInt8], any Error>.Iterator?

    init(_ iterator: sending AsyncThrowingStream<[UInt8], any Error>.Iterator) { self.iterator = iterator }

    func next() async throws -> [UInt8]? {
        guard var iterator else { return nil }
        self.iterator = nil
        let line = try await iterator.next(isolation: self)
        if line != nil { self.iterator = iterator }
        return line
    }
}

/// Explains why a connection to a socket fails.
enum SocketProbe {
    static func explain(socket path: String, otherwise text: String) -> CLIError {
        let directory: String = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        // A dev cluster keeps this file beside the sockets of its nodes.
        let isDevNode: Bool = access("\(directory)/cluster.json", F_OK) == 0
        let devHint: String? = isDevNode ? Hints.deadDevNode(directory: directory) : nil
        return switch connectError(path) {
        case EACCES, EPERM:
            CLIError(
                .permission, "permission denied on the daemon's socket \(path)",
                hint: "run as root: `sudo hivemind …`")
        case ENOENT:
            CLIError(
                .connection, "the daemon is not running: socket \(path) does not exist",
                hint: devHint ?? Hints.noSocket)
        case ECONNREFUSED:
            CLIError(
                .connection, "the daemon is not running: nothing is listening on \(path)",
                hint: devHint ?? Hints.startDaemon)
        default: CLIError(.connection, text, hint: devHint ?? Hints.startDaemon)
        }
    }

    /// errno of a connect, 0 when it worked.
    private static func connectError(_ path: String) -> Int32 {
        do { _ = try UnixConnection(path: path) } catch { return error.number }
        return 0
    }
}
