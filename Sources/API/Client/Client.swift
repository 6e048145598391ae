// SPDX-License-Identifier: Apache-2.0
public import APIModel
internal import FoundationEssentials
public import Model
internal import Synchronization

/// A decoded answer together with the bytes it came as: `-o json` shows those.
public struct Answer<Value: Sendable>: Sendable {
    public var value: Value
    public var body: [UInt8]
    public var status: Int
    /// Id of the operation to follow, from `Location: /v1/operations/{id}`.
    public var operation: String?

    public init(value: Value, body: [UInt8], status: Int, operation: String? = nil) {
        self.value = value
        self.body = body
        self.status = status
        self.operation = operation
    }
}

/// Shows each warning of the daemon once, and notes once that a node without a leader sends old state.
final class Staleness: Sendable {
    private let isSaid = Mutex(false)
    private let warned = Mutex<Set<String>>([])
    private let show: @Sendable (String) -> Void

    init(show: @escaping @Sendable (String) -> Void) { self.show = show }

    func note(_ reply: APIReply) {
        for part in (reply.headers["hivemind-warning"] ?? "").split(separator: ",") {
            guard let text = percentDecoded(part), !text.unicodeScalars.contains(where: { $0.value < 32 }),
                warned.withLock({ $0.insert(text).inserted })
            else { continue }
            show("warning: \(text)")
        }
        guard let text = reply.headers["hivemind-leaderless-milliseconds"], let milliseconds = Int64(text),
            milliseconds >= 1_000,
            !isSaid.withLock({ said in
                defer { said = true }; return said
            })
        else { return }
        show("note: this node has had no leader for \(milliseconds / 1_000) s, so the output may be out of date")
    }
}

/// Calls the endpoints of a Hivemind daemon, over its socket or over TLS.
///
///     let client = try Client.connect()
///     for app in try await client.call(AppAPI.list).value.items { print(app.name) }
///     _ = try await client.call(AppAPI.scale, "web", body: ScaleRequest(service: nil, replicas: 3))
public struct Client: Sendable {
    /// Query parameters in order. A nil value leaves the parameter out.
    public typealias Query = [(String, String?)]

    /// The daemon sends something every 5 s; after this long it is taken for dead.
    static let eventSilence = Duration.seconds(20)

    public let transport: any Transport
    /// Nil leaves the choice to the daemon.
    public let namespace: String?
    /// Makes a suggested command reach the same namespace.
    package var namespaceFlag: String { namespace.map(ObjectKey.flag) ?? "" }
    /// The namespace whose images and registry logins are meant, or `ScopedName.cluster`. Nil leaves it to the daemon.
    public var imageOwner: String?
    /// The daemon grants each request no more than this, even if the caller has more permissions.
    public var limits: CallerLimits?
    /// Decides whether to repeat, with the caller's confirmation, a request that would put a second server on the files of
    /// a database. It throws the error to report instead.
    public var confirmSharedWrites: (@Sendable (_ refusal: CLIError) throws -> Void)?
    private var staleness: Staleness?
    /// Nil lets the client write to a cluster of any version.
    package var versionCheck: VersionCheck?

    /// - Parameter note: receives a warning for the user, at most once, if a node without a leader sends old state.
    public init(transport: any Transport, namespace: String?, note: (@Sendable (String) -> Void)? = nil) {
        staleness = note.map { Staleness(show: $0) }
        self.transport = transport
        self.namespace = namespace
    }

    /// Without the note on staleness, for callers that wait for a leader.
    public var silent: Client {
        var client = self
        client.staleness = nil
        return client
    }

    /// Calls an endpoint without a request body and decodes the reply.
    /// - Parameters:
    ///   - parameters: one for each `{name}` in the endpoint's path, not yet percent-encoded.
    ///   - query: pairs with a nil value are left out.
    /// - Throws: `CLIError` if the daemon cannot be reached, rejects the request or sends a reply of another type.
    public func call<Reply: Codable & Sendable>(
        _ endpoint: Endpoint<some Decodable & Sendable, Reply>, _ parameters: any PathParameter...,
        query: Query = [], headers: [String: String] = [:], timeout: Duration? = .seconds(60)
    ) async throws -> Answer<Reply> {
        try decode(
            try await send(request(endpoint.description, parameters, query: query, headers: headers, timeout: timeout)))
    }

    /// Calls an endpoint with a JSON body and decodes the reply.
    public func call<Body: Codable & Sendable, Reply: Codable & Sendable>(
        _ endpoint: Endpoint<Body, Reply>, _ parameters: any PathParameter..., query: Query = [], body: Body,
        headers: [String: String] = [:], timeout: Duration? = .seconds(60)
    ) async throws -> Answer<Reply> {
        let request = request(
            endpoint.description, parameters, query: query, body: try .json(body), headers: headers, timeout: timeout)
        return try decode(try await send(request))
    }

    /// Like `call`, but does not decode the reply, which may be empty.
    public func send(
        _ endpoint: Endpoint<some Decodable & Sendable, some Decodable & Sendable>, _ parameters: any PathParameter...,
        query: Query = [], body: APIRequest.Body = .none, headers: [String: String] = [:],
        timeout: Duration? = .seconds(60)
    ) async throws -> APIReply {
        try await send(
            request(endpoint.description, parameters, query: query, body: body, headers: headers, timeout: timeout))
    }

    /// Like `call` with a JSON body, but does not decode the reply, which may be empty.
    public func send<Body: Codable & Sendable>(
        _ endpoint: Endpoint<Body, some Decodable & Sendable>, _ parameters: any PathParameter...,
        query: Query = [], body: Body, headers: [String: String] = [:], timeout: Duration? = .seconds(60)
    ) async throws -> APIReply {
        try await send(
            request(
                endpoint.description, parameters, query: query, body: try .json(body), headers: headers,
                timeout: timeout))
    }

    /// Sends a request that `request` built.
    /// - Throws: `CLIError` for any status outside 2xx.
    public func send(_ request: APIRequest) async throws -> APIReply {
        if request.needsSupportedCluster { try await requireSupportedCluster() }
        let reply = try await transport.send(request)
        guard reply.isSuccess else {
            let error: CLIError = Self.error(reply, request)
            guard error.cause == .sharedWrites, request.headers[SharedWriteConsent.header] == nil,
                let confirmSharedWrites
            else { throw error }
            try confirmSharedWrites(error)
            var confirmed: APIRequest = request
            confirmed.headers[SharedWriteConsent.header] = SharedWriteConsent.confirmation
            return try await send(confirmed)
        }
        staleness?.note(reply)
        if request.method != "GET", let run = DryRun.current {
            try run.note(reply)
            return DryRun.reply
        }
        return reply
    }

    /// Decodes the JSON body of a reply.
    public func decode<Value: Decodable & Sendable>(_ reply: APIReply) throws -> Answer<Value> {
        if reply == DryRun.reply { throw DryRun.Ended() }
        do {
            let value = try JSON.decode(Value.self, from: Data(reply.body))
            return Answer(value: value, body: reply.body, status: reply.status, operation: reply.operation)
        } catch {
            throw CLIError(
                .general, "cannot parse the daemon's response: \(error)",
                hint: "run `hivemind version` to compare the versions of the daemon and the CLI")
        }
    }

    /// Log lines as they come, with the JSON they came as.
    /// - Parameters:
    ///   - app: nil for those that the query names.
    ///   - endpoint: where lines are that are of no single app.
    ///   - pause: called when each line that has come was handed over.
    public func logs(
        app: String?, from endpoint: Endpoint<NoBody, RawBody> = TaskAPI.logs, _ query: Query, timeout: Duration?,
        pause: () -> Void = {},
        each: (AppLogLine, UnsafeRawBufferPointer) throws -> Void
    ) async throws {
        var cutter = LogLineCutter()
        let request = request(
            (app == nil ? endpoint : AppAPI.logs).description, app.map { [$0] } ?? [], query: query, timeout: timeout)
        try await pieces(request) { piece in
            defer { pause() }
            try cutter.take(piece, each: each)
        }
        try cutter.finish(each: each)
        pause()
    }

    /// The body of an answer in pieces.
    public func pieces(
        _ endpoint: Endpoint<NoBody, RawBody>, _ parameters: any PathParameter..., query: Query = [],
        timeout: Duration?, silence: Duration? = nil,
        each: ([UInt8]) throws -> Void
    ) async throws {
        var request = request(endpoint.description, parameters, query: query, timeout: timeout)
        request.silence = silence
        try await pieces(request, each: each)
    }

    private func pieces(_ request: APIRequest, each: ([UInt8]) throws -> Void) async throws {
        do {
            for try await piece in transport.pieces(request) { try each(piece) }
        } catch let refused as RefusedReply {
            throw Self.error(refused.reply, request)
        }
    }

    /// Frames of the event stream as they come, until the daemon ends it.
    public func events(
        after position: String?, _ query: Query, each: (EventFrame) throws -> Void
    ) async throws {
        var request = self.request(EventAPI.stream.description, query: [("after", position)] + query, timeout: nil)
        request.silence = Self.eventSilence
        var reader = EventFrame.Reader()
        do {
            for try await line in transport.lines(request) {
                if let frame = reader.take(line) { try each(frame) }
            }
        } catch let refused as RefusedReply {
            throw Self.error(refused.reply, request)
        }
    }

    /// Builds a request, for callers that choose the endpoint at run time or change the request before they send it.
    public func request(
        _ endpoint: EndpointDescription, _ parameters: [any PathParameter] = [], query: Query = [],
        body: APIRequest.Body = .none,
        headers: [String: String] = [:], timeout: Duration? = .seconds(60)
    ) -> APIRequest {
        let method = endpoint.method.rawValue, path = endpoint.path(with: parameters)
        let dry: [(String, String?)] = method == "GET" ? [] : DryRun.current?.query ?? []
        let pairs = ([("namespace", namespace), ("owner", imageOwner)] + query + dry).compactMap { name, value in
            value.map { "\(name)=\(percentEncoded($0))" }
        }
        var headers = headers
        if let limits { headers[CallerLimits.header] = limits.text }
        if case .bytes = body { headers["Content-Type"] = "application/json" }
        if case .file = body { headers["Content-Type"] = "application/x-tar" }
        var request: APIRequest = APIRequest(
            method: method, path: pairs.isEmpty ? path : "\(path)?\(pairs.joined(separator: "&"))",
            headers: headers, body: body, timeout: timeout)
        request.needsSupportedCluster = VersionCheck.applies(to: endpoint.access)
        return request
    }
}

extension APIReply {
    fileprivate var operation: String? {
        guard let location = headers["location"], let slash = location.lastIndex(of: "/"),
            location[..<slash].hasSuffix("/operations")
        else { return nil }
        return String(location[location.index(after: slash)...])
    }
}

extension Client {
    /// A problem read leniently: a newer daemon may know more codes than this program.
    private struct ProblemReply: Decodable {
        var code: String?
        var title: String?
        var detail: String?
        var hint: String?
        var requestId: String?
        var registry: String?
        var cause: Problem.Cause?
        var subject: Problem.Subject?
        var owner: Problem.Subject?
    }

    /// The table from problems to exit codes.
    public static func error(_ reply: APIReply, _ request: APIRequest) -> CLIError {
        guard let problem = try? JSON.decode(ProblemReply.self, from: Data(reply.body)),
            let text = problem.detail ?? problem.title
        else {
            // Not a problem document: something else answered, and its status is all there is to say.
            return CLIError(
                exitStatus(code: nil, status: reply.status),
                "\(request.method) \(request.path) returned HTTP status \(reply.status)",
                hint: "check that this is the socket of a Hivemind daemon, and compare versions with `hivemind "
                    + "version`")
        }
        let code = problem.code.flatMap { Problem.Code(rawValue: $0) }
        var hint = problem.hint ?? code.flatMap { Hints.problem($0) }
        if code == .internal, let id = problem.requestId { hint = "search the daemon's log for request \(id)" }
        var error = CLIError(
            exitStatus(code: code, status: reply.status), text, hint: hint ?? Hints.generic, code: problem.code)
        error.registry = problem.registry
        error.cause = problem.cause
        error.subject = problem.subject
        error.owner = problem.owner
        error.isAnswerLost = code == .timeout
        return error
    }

    /// The exit status for a problem code, or for the HTTP status if the code is unknown.
    public static func exitStatus(code: Problem.Code?, status: Int) -> CLIExitStatus {
        switch code {
        case .badRequest, .invalidName, .invalidSpec: return .usage
        case .notFound, .imageNotFound: return .notFound
        case .conflict, .preconditionFailed, .portConflict, .volumeInUse, .imageInUse: return .conflict
        case .unauthenticated: return .authentication
        case .forbidden, .registryDenied: return .permission
        case .timeout: return .timeout
        case .methodNotAllowed, .imageInvalid, .registryUnreachable, .payloadTooLarge, .busy, .noLeader, .noSpace,
            .runtimeUnavailable, .providerUnreachable, .compacted, .internal:
            return .general
        case nil: break
        }
        switch status {
        case 401: return .authentication
        case 403: return .permission
        case 404: return .notFound
        case 409, 412: return .conflict
        case 408, 504: return .timeout
        default: return .general
        }
    }
}
