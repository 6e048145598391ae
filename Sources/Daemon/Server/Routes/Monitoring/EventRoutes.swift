// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
package import ClusterAdmin
package import HTTPAPI
internal import HTTPTypes
internal import Idioms
internal import Model
package import Telemetry
package import VolumeData

/// What changes, from any index that is still kept.
package enum EventRoutes {
    package static func routes(
        _ backend: NodeBackend, status: NodeStatus, volumes: ClusterVolumes, history: MetricHistory, jobs: JobReports
    ) -> [Route] {
        // All streams share it, so that each update is read and encoded once.
        let news = OverviewNews(events: Events(backend, volumes: volumes, jobs: jobs), node: status, history: history)
        return [
            Route(EventAPI.stream, reads: .local) { request in try await follow(request, backend, news) },
            Route(ManagerAPI.events, reads: .local) { request in
                try await follow(request, backend, news, isForManagers: true)
            },
            Route(MonitorAPI.events, reads: .local) { request in try await follow(request, backend, news) },
            Route(MonitorAPI.webSocket, reads: .local) { request in
                guard request.headers[.upgrade] != nil else {
                    throw Problem(
                        .badRequest, "this endpoint accepts only WebSocket connections",
                        hint: "open it as a WebSocket, or use GET /v1/events")
                }
                return try await follow(request, backend, news)
            },
        ]
    }

    private static func follow(
        _ request: APIRequest, _ backend: NodeBackend, _ news: OverviewNews, isForManagers: Bool = false
    ) async throws -> APIReply {
        let filter = try request.eventFilter()
        let now = backend.appliedIndex
        // Without a position to resume from, the stream begins now.
        let start = try request.resumePosition() ?? EventPosition(index: now)
        let first = try await news.events.events(after: start, limit: EventStream.pageEventsMax)
        var reply = APIReply(.ok, index: now)
        reply.headers[.cacheControl] = "no-store"
        if try request.flag("overview") {
            let audience = OverviewNews.Audience(
                filter: filter, isBound: request.caller.namespace != nil,
                mayAudit: Authorization.mayAudit(request.caller))
            reply.body = .stream(
                OverviewStream(backend: backend, news: news, audience: audience, start: start, first: first))
        } else {
            reply.body = .stream(
                EventStream(
                    backend: backend, events: news.events, caller: request.caller, filter: filter, start: start,
                    first: first,
                    isForManagers: isForManagers))
        }
        return reply
    }
}

extension APIRequest {
    /// `Last-Event-ID`, which a client that reconnects sends, else `?after=`.
    func resumePosition() throws(Problem) -> EventPosition? {
        let given =
            headers[.lastEventID].map { ("Last-Event-ID", $0) } ?? query["after"].map { ("after", $0) }
        guard let (name, text) = given, !text.isEmpty else { return nil }
        guard let position = EventPosition(text) else {
            throw Problem(
                .badRequest, "\(name) \(Validation.shown(text)) is not an event ID",
                hint: "specify the ID of the last event received, such as 57 or 57.2")
        }
        return position
    }

    /// `?kind=app,task` and `?namespace=`.
    func eventFilter() throws(Problem) -> EventFilter {
        var filter = EventFilter(kinds: nil, namespace: try namespaceFilter())
        guard let text = query["kind"] else { return filter }
        let kinds = text.parts(between: ",").map(String.init)
        if let unknown = kinds.first(where: { !EventView.kinds.contains($0) }) {
            throw Problem(
                .badRequest, "unknown event kind \(Validation.shown(unknown))",
                hint: "use one or more of \(EventView.kinds.joined(separator: ","))")
        }
        filter.kinds = Set(kinds)
        return filter
    }
}
