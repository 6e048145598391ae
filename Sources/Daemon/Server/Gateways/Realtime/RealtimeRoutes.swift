// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import ClusterAdmin
internal import DaemonSupport
package import HTTPAPI
internal import Model
internal import NIOCore
package import Telemetry

/// Adds metrics to the stream `/api/realtime/events`, and client messages to `/ws`.
package enum RealtimeRoutes {
    package static func extending(
        _ routes: [Route], _ backend: NodeBackend, status: NodeStatus, history: MetricHistory, gauges: NodeGauges
    )
        -> [Route]
    {
        // All streams share it, so that each sample is read and encoded once.
        let samples: SharedAnswers<Int64, ByteBuffer> = SharedAnswers(countMax: 4)
        return routes.map { route in
            if route.endpoint.path == MonitorAPI.webSocket.description.path {
                return route.mappingStream { events, request in
                    SocketCommands(events: events, backend: backend, history: history, api: request.api)
                }
            }
            guard route.endpoint.path == MonitorAPI.events.description.path else { return route }
            return route.mappingStream { events, request in
                guard try wantsMetrics(request) else { return events }
                return MetricsEvents(
                    events: events, backend: backend, node: status, gauges: gauges, requests: request.metrics,
                    samples: samples)
            }
        }
    }

    /// By default a client gets metrics unless it filters the events. Node metrics need cluster-wide access.
    private static func wantsMetrics(_ request: APIRequest) throws(Problem) -> Bool {
        guard request.query["metrics"] != nil else {
            return request.query["kind"] == nil && request.query["namespace"] == nil
        }
        guard try request.flag("metrics") else { return false }
        try request.permit(.read, .metrics)
        return true
    }
}
