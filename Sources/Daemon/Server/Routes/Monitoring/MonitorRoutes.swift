// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
package import ClusterAdmin
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Logs
internal import Model
internal import Replication
package import Telemetry

/// Paths that monitors know from node agents of PipeOps. Each says what other routes say, to whom they say it.
package enum MonitorRoutes {
    /// Lines of each task that a stream of logs begins with, unless it is told otherwise.
    private static let tailLines = 10

    package static func routes(_ backend: NodeBackend, status node: NodeStatus, gauges: NodeGauges, logs: AppLogs)
        -> [Route]
    {
        let connectivity: ConnectivityChecks = ConnectivityChecks(backend: backend, node: node)
        return [
            Route(MonitorAPI.health, reads: .local) { request in
                let status = try await node.status(visibleIn: request.caller.namespace),
                    nodes = try await Nodes(backend).nodes()
                var view: MonitorHealthView = MonitorHealthView(status, nodes.items, at: Clock.now())
                let hub: HubState = await HubState.read(request.api)
                view.controlPlane = hub.view(for: request.caller)
                if hub.state == "error" {
                    view.problems.append("the cluster is not connected to its fleet hub")
                    view.status = .degraded
                }
                // These are node metrics, which need cluster-wide access.
                if request.caller.namespace == nil {
                    let streams: (all: Int, webSockets: Int) = request.metrics.openStreams
                    view.connections = .init(
                        sockets: ProcessUsage.sockets(), streams: streams.all, websockets: streams.webSockets)
                    view.process = ProcessUsage.current()
                }
                return try .json(view, index: nodes.index)
            },
            Route(MonitorAPI.features, reads: .local) { request in
                let status = try await node.status(visibleIn: request.caller.namespace)
                var view: MonitorFeaturesView = MonitorFeaturesView(status, at: Clock.now())
                for name in ["k8s_proxy", "websocket_commands"] { view.features[name] = true }
                view.features["control_plane"] = await HubState.read(request.api).isConfigured
                return try .json(view, index: status.appliedIndex)
            },
            .get(MonitorAPI.connectivity, reads: .local) { try await connectivity.view($0) },
            Route(MonitorAPI.runtime, reads: .local) { request in
                let status = try await node.status(visibleIn: request.caller.namespace)
                let text = await gauges.metrics() + request.metrics.text
                return try .json(
                    MonitorRuntimeView(status, metrics: text, at: Clock.now()), index: status.appliedIndex)
            },
            Route(MonitorAPI.logs, reads: .local) { request in
                var selection = try request.logSelection()
                if let text = request.query["label"] ?? request.query["labelSelector"] {
                    selection.labels = try LabelSelector(text)
                }
                // It goes on, unless an end was asked for.
                if request.query["follow"] == nil { selection.follow = selection.until == nil && !selection.isPrevious }
                if selection.tail == nil, selection.since == nil { selection.tail = tailLines }
                var reply = APIReply(.ok, index: backend.appliedIndex)
                reply.headers[.cacheControl] = "no-store"
                reply.body = .stream(
                    LogStream(
                        lines: try await logs.read(selection), follow: selection.follow, isEvents: true))
                return reply
            },
        ]
    }
}
