// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import Model
internal import NodeMetrics
internal import SizingPlan
internal import Store
internal import Telemetry

/// Reads the usage of an app's services from the metrics of all nodes.
struct UsageReader: Sendable {
    struct Usage: Sendable {
        var services: [String: UsageHistory] = [:]
        var silent: [SilentNode] = []
    }

    /// The older part of a window. It is costly to read and changes only when `end` moves, every five minutes.
    struct Past: Sendable {
        var app: Timestamp
        var window: Int64
        var end: Int64
        var usage: Usage
    }

    let backend: NodeBackend
    let history: MetricHistory

    /// The last 10 to 15 minutes come in steps of 10 seconds, and the rest in steps of at least five minutes.
    /// - Parameter past: the result of an earlier call, which is reused while it is current.
    func usage(of app: AppRow, window: Int64, now: Int64, past: inout Past?) async throws -> Usage {
        // A deleted app of the same name may have left metrics.
        let start: Int64 = min(now - 1, max(now - window, app.createdAt.milliseconds / 1000))
        let boundary: Int64 = (now - 600) / 300 * 300
        let recent: Usage = try await read(app.key, from: max(start, boundary), to: now, step: 10, now: now)
        guard start < boundary else { return recent }
        if past?.end != boundary || past?.window != window || past?.app != app.createdAt
            || past?.usage.silent.map(\.node) != recent.silent.map(\.node)
        {
            let step: Int64 = ((boundary - start) / 86_401 + 1) * 300
            let usage: Usage = try await read(app.key, from: start, to: boundary, step: step, now: now)
            past = Past(app: app.createdAt, window: window, end: boundary, usage: usage)
        }
        var all: Usage = past?.usage ?? Usage()
        for (name, history) in recent.services { all.services[name, default: UsageHistory()].append(history) }
        all.silent = recent.silent + all.silent.filter { old in !recent.silent.contains { $0.node == old.node } }
        return all
    }

    private func read(_ app: ObjectKey, from: Int64, to: Int64, step: Int64, now: Int64) async throws -> Usage {
        let span: MetricSpan = try MetricSpan(from: from, to: to, step: step, now: now)
        var usage: Usage = Usage()
        let metrics: [(Metric, WritableKeyPath<UsageHistory, [UsageHistory.Sample]>, Double)] = [
            (.taskCPU, \.cpu, 10), (.taskMemoryMost, \.memory, 1), (.taskThrottled, \.throttled, 0.01),
        ]
        let queries: [MetricQuery] = try metrics.map {
            MetricQuery(
                expression: try MetricExpression("max by (service) (\($0.0.rawValue){app=\"\(app.name)\"})"),
                span: span, namespace: app.namespace, showsNodes: false)
        }
        for (index, view) in try await answers(to: queries) {
            let (_, samples, scale) = metrics[index]
            for series in view.series {
                guard let service = series.labels["service"] else { continue }
                usage.services[service, default: UsageHistory()][keyPath: samples] = series.points.map { point in
                    let start: Int64 = Int64(point[0])
                    let seconds: Int64 = min(start + span.step, to) - max(start, from)
                    return UsageHistory.Sample(start: start, seconds: max(10, seconds), value: point[1] * scale)
                }
            }
            usage.silent += (view.silent ?? []).filter { new in !usage.silent.contains { $0.node == new.node } }
        }
        usage.silent.sort { $0.node < $1.node }
        return usage
    }

    /// Concurrently, so that an unreachable node costs one timeout.
    private func answers(to queries: [MetricQuery]) async throws -> [(Int, MetricsRangeView)] {
        try await withThrowingTaskGroup(of: (Int, MetricsRangeView).self) { group in
            for (index, query) in queries.enumerated() { group.addTask { (index, try await history.metrics(query)) } }
            var all: [(Int, MetricsRangeView)] = []
            for try await answer in group { all.append(answer) }
            return all
        }
    }
}
