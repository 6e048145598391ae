// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// Paths that monitors know from node agents of PipeOps. Each says what other routes say, to whom they say it.
package enum MonitorRoutes {
    /// Lines of each task that a stream of logs begins with, unless it is told otherwise.
    private static let tailLines = 10

    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(MonitorAPI.health, reads: .local) { _ in
                let status = try await backend.status(), nodes = try await backend.nodes()
                return try .json(MonitorHealthView(status, nodes.items, at: Clock.now()), index: nodes.index)
            },
            Route(MonitorAPI.features, reads: .local) { _ in
                let status = try await backend.status()
                return try .json(MonitorFeaturesView(status, at: Clock.now()), index: status.appliedIndex)
            },
            Route(MonitorAPI.connectivity, reads: .local) { _ in
                let status = try await backend.status(), nodes = try await backend.nodes()
                return try .json(MonitorConnectivityView(status, nodes.items, at: Clock.now()), index: nodes.index)
            },
            Route(MonitorAPI.runtime, reads: .local) { request in
                let status = try await backend.status()
                let text = await backend.metrics() + request.metrics.text
                return try .json(
                    MonitorRuntimeView(status, metrics: text, at: Clock.now()), index: status.appliedIndex)
            },
            Route(MonitorAPI.logs, reads: .local) { request in
                var selection = try request.logSelection()
                // It goes on, unless an end was asked for.
                if request.query["follow"] == nil { selection.follow = selection.until == nil && !selection.isPrevious }
                if selection.tail == nil, selection.since == nil { selection.tail = tailLines }
                var reply = APIReply(.ok, index: await backend.appliedIndex())
                reply.headers[.cacheControl] = "no-store"
                reply.body = .stream(
                    LogStream(
                        lines: try await backend.logs(selection), follow: selection.follow, isEvents: true))
                return reply
            },
        ]
    }
}
