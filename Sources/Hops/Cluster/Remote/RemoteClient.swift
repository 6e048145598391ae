// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HTTPClient
internal import HopsFiles
public import HopsModel
internal import Model

/// A store behind `hops serve`.
public struct RemoteClient: StoreClient {
    /// Shorter than the time after which proxies usually close a quiet connection.
    private static let waitSeconds = 20

    public var project: String?
    /// The limit for a whole operation. Without one, the client waits as long as the server answers health checks.
    fileprivate var replyTimeout: Duration?
    private let watchdog: Watchdog
    private let host: String
    public let base: String
    public let apiKey: String?
    private let forward: PortForward?
    private let http = HTTPClient(userAgent: "hops/\(hopsVersion)", transfersMax: 64, proxies: .environment())

    /// The socket that leads to a store on a cluster.
    public var socketPath: String? { forward?.socketPath }

    /// - Parameter host: a URL, `HOST[:PORT]`, or the `hivemind://` address of a store on a cluster.
    public init(host: String, apiKey: String?, project: String?) throws {
        guard apiKey?.utf8.allSatisfy({ $0 > 32 && $0 < 127 }) ?? true else {
            throw HopsError(.invalid, "the API key must consist of visible ASCII characters")
        }
        (self.host, self.project) = (host, project)
        if let address = try ClusterAddress(host: host) {
            forward = try Cluster(address).forward(app: ClusterStore.app, port: ClusterStore.sessionPort)
            (base, self.apiKey) = ("http://localhost", nil)
        } else {
            (base, forward, self.apiKey) = (try Self.baseURL(host), nil, apiKey)
        }
        watchdog = Watchdog(base: base, socket: forward?.socketPath)
    }

    public func call<Request, Reply>(_ operation: Operation<Request, Reply>, _ request: Request) throws -> Reply {
        try call(operation.info, Value(encoding: request)).decode()
    }

    /// Runs an operation to its end. If the connection breaks while a job runs, the job continues on the server.
    public func call(_ operation: OperationInfo, _ request: Value, timeout: Duration = .seconds(120)) throws -> Value {
        var first = makeRequest(operation, request)
        first.headers["Prefer"] = "respond-async, wait=\(Self.waitSeconds)"
        first.limits.total = timeout
        let deadline = replyTimeout.map { ContinuousClock.now + $0 }
        var (status, reply) = try send(first, until: deadline)
        while status == 202 { (status, reply) = try poll(reply.decode(), until: deadline) }
        return reply
    }

    public func upload(_ path: String?) throws -> FileReference { try upload(path, name: path ?? "standard input") }

    public func upload(_ path: String?, name: String) throws -> FileReference {
        var request = makeRequest(ServerOperations.upload.info, .object([]))
        request.url += "?name=" + percentEncoded(name)
        request.headers["Content-Type"] = "application/octet-stream"
        request.limits.total = nil
        if let path, Files.isRegular(path), Files.size(path) > 0, access(path, R_OK) == 0 {
            request.body = .file(path: path)
            return try send(request).reply.decode()
        }
        // A pipe may pause for longer than the server waits, so it is read first.
        let copy = try NamelessFile()
        try Files.read(path) { try copy.writer.write($0) }
        try copy.writer.flush()
        request.body = .file(path: copy.path)
        return try withExtendedLifetime(copy) { try send(request).reply.decode() }
    }

    public func stream(_ file: FileReference, to receive: ([UInt8]) throws -> Void) throws {
        var request = makeRequest(ServerOperations.download.info, ["id": .text(file.id)])
        request.limits.total = nil
        let response = try explained { [request] in try await http.stream(request) }
        guard response.isSuccess else {
            throw failure(response.status, try explained { try await response.body.collect(bytesMax: 1 << 20) })
        }
        while let bytes = try explained({
            var chunks = response.body.makeAsyncIterator()
            return try await chunks.next()
        }) { try receive(bytes) }
    }

    private func poll(_ run: PendingRun, until deadline: ContinuousClock.Instant?) throws -> (status: Int, reply: Value)
    {
        let request = makeRequest(
            ServerOperations.run.info, try Value(encoding: RunRequest(id: run.id, wait: Self.waitSeconds)))
        var attemptsLeft = 10
        while true {
            var response: HTTPResponse?
            do {
                let received = try explained(until: deadline) { try await http.send(request) }
                response = received
                return try reply(in: received)
            } catch var error as HopsError where error.isTransient {
                // An error from the server is the outcome of the operation, so another attempt would not change it.
                if let response, (try? Value(json: response.body).decode(HopsError.self)) != nil { throw error }
                attemptsLeft -= 1
                error.hint = run.job.map { "run `hops job status \($0.name)` to see how the job ended" } ?? error.hint
                guard attemptsLeft > 0, error.code == .unreachable else { throw error }
                sleep(1)
            }
        }
    }

    private func makeRequest(_ operation: OperationInfo, _ request: Value) -> HTTPRequest {
        var members = (request.members ?? []).filter { !$0.value.isNull }
        let segments = operation.path.splitBytes(at: "/").map { segment in
            guard let index = members.firstIndex(where: { "{\($0.name)}" == segment }) else { return segment }
            // curl would take `.` and `..` for steps in the path.
            return percentEncoded(members.remove(at: index).value.plainText).replacingBytes(".", with: "%2E")
        }
        var http = HTTPRequest(
            method: operation.method.rawValue, url: base + "/" + segments.joined(separator: "/"),
            unixSocket: forward?.socketPath,
            limits: HTTPLimits(total: .seconds(120), stall: .seconds(120), bodyBytesMax: 1 << 30),
            followsRedirects: false)
        if operation.method == .get || operation.method == .delete {
            let pairs = members.flatMap { member in
                (member.value.list ?? [member.value]).map { "\(member.name)=\(percentEncoded($0.plainText))" }
            }
            if !pairs.isEmpty { http.url += "?" + pairs.joined(separator: "&") }
        } else {
            http.body = .bytes(Value.object(members).jsonBytes)
            http.headers["Content-Type"] = "application/json"
        }
        http.headers["Authorization"] = apiKey.map { "Bearer \($0)" }
        http.headers["Hops-Project"] = project.map { percentEncoded($0) }
        http.headers["Hops-User"] = percentEncoded(environmentValue("USER") ?? "local")
        return http
    }

    private func send(_ request: HTTPRequest, until deadline: ContinuousClock.Instant? = nil) throws -> (
        status: Int, reply: Value
    ) {
        try reply(in: explained(until: deadline) { try await http.send(request) })
    }

    private func reply(in response: HTTPResponse) throws -> (status: Int, reply: Value) {
        guard response.isSuccess, let reply = try? Value(json: response.body) else {
            throw failure(response.status, response.body)
        }
        return (response.status, reply)
    }

    private func failure(_ status: Int, _ body: [UInt8]) -> HopsError {
        if let error = try? Value(json: body).decode(HopsError.self) { return error }
        return HopsError(
            (502...504).contains(status) ? .unreachable : .failed,
            "`\(host)` did not respond like a hops server (HTTP status \(status))",
            hint: "check the address in --host, HOPS_HOST or ~/.hops/config")
    }

    private func explained<Result: Sendable>(
        until deadline: ContinuousClock.Instant? = nil, _ work: @escaping @Sendable () async throws -> Result
    ) throws -> Result {
        do { return try blocking { try await watchdog.run(until: deadline, work) } } catch is Watchdog.Expired {
            let limit = deadline == nil ? "\(Watchdog.healthTimeout.components.seconds)s" : "the timeout"
            throw HopsError(
                .timedOut, "the feature store at `\(host)` did not respond within \(limit)",
                hint: deadline == nil
                    ? "check the server with `hops status`; it may still finish the operation"
                    : "check the server with `hops status`, or set a longer --timeout")
        } catch let error as HopsError {
            if let cause = forward?.takeFailure() {
                throw HopsError(
                    [.notFound, .conflict, .failed].contains(cause.code) ? .unreachable : cause.code,
                    "cannot reach the feature store at `\(host)`: \(cause.message)",
                    hint: cause.code == .notFound ? "run `hops setup`, or use a local store with --store" : cause.hint)
            }
            throw HopsError(
                error.code == .failed && forward != nil ? .unreachable : error.code,
                "cannot reach the feature store at `\(host)`: \(error.message)",
                hint: error.hint ?? "check that the server is running; `hops job list` shows the jobs that it began")
        }
    }

    /// Without a scheme, names with a domain use TLS, so that a key does not cross the internet in clear text.
    public static func baseURL(_ host: String) throws -> String {
        let name = host.prefix { $0 != ":" && $0 != "/" }
        let isPlain = !name.contains(".") || name.allSatisfy { $0.isNumber || $0 == "." }
        var url = host.containsBytes("://") ? host : (isPlain ? "http://" : "https://") + host
        while url.hasByteSuffix("/") { url.removeLast() }
        guard url.hasBytePrefix("http://") || url.hasBytePrefix("https://"),
            url.utf8.allSatisfy({ $0 > 32 && $0 < 127 && !"?#@".utf8.contains($0) })
        else { throw HopsError(.invalid, "invalid host `\(host)`", hint: "write it as http://127.0.0.1:8080") }
        return url
    }
}

extension StoreClient {
    /// A client that waits this long for each operation of a server. It changes nothing for a local store.
    public func waiting(atMost timeout: Duration?) -> any StoreClient {
        guard var client = self as? RemoteClient else { return self }
        client.replyTimeout = timeout
        return client
    }
}
