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
        return text + counters(tick, node: node)
    }

    /// The counters of web routes, published ports and the node, since the daemon started.
    private static func counters(_ tick: MetricTick, node: String) -> String {
        var text = ""
        func counter(_ name: String, _ help: String, _ value: (MetricTick.Entry) -> Int64?) {
            let samples: [([String: String], Double)] = tick.entries.compactMap { entry in
                value(entry).map { (entry.subject.labels(node: node), Double($0)) }
            }
            family(name, help, samples, type: "counter", &text)
        }
        counter("hivemind_route_requests_total", Metric.routeRequests.help) { $0.traffic?.requests }
        counter("hivemind_route_forwarded_total", "Requests for a web route forwarded to its app.") {
            $0.traffic?.forwarded
        }
        counter("hivemind_route_errors_total", Metric.routeErrors.help) { $0.traffic?.errors }
        counter("hivemind_port_connections_total", Metric.portConnections.help) { $0.connections?.led }
        counter("hivemind_port_refused_total", Metric.portRefused.help) { $0.connections?.refused }
        counter("hivemind_node_dns_questions_total", Metric.nodeQuestions.help) { $0.health?.questions }
        counter("hivemind_node_dns_upstream_failures_total", Metric.nodeUpstreamFailures.help) {
            $0.health?.upstreamFailures
        }
        counter("hivemind_node_registry_pulls_total", Metric.nodePulls.help) { $0.health?.pulls.done }
        counter("hivemind_node_registry_failures_total", Metric.nodePullFailures.help) { $0.health?.pulls.failed }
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
