// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// What was measured last, as Prometheus reads it.
package enum MetricText {
    /// Of apps, as far as their tasks are on this node.
    private static let sums: [(name: String, help: String, metric: Metric)] = [
        ("hivemind_app_cpu_percent", "CPU usage of an app's tasks on this node; 100 is one core.", .taskCPU),
        ("hivemind_app_memory_bytes", "Memory usage of an app's tasks on this node.", .taskMemory),
        (
            "hivemind_app_network_received_bytes_per_second",
            "Network traffic received by an app's tasks on this node.",
            .taskReceived
        ),
        (
            "hivemind_app_network_sent_bytes_per_second", "Network traffic sent by an app's tasks on this node.",
            .taskSent
        ),
    ]

    /// Of web routes, since the daemon began.
    private static var counts: [(name: String, help: String, value: KeyPath<WebTraffic, Int64>)] {
        [
            ("hivemind_route_requests_total", "Requests for a web route received by the node.", \.requests),
            ("hivemind_route_forwarded_total", "Requests for a web route forwarded to its app.", \.forwarded),
            ("hivemind_route_errors_total", "Responses of a web route with status 500 or above.", \.errors),
        ]
    }
    /// Of published ports, since the daemon began.
    private static var portCounts: [(name: String, help: String, value: KeyPath<PortTraffic, Int64>)] {
        [
            (
                "hivemind_port_connections_total",
                "Connections to a published port that the node forwarded to a container.", \.led
            ),
            ("hivemind_port_refused_total", "Refused connections to a published port.", \.refused),
        ]
    }
    /// Of the node, since the daemon began.
    private static var nodeCounts: [(name: String, metric: Metric, value: KeyPath<NodeHealth, Int64>)] {
        [
            ("hivemind_node_dns_questions_total", .nodeQuestions, \.questions),
            ("hivemind_node_dns_upstream_failures_total", .nodeUpstreamFailures, \.upstreamFailures),
            ("hivemind_node_registry_pulls_total", .nodePulls, \.pulls.done),
            ("hivemind_node_registry_failures_total", .nodePullFailures, \.pulls.failed),
        ]
    }
    private static let milliseconds = "_milliseconds"

    package static func text(_ tick: MetricTick, node: String) -> String {
        var text = ""
        for metric in Metric.allCases where !metric.isMost {
            // Prometheus has times in seconds.
            let isTime = metric.rawValue.hasSuffix(milliseconds)
            let name = isTime ? "\(metric.rawValue.dropLast(milliseconds.count))_seconds" : metric.rawValue
            family(
                name, metric.help,
                tick.entries.lazy.filter { $0.subject.kind == metric.kind }.compactMap { entry in
                    entry.values[metric].map { (entry.subject.labels(node: node), isTime ? $0 / 1000 : $0) }
                }, &text)
        }
        var apps: [ObjectKey: [MetricValues]] = [:]
        for entry in tick.entries {
            if case .task(_, let app, _, _) = entry.subject { apps[app, default: []].append(entry.values) }
        }
        let sorted = apps.sorted { $0.key < $1.key }
        func labels(_ app: ObjectKey) -> [String: String] {
            ["node": node, "namespace": app.namespace, "app": app.name]
        }
        for sum in sums {
            family(
                sum.name, sum.help,
                sorted.map { app, tasks in (labels(app), tasks.compactMap { $0[sum.metric] }.reduce(0, +)) }, &text)
        }
        family(
            "hivemind_app_tasks", "Number of an app's tasks running on this node.",
            sorted.map { (labels($0), Double($1.count)) }, &text)
        for count in counts {
            family(
                count.name, count.help,
                tick.entries.compactMap { entry in
                    entry.traffic.map { (entry.subject.labels(node: node), Double($0[keyPath: count.value])) }
                }, type: "counter", &text)
        }
        for count in portCounts {
            family(
                count.name, count.help,
                tick.entries.compactMap { entry in
                    entry.connections.map { (entry.subject.labels(node: node), Double($0[keyPath: count.value])) }
                }, type: "counter", &text)
        }
        for count in nodeCounts {
            family(
                count.name, count.metric.help,
                tick.entries.compactMap { entry in
                    entry.health.map { (entry.subject.labels(node: node), Double($0[keyPath: count.value])) }
                }, type: "counter", &text)
        }
        return text
    }

    private static func family(
        _ name: String, _ help: String, _ samples: some Sequence<([String: String], Double)>, type: String = "gauge",
        _ text: inout String
    ) {
        var lines = ""
        for (labels, value) in samples {
            let pairs = MetricSubject.labelNames.compactMap { name in
                labels[name].map { "\(name)=\"\(escaped($0))\"" }
            }
            let number = Int64(exactly: value).map { "\($0)" } ?? "\(value)"
            lines += "\(name){\(pairs.joined(separator: ","))} \(number)\n"
        }
        if !lines.isEmpty { text += "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n\(lines)" }
    }

    static func escaped(_ value: String) -> String {
        guard value.utf8.contains(where: { "\\\"\n".utf8.contains($0) }) else { return value }
        return value.replacingBytes("\\", with: "\\\\").replacingBytes("\"", with: "\\\"").replacingBytes(
            "\n", with: "\\n")
    }
}
