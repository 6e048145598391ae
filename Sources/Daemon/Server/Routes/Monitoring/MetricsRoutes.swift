// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import NodeMetrics
internal import Store
package import Telemetry

/// What was used, and where Prometheus finds more.
package enum MetricsRoutes {
    package static func routes(_ backend: NodeBackend, history: MetricHistory) -> [Route] {
        let reads = CallerPool(of: "metrics queries", capacity: 16)
        return [
            Route(MetricsAPI.range, reads: .local) { request in
                let slot = try await reads.take(for: request.caller, within: .seconds(10))
                defer { slot.release() }
                let index = backend.appliedIndex
                let view = try await history.metrics(try query(request, now: Clock.now()))
                return .encoded(view.json, index: index)
            },
            // As Prometheus wants it: a list and nothing around it.
            .get(MetricsAPI.targets, reads: .local) { request in
                let namespace = try request.namespaceFilter()
                return try await backend.state.read {
                    try ScrapeTarget.all($0.tasks(namespace: namespace), $0.nodes(seenFrom: backend.identity.id))
                }
            },
        ]
    }

    private static func query(_ request: APIRequest, now: Timestamp) throws(Problem) -> MetricQuery {
        let expression = try MetricExpression(request.query["name"] ?? "")
        // What nodes use is in no namespace.
        let showsNodes = request.caller.namespace == nil
        if let own = request.caller.namespace, expression.metrics.allSatisfy(\.isOfNodes) {
            throw Problem(
                .forbidden, "\(request.caller) is limited to namespace `\(own)` and may not read node metrics",
                hint: "query a task metric, such as hivemind_task_cpu_percent")
        }
        var step: Int64?
        if let text = request.query["step"] {
            guard let seconds = Int64(text) else {
                throw Problem(
                    .badRequest, "step \(Validation.shown(text)) is not a number",
                    hint: "specify seconds, as in step=60")
            }
            step = seconds
        }
        return MetricQuery(
            expression: expression,
            span: try MetricSpan(
                from: try seconds("from", request), to: try seconds("to", request), step: step,
                now: now.milliseconds / 1000),
            target: try request.query["target"].map { (text) throws(Problem) in try MetricTarget(text) },
            namespace: try request.namespaceFilter(), showsNodes: showsNodes)
    }

    private static func seconds(_ name: String, _ request: APIRequest) throws(Problem) -> Int64? {
        guard let text = request.query[name] else { return nil }
        if let seconds = Int64(text) { return seconds }
        guard let time = Timestamp(text) else {
            throw Problem(
                .badRequest, "\(name) \(Validation.shown(text)) is not a valid time",
                hint: "use a time such as 2026-03-01T12:30:05Z, or seconds since 1970")
        }
        return time.milliseconds / 1000
    }
}

extension MetricsAPI {
    static let targets = Endpoint<NoBody, [ScrapeTarget]>(
        .get, "/v1/metrics/targets", access: .read(.task), group: .apps, summary: "List Prometheus scrape targets")
}
