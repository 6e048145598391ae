// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import FleetLink
internal import FleetProtocol
internal import HTTPAPI
internal import HTTPTypes
internal import Idioms
internal import Model
internal import NIOCore
internal import Telemetry

/// The events of `/ws`, and the replies to its client's messages. Each message is a call of the API by the socket's caller,
/// so it is authorized and audited like a request.
struct SocketCommands: MessageAnswerer {
    private static let replyBytesMax: Int = 1 << 20

    let events: any BodySource
    let backend: NodeBackend
    let history: MetricHistory
    let api: LocalAPI

    var contentType: String { events.contentType }
    var isEndless: Bool { events.isEndless }
    var resumes: Bool { events.resumes }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await events.produce(to: writer, limits: limits)
    }

    func answer(_ message: String, from caller: Result<Caller, Problem>) async -> String {
        let json: JSONValue? = JSONValue(parsing: message)
        var reply: [String: JSONValue]
        do {
            let sender: Caller = try caller.get()
            reply = try await run(try SocketMessage(json), as: sender)
        } catch {
            let problem: Problem = error as? Problem ?? Problem(.internal, "\(error)")
            reply = ["type": "error", "status": .integer(Int64(problem.status)), "payload": Self.tree(problem)]
        }
        for key in ["id", "request_id"] { reply[key] = json?[key] }
        return JSONValue.object(reply).jsonText
    }

    private func run(_ message: SocketMessage, as caller: Caller) async throws -> [String: JSONValue] {
        var reply: [String: JSONValue]
        switch message.work {
        case .request(let method, let target, let body):
            reply = try await run(LocalCall(method, target, body: Array(body.utf8)), as: caller)
        case .fleetCommand(let type, let payload):
            let result: CommandResult = await DirectCommand.run(
                type: type, payload: payload, backend: backend, history: history, api: api, as: caller)
            reply = ["payload": Self.tree(result)]
        }
        reply["type"] = .text(message.kind.rawValue)
        return reply
    }

    private func run(_ call: LocalCall, as caller: Caller) async throws -> [String: JSONValue] {
        let reply: LocalReply = await api.call(call, as: caller, bytesMax: Self.replyBytesMax)
        try reply.check()
        guard !reply.isTruncated else {
            throw Problem(
                .payloadTooLarge, "the request succeeded, but its reply is larger than 1 MiB",
                hint: "request less data, or send the request over HTTP")
        }
        return ["status": .integer(Int64(reply.status)), "payload": payload(of: reply)]
    }

    private static func tree(_ value: some Encodable) -> JSONValue {
        (try? JSON.encode(value)).flatMap { JSONValue(parsing: String(utf8: $0)) } ?? .null
    }

    private func payload(of reply: LocalReply) -> JSONValue {
        let text: String = String(utf8: reply.body)
        if reply.headers[.contentType] == "application/x-ndjson" {
            return ["items": .array(text.split(separator: "\n").compactMap { JSONValue(parsing: String($0)) })]
        }
        guard !text.isEmpty else { return .null }
        let isJSON: Bool = reply.headers[.contentType]?.hasSuffix("json") ?? false
        return (isJSON ? JSONValue(parsing: text) : nil) ?? .text(text)
    }
}
