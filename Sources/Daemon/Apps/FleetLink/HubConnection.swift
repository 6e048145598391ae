// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import FleetProtocol
internal import HTTPClient
internal import Model
internal import NodeMetrics
internal import Synchronization

/// The calls of the fleet protocol. Each throws a `FleetPlan.Failure` when the hub does not accept it.
final class HubConnection: Sendable {
    enum Call: String, CaseIterable { case register, heartbeat, status, commands, output, result }

    private struct State {
        var agentId: String
        var skewMilliseconds: Int64 = 0
        var lastContactAt: Timestamp?
        var latencyMilliseconds: Int?
    }

    /// The time limit of the registration for which a user waits.
    static let connectSeconds: Int = 15

    let link: StoredLink
    private let token: Secret
    private let durations: DurationHistogram
    private let state: Mutex<State>
    private let client = HTTPClient(
        userAgent: "hivemind/\(BuildInfo.version)", transfersMax: 8, proxies: .environment())

    init(_ link: StoredLink, token: Secret, durations: DurationHistogram) {
        (self.link, self.token, self.durations) = (link, token, durations)
        state = Mutex(State(agentId: link.agentId))
    }

    var agentId: String { state.withLock { $0.agentId } }
    var hubNow: Timestamp { Clock.now() + state.withLock { $0.skewMilliseconds } }
    var lastContactAt: Timestamp? { state.withLock { $0.lastContactAt } }
    var latencyMilliseconds: Int? { state.withLock { $0.latencyMilliseconds } }

    /// Adopts the id in the hub's reply, if it has one.
    func register(metadata: JSONValue, seconds: Int = 30) async throws {
        var body = Registration(id: agentId, name: link.name)
        (body.version, body.labels, body.metadata) = (BuildInfo.version, link.labels, metadata)
        (body.status, body.lastSeen, body.controlPlaneUrl) = (AgentState.registering.rawValue, Clock.now(), link.url)
        let reply: JSONValue = try json(await send(.register, "register", body: jsonText(body), seconds: seconds))
        guard let id = reply["agent_id"]?.text ?? reply["id"]?.text, Offer.isUsable(id: id) else { return }
        state.withLock { $0.agentId = id }
    }

    func heartbeat(_ status: AgentState, metadata: JSONValue?, seconds: Int = 10) async throws {
        var body = AgentHeartbeat(agentId: agentId, status: status)
        (body.clusterName, body.proxyStatus) = (link.name, "direct")
        (body.timestamp, body.metadata) = (Clock.now(), metadata)
        try await send(.heartbeat, "\(agentPath)/heartbeat", body: jsonText(body), seconds: seconds)
    }

    func report(_ status: ClusterStatus) async throws {
        try await send(.status, "\(agentPath)/status", body: jsonText(status), seconds: 15)
    }

    func report(_ result: CommandResult, of id: String) async throws {
        try await send(
            .result, "\(agentPath)/commands/\(percentEncoded(id))/result", body: jsonText(result), seconds: 30)
    }

    func report(_ output: PartialOutput, of id: String) async throws {
        try await send(
            .output, "\(agentPath)/commands/\(percentEncoded(id))/output", body: jsonText(output), seconds: 10)
    }

    func commands(waitSeconds: Int) async throws -> [Offer] {
        let path: String = "\(agentPath)/commands?wait=\(waitSeconds)"
        let reply: JSONValue = try json(await send(.commands, path, body: nil, seconds: waitSeconds + 10))
        var list: JSONValue = reply
        if case .object(let members) = reply { list = members["commands"] ?? .null }
        guard let commands = list == .null ? [] : list.array else { throw unusable("has no list of commands") }
        let (namespace, now): (String, Timestamp) = (link.namespace ?? ObjectKey.defaultNamespace, hubNow)
        return commands.compactMap { Offer($0, namespace: namespace, hubNow: now) }
    }

    private var agentPath: String { percentEncoded(agentId) }

    @discardableResult
    private func send(_ call: Call, _ path: String, body: String?, seconds: Int) async throws -> [UInt8] {
        var request = HTTPRequest(
            method: body == nil ? "GET" : "POST", url: "\(link.url)/api/v1/agents/\(path)",
            headers: ["Authorization": "Bearer \(token.text)", "Accept": "application/json"],
            limits: HTTPLimits(
                total: .seconds(seconds), stall: nil, bodyBytesMax: call == .commands ? 32 << 20 : 1 << 20),
            followsRedirects: false, trust: link.ca.map { .authorities($0) } ?? .system)
        if let body {
            request.headers.add("Content-Type", "application/json")
            request.body = .bytes(Array(body.utf8))
        }
        let start: Int64 = Clock.monotonic()
        func observe(_ result: String) {
            let labels: String = "call=\"\(call.rawValue)\",result=\"\(result)\""
            durations.observe(Double(Clock.monotonic() - start) / 1000, labels: labels)
        }
        let response: HTTPResponse
        do throws(HTTPError) { response = try await client.send(request) } catch {
            if error.code != .cancelled { observe("failure") }
            throw failure(error, url: request.url)
        }
        // The client's timeout does not count a suspend of the machine, after which the reply's commands may have expired.
        guard Clock.monotonic() - start < Int64(seconds + 5) * 1000 else { throw unusable("is too old") }
        // A hub without the optional call has not failed.
        if response.isSuccess || call != .output { observe(response.isSuccess ? "success" : "failure") }
        guard response.isSuccess else { throw failure(response, of: call) }
        let now: Timestamp = Clock.now()
        let skew: Int64? = response.headers["Date"].flatMap { HubClock.skew(header: $0, now: now) }
        state.withLock { state in
            (state.lastContactAt, state.skewMilliseconds) = (now, skew ?? 0)
            if call == .register || call == .heartbeat { state.latencyMilliseconds = Int(Clock.monotonic() - start) }
        }
        return response.body
    }

    /// An empty body counts as `null`.
    private func json(_ body: [UInt8]) throws -> JSONValue {
        if body.allSatisfy({ $0 <= 32 }) { return .null }
        guard let value = JSONValue(parsing: String(utf8: body)) else {
            throw unusable("is not JSON")
        }
        return value
    }

    // MARK: - Errors

    private static let urlHint: String = "check that the URL is that of the hub, and any proxy in front of it"

    private func unusable(_ fault: String) -> FleetPlan.Failure {
        FleetPlan.Failure(
            status: nil, Problem(.conflict, "the reply of the hub at \(link.url) \(fault)", hint: Self.urlHint))
    }

    private func failure(_ error: HTTPError, url: String) -> FleetPlan.Failure {
        if error.code == .tooLarge { return unusable("is too large") }
        // The client's message starts with the full URL.
        let parts: [Substring] = error.message.replacingBytes("\(url): ", with: "\n").split(separator: "\n")
        let cause: String = (error.code == .timeout ? "timeout: " : "") + shown(String(parts.last ?? ""))
        let hint: String? =
            switch error.code {
            case .tls: "check the hub's TLS certificate; for a private CA, connect with --ca-file FILE"
            case .libraryMissing: error.hint
            default: "check that the hub is running, and that the leader can reach it"
            }
        let detail: String = "cannot reach the hub at \(link.url): \(cause)"
        return FleetPlan.Failure(
            status: nil,
            Problem(error.code == .timeout ? .timeout : .conflict, detail, hint: hint).because(.hubUnreachable))
    }

    private func failure(_ response: HTTPResponse, of call: Call) -> FleetPlan.Failure {
        let body: JSONValue? = JSONValue(parsing: String(utf8: response.body))
        let reason: String? = ["detail", "error", "message"].compactMap { body?[$0]?.text }.first
        var detail: String = "the `\(call.rawValue)` call to the hub at \(link.url) failed"
        var hint: String = body?["hint"]?.text.map(shown) ?? "check the hub's log"
        switch response.status {
        case 401, 403:
            detail = "the hub rejected the token at \(link.url)"
            hint = "create a token with `hivemind-fleet token create`, and pass it to `hivemind fleet connect`"
        case 300..<400: hint = "redirects are not followed: connect to the hub's final URL"
        case 404, 405: hint = Self.urlHint
        case 502...504 where reason == nil: hint = "check that the hub is running behind its proxy or ingress"
        default: break
        }
        detail += " with HTTP status \(response.status)" + (reason.map { ": \(shown($0))" } ?? "")
        // The hub's status is not passed on, because a 401 would tell the client that its own token is invalid.
        var problem = Problem(.conflict, detail, hint: hint)
        if [401, 403].contains(response.status) { problem.cause = .hubDenied }
        return FleetPlan.Failure(status: response.status, problem)
    }

    /// A hub's text may repeat the token, and may contain control characters.
    private func shown(_ text: String) -> String {
        let scalars: [Unicode.Scalar] = Secret.hide([token], in: text).unicodeScalars.prefix(300).map {
            $0.properties.generalCategory == .control ? " " : $0
        }
        return String(String.UnicodeScalarView(scalars))
    }
}
