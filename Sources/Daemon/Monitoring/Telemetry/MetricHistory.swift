// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
internal import Model
package import NodeMetrics
package import Replication
package import Store

/// The history of what containers and nodes use: each node has its own.
package struct MetricHistory: Sendable {
    private let calls: NodeCalls
    private let store: MetricStore

    package init(calls: NodeCalls, store: MetricStore) {
        self.calls = calls
        self.store = store
    }

    private static let historyDeadline = Duration.seconds(5)

    /// Of all nodes that answer.
    /// - Throws: `notFound` when what is asked about is not known.
    package func metrics(_ query: MetricQuery) async throws -> MetricsRangeView {
        let nodes = try await calls.state.read { try $0.nodes() }
        async let here = store.series(query, of: calls.own, calls.state)
        let answers = try await calls.askOthers(MetricsCall.metrics(query), deadline: Self.historyDeadline)
        for answer in answers {
            // What one node refuses because it is too much, all of them would.
            if case .failure(let problem as Problem) = answer.answer, problem.code == .badRequest { throw problem }
        }
        let (others, silent) = NodeCalls.gathered(answers, from: nodes.filter { $0.id != calls.own }, \.metrics)
        let view = try MetricsRangeView([try await here] + others, query, silent: silent)
        if view.series.isEmpty, let target = query.target { try await check(target, query) }
        return view
    }

    /// - Throws: `notFound` when it is nothing, now.
    private func check(_ target: MetricTarget, _ query: MetricQuery) async throws {
        let isKnown = try await calls.state.read { view in
            try view.apps(namespace: query.namespace).contains { $0.key.name == target.appName }
                || view.webRoutes(namespace: query.namespace).contains { target.matches($0.address) }
                || query.showsNodes && view.nodes().contains { $0.name == target.text }
                || view.tasks(prefix: target.text).contains {
                    query.namespace == nil || $0.app.namespace == query.namespace
                }
        }
        guard !isKnown else { return }
        throw Problem(
            .notFound, "no app, task or node named \(Validation.shown(target.text))",
            hint: "run `hivemind ps` to list apps and tasks, or `hivemind node ls` to list nodes")
    }
}

extension ScrapeTarget {
    private static let portLabel = "prometheus.io/port", pathLabel = "prometheus.io/path"

    /// Those that run, of services with a label for the port. A label that is not a port counts as none.
    package static func all(_ tasks: [TaskRow], _ nodes: [NodeRow]) -> [ScrapeTarget] {
        let nodes = Dictionary(keepingFirst: nodes.map { ($0.id, $0) })
        return tasks.compactMap { task in
            let spec = task.ownSpec
            guard task.status.state == .running, let port = spec.labels[portLabel].flatMap({ UInt16($0) }), port > 0
            else { return nil }
            let node = nodes[task.node]
            let subject = MetricSubject.task(task.id, app: task.app, service: task.service, replica: task.replica)
            var labels = subject.labels(node: node?.name ?? task.node.raw)
            if let path = spec.labels[pathLabel] { labels["__metrics_path__"] = path }
            // With the node's own network it listens at the node's address.
            let address = spec.options?.network == .host ? node?.address ?? "" : task.address.description
            return address.isEmpty ? nil : ScrapeTarget(targets: ["\(address):\(port)"], labels: labels)
        }
    }
}

/// A container that tells numbers of its own, as Prometheus finds it.
package struct ScrapeTarget: Hashable, Codable, Sendable {
    /// `address:port`
    package var targets: [String]
    package var labels: [String: String]
}
