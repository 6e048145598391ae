// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import HTTPTypes
internal import Logs
internal import Model
internal import NIOCore
internal import Store

/// The log of one pod as plain text, with the query parameters of Kubernetes.
struct PodLogs: BodySource {
    static let endpoint: Endpoint<NoBody, RawBody> = Endpoint(
        .get, "/api/k8s/logs/{namespace}/{pod}", access: .read(.task), group: .events,
        summary: "Read the log of a pod as text",
        query: ["container", "follow", "previous", "sinceSeconds", "sinceTime", "tailLines", "timestamps"],
        replyType: "text/plain")

    let lines: LogLines
    let isEndless: Bool
    let showsTimes: Bool

    var contentType: String { "text/plain; charset=utf-8" }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        for try await batch in lines where !batch.isEmpty {
            var buffer: ByteBuffer = ByteBuffer()
            for line in batch {
                if showsTimes { buffer.writeString("\(line.at) ") }
                buffer.writeString((line.notice.map { "hivemind: \($0)" } ?? line.text) + "\n")
            }
            try await writer.write(buffer)
        }
    }

    static func reply(to request: APIRequest, _ backend: NodeBackend, _ logs: AppLogs) async throws -> APIReply {
        let namespace: String = request.names["namespace"] ?? ""
        try Validation.name(namespace, kind: "namespace")
        // The server has only checked the namespace in the query.
        try Authorization.judge(request.caller, .read, .task, namespace: namespace)
        var selection: LogSelection = LogSelection(
            namespace: namespace, targets: [try await target(request, in: namespace, backend)])
        (selection.follow, selection.isPrevious) = (try request.flag("follow"), try request.flag("previous"))
        if selection.isPrevious { selection.follow = false }
        selection.tail = try count(request, "tailLines") ?? count(request, "tail") ?? count(request, "lines")
        if let seconds = try count(request, "sinceSeconds", max: 1_000_000_000) {
            selection.since = Timestamp(milliseconds: Clock.now().milliseconds - Int64(seconds) * 1000)
        } else if let text = request.query["sinceTime"] {
            guard let time = Timestamp(text) else {
                throw Problem(
                    .badRequest, "sinceTime \(Validation.shown(text)) is not an RFC 3339 time",
                    hint: "use a time such as 2026-03-01T12:30:05Z")
            }
            selection.since = time
        }
        let showsTimes: Bool = try request.flag("timestamps")
        var reply: APIReply = APIReply(.ok, index: backend.appliedIndex)
        reply.body = .stream(
            PodLogs(lines: try await logs.read(selection), isEndless: selection.follow, showsTimes: showsTimes))
        return reply
    }

    /// The pod's name is a task id. An app or a replica, such as `web` or `web.2`, is accepted too.
    private static func target(_ request: APIRequest, in namespace: String, _ backend: NodeBackend) async throws
        -> LogSelection.Target
    {
        let pod: String = request.names["pod"] ?? "", container: String? = request.query["container"]
        let task: TaskRow? = try await backend.state.read { try $0.task(TaskID(pod)) }
        guard let task, task.app.namespace == namespace else {
            var target: LogSelection.Target = try LogSelection.Target(pod[...])
            target.service = container ?? target.service
            return target
        }
        guard container.map({ task.spec.containerNames.contains($0) }) ?? true else {
            throw Problem(
                .badRequest, "pod `\(pod)` has no container \(Validation.shown(container ?? ""))",
                hint: "use \(task.spec.containerNames.joined(separator: ", "))")
        }
        return LogSelection.Target(service: container, task: pod)
    }

    private static func count(_ request: APIRequest, _ name: String, max: Int = 1_000_000) throws(Problem) -> Int? {
        guard let text = request.query[name] else { return nil }
        guard let count = Int(text), (0...max).contains(count) else {
            throw Problem(.badRequest, "\(name) \(Validation.shown(text)) is not a number between 0 and \(max)")
        }
        return count
    }
}
