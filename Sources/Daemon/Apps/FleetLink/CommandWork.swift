// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import FleetProtocol
internal import FoundationEssentials
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Replication
internal import Store

/// Runs commands as requests to the cluster's API, which authorizes and audits them.
struct CommandWork: Sendable {
    private static let logLinesMax: Int = 10_000
    private static let logBytesMax: Int = 4 << 20
    private static let taskIdLength: Int = 12

    let api: LocalAPI
    var caller: Caller
    let status: StatusReader
    let dataDirectory: String
    /// Replaces the API's hint for a viewer, which cannot name the link's settings.
    var operatorHint: String?
    /// Gets the build log and the progress of a change.
    var output: CommandOutput?

    private var defaultNamespace: String { caller.namespace ?? ObjectKey.defaultNamespace }

    /// Runs a command that changes nothing.
    func read(_ offer: Offer) async throws -> CommandResult {
        do {
            switch CommandType(rawValue: offer.type) {
            case .getResources:
                let text: String = try jsonText(await status.completed(try await status.objects()))
                guard text.utf8.count > FleetLimits.outputBytesMax else { return .success(text) }
                return .failure("the status is larger than 1 MiB; use the status that the cluster reports")
            case .command: return try await logs(JSONValue(parsing: offer.payload) ?? .null)
            case .request: return try await request(offer)
            case .plan:
                let reply: LocalReply = try await send(offer, key: nil)
                let lines: [String] =
                    try offer.decoded(PlanPayload.self).planned() == .rollback
                    ? PlanLines.of(try reply.json(PlanLines.Rollback.self))
                    : PlanLines.of(try reply.json(AppPlanView.self))
                return .success(lines.joined(separator: "\n"))
            default:
                let known: String = CommandType.allCases.map(\.rawValue).joined(separator: ", ")
                return .failure("unknown command type \(Validation.shown(offer.type)); the types are \(known)")
            }
        } catch let problem as Problem { return .failure(explained(problem)) } catch {
            // A hub may offer a command only once, so every error needs a result.
            try Task.checkCancellation()
            return .failure(failureText(error))
        }
    }

    /// Makes a change and waits for its end.
    /// - Parameter deadline: monotonic milliseconds.
    /// - Throws: a transient `Problem`, after which the change may or may not have been made.
    func change(_ offer: Offer, key: String?, until deadline: Int64) async throws -> CommandResult {
        let outcome: Result<Applied.Effect, Problem>
        var notes: [String] = []
        do {
            if offer.type == CommandType.request.rawValue { return try await request(offer) }
            let reply: LocalReply = try await send(offer, key: key)
            try reply.check()
            // The reply to a `delete` has no body.
            if let app = try? reply.json(AppView.self) { notes = PlanLines.of(app.losses) + PlanLines.of(app.warnings) }
            let remarks: [Substring] = (reply.headers[.hivemindWarning] ?? "").split(separator: ",")
            notes += remarks.compactMap { percentDecoded($0) }.map { "warning: \($0)" }
            let operation: Substring? = reply.location?.split(separator: "/").last
            outcome = .success(operation.map { .rollout(id: String($0), created: false) } ?? .changed)
        } catch let problem as Problem where !problem.isTransient { outcome = .failure(explained(problem)) }
        var result: CommandResult = try await follow(offer, outcome, until: deadline)
        if !notes.isEmpty { result.output = (notes + [result.output].compactMap { $0 }).joined(separator: "\n") }
        return result
    }

    /// Sends the request of a command that changes or plans an app.
    private func send(_ offer: Offer, key: String?) async throws -> LocalReply {
        var command: AppCommand = try AppCommand(offer, namespace: defaultNamespace)
        // For another namespace, the deploy itself is denied and audited.
        if command.type == .deploy, command.key.namespace == caller.namespace ?? command.key.namespace {
            let path: String = "/v1/apps/\(command.key.name)?namespace=\(command.key.namespace)"
            let current: LocalReply = await api.call(LocalCall("GET", path), as: caller)
            if current.status != 404 {
                command = try AppCommand(offer, namespace: defaultNamespace, deployed: try current.json(AppView.self))
            }
        }
        func call(archive: String?) async -> LocalReply {
            var call: LocalCall = command.call
            call.archive = archive
            return await NodeBackend.$writeKey.withValue(key) { await api.call(call, as: caller) }
        }
        var rest: ByteBuffer? = command.archive.map { ByteBuffer(bytes: $0) }
        guard rest != nil else { return await call(archive: nil) }
        return try await withThrowingDiscardingTaskGroup { [app = command.key] group in
            defer { group.cancelAll() }
            if offer.lane != nil {
                group.addTask { [start = Clock.now()] in await copyBuildLog(of: app, since: start) }
            }
            return try await api.withUpload(
                of: caller, in: dataDirectory, declaredBytes: nil, next: { rest.take() }, call)
        }
    }

    /// Returns when its task is cancelled.
    private func copyBuildLog(of app: ObjectKey, since start: Timestamp) async {
        var position = ""
        while let output, (try? await Task.sleep(for: .milliseconds(500))) != nil {
            let target = "/v1/apps/\(app.name)/build-log?namespace=\(app.namespace)\(position)"
            let reply = await api.call(LocalCall("GET", target), as: caller)
            // Until the build starts, there is no log or that of an earlier build.
            guard let log = try? reply.json(BuildLogView.self), log.startedAt >= start else { continue }
            output.append(log.text)
            position = "&id=\(percentEncoded(log.id))&after=\(log.end)"
        }
    }

    /// Waits for the end of a change whose request had this outcome.
    func follow(_ offer: Offer, _ outcome: Result<Applied.Effect, Problem>, until deadline: Int64) async throws
        -> CommandResult
    {
        let command: AppCommand
        var operation: String?
        do throws(Problem) {
            command = try AppCommand(offer, namespace: defaultNamespace)
            if case .failure(let problem) = outcome, problem.code == .notFound, command.type == .delete {
                return .success("app `\(command.key)` does not exist")
            }
            if case .failure(let problem) = outcome, problem.code == .preconditionFailed {
                // The deploy has met a concurrent change, and an earlier leader may have repeated it with another key.
                return .failure("the command was interrupted, so its outcome is unknown; it was not run again")
            }
            if case .rollout(let id, _) = try outcome.get() { operation = id }
        } catch { return .failure(error) }
        var (pause, state): (Int64, String) = (50, "its state is unknown")
        while true {
            do {
                switch try await progress(of: command, operation: operation) {
                case .ended(let result): return result
                case .waiting(let text):
                    if text != state { output?.append("\(text)\n") }
                    state = text
                case .rollingOut(let id):
                    operation = id
                    continue
                }
            } catch let problem as Problem {
                guard problem.isTransient else { return .failure(problem) }
            }
            guard Clock.monotonic() < deadline else {
                return .failure("\(command.subject) did not finish in time, and continues in the cluster: \(state)")
            }
            try await Task.sleep(for: .milliseconds(pause))
            pause = min(pause * 2, 500)
        }
    }

    private func progress(of command: AppCommand, operation: String?) async throws -> AppCommand.Progress {
        if let operation {
            let view: OperationView = try await get("/v1/operations/\(operation)", command.key).json(OperationView.self)
            return command.progress(of: view)
        }
        let reply: LocalReply = await get("/v1/apps/\(command.key.name)", command.key)
        return command.progress(of: reply.status == 404 ? nil : try reply.json(AppView.self))
    }

    private func explained(_ problem: Problem) -> Problem {
        guard let operatorHint, problem.cause == .needsOperator else { return problem }
        return Problem(.forbidden, problem.detail, hint: operatorHint)
    }

    private func get(_ path: String, _ app: ObjectKey) async -> LocalReply {
        await api.call(LocalCall("GET", "\(path)?namespace=\(app.namespace)&consistency=local"), as: caller)
    }

    private func request(_ offer: Offer) async throws -> CommandResult {
        let payload: RequestPayload = try offer.decoded(RequestPayload.self)
        guard payload.path.hasPrefix("/") else { throw Problem(.badRequest, "`path` must start with /") }
        var target: String = payload.path
        let query: Substring = target.drop { $0 != "?" }.dropFirst()
        if let namespace = caller.namespace,
            !query.split(separator: "&").contains(where: { $0.hasPrefix("namespace=") })
        {
            target += "\(target.contains("?") ? "&" : "?")namespace=\(namespace)"
        }
        let call = LocalCall(payload.method.uppercased(), target, body: Array((payload.body?.jsonText ?? "").utf8))
        let reply: LocalReply = await api.call(call, as: caller, bytesMax: FleetLimits.outputBytesMax)
        var result = CommandResult(success: true)
        do { try reply.check() } catch let problem as Problem { result = .failure(explained(problem)) }
        result.output = String(utf8: reply.body)
        result.metadata = ["status": .integer(Int64(reply.status)), "truncated": .bool(reply.isTruncated)]
        return result
    }

    private func logs(_ payload: JSONValue) async throws -> CommandResult {
        guard payload["type"]?.text == "logs" else {
            return .failure(
                "unsupported command \(Validation.shown(payload["type"]?.text ?? "")); only `logs` is supported")
        }
        func target(_ field: String) -> String? { payload["target"]?[field]?.text?.nilIfEmpty }
        guard let name = target("name") else { return .failure("invalid payload: `target.name` is required") }
        let given: String = payload.member(["args", "lines"]).plainText
        guard let lines = Int(given.isEmpty ? "100" : given), lines >= 0 else {
            return .failure("invalid payload: `args.lines` must be a number of lines")
        }
        var query: String = "namespace=\(percentEncoded(target("namespace") ?? defaultNamespace))"
        query += "&tail=\(min(lines, Self.logLinesMax))"
        // A pod's name is APP-TASK. The API also accepts the start of an id, which could match a task of another app.
        let task: String = percentEncoded(String(name.split(separator: "-").last ?? ""))
        if target("type") == "pod", task.count == Self.taskIdLength {
            let reply: LocalReply = await logReply("/v1/logs?\(query)&task=\(task)")
            if reply.status != 404 { return try Self.text(of: reply) }
        }
        if let service = target("container") { query += "&service=\(percentEncoded(service))" }
        return try Self.text(of: await logReply("/v1/apps/\(percentEncoded(name))/logs?\(query)"))
    }

    private func logReply(_ target: String) async -> LocalReply {
        await api.call(LocalCall("GET", target), as: caller, bytesMax: Self.logBytesMax)
    }

    private static func text(of reply: LocalReply) throws -> CommandResult {
        try reply.check()
        let end: Int = reply.body.lastIndex(of: UInt8(ascii: "\n")) ?? 0
        let lines: [AppLogLine] = try AppLogLine.lines(of: String(utf8: reply.body[..<end]))
        let text: String = lines.map { ($0.notice.map { "hivemind: \($0)" } ?? $0.text) + "\n" }.joined()
        let kept: Int = FleetLimits.outputBytesMax - 100
        guard reply.isTruncated || text.utf8.count > kept else { return .success(text) }
        return .success(
            String(utf8: text.utf8.prefix(kept)) + "\n[truncated: request fewer lines]\n")
    }
}
