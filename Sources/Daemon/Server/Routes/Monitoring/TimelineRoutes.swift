// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import Model
internal import Store

/// What happened and who did it.
package enum TimelineRoutes {
    private static let limitMax = 5_000

    package static func routes(_ backend: NodeBackend) -> [Route] {
        @Sendable func list(_ filter: TimelineFilter) async throws -> ItemList<TimelineView> {
            try await backend.list { try $0.timelineViews(filter) }
        }
        return [
            .list(EventAPI.timeline) { try await list(filter($0, actsOnly: false)) },
            .list(EventAPI.audit) { try await list(filter($0, actsOnly: true)) },
        ]
    }

    private static func filter(_ request: APIRequest, actsOnly: Bool) throws(Problem) -> TimelineFilter {
        var filter = TimelineFilter(
            namespace: try request.namespaceFilter(), app: try request.app(), since: try time("since", request),
            until: try time("until", request), actsOnly: actsOnly)
        filter.includesAudit = Authorization.mayAudit(request.caller)
        if let limit = try request.limit(atMost: limitMax) { filter.limit = limit }
        return filter
    }

    private static func time(_ name: String, _ request: APIRequest) throws(Problem) -> Timestamp? {
        guard let text = request.query[name] else { return nil }
        guard let time = Timestamp(text) else {
            throw Problem(
                .badRequest, "\(name) \(Validation.shown(text)) is not a valid time",
                hint: "use a time such as 2026-03-01T12:30:05Z"
            )
        }
        return time
    }
}

extension StateView {
    /// Newest first.
    func timelineViews(_ filter: TimelineFilter) throws -> [TimelineView] {
        try timeline(filter).map { row in
            var view: TimelineView = TimelineView(
                at: row.at, kind: row.kind, namespace: row.namespace.isEmpty ? nil : row.namespace, name: row.name,
                app: row.app, actor: row.actor, what: row.what, detail: row.detail, times: row.times, index: row.index)
            view.address = row.address
            return view
        }
    }
}
