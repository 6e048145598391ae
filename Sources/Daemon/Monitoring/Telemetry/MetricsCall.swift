// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
package import NodeMetrics
internal import Raft
package import Replication
package import Store

/// Calls for a node's metrics history.
package enum MetricsCall: NodeCall {
    /// The history of what it and its tasks used.
    case metrics(MetricQuery)

    package struct Answer: Codable, Sendable {
        package var metrics: [MetricSeries]?
    }
}

extension MetricsCall {
    package static func register(with calls: NodeCalls, store: MetricStore) {
        calls.register(Self.self) { [own = calls.own, state = calls.state] call, _ in
            switch call {
            case .metrics(let query):
                try await CPUShare.run(for: query.showsNodes ? nil : query.namespace) {
                    Answer(metrics: try await store.series(query, of: own, state))
                }
            }
        }
    }
}

extension MetricStore {
    /// The history of this node, labelled with its name.
    package func series(_ query: MetricQuery, of own: NodeID, _ state: StateMachine) async throws -> [MetricSeries] {
        try await sharedSeries(query) { try await state.read { try $0.node(own)?.name ?? own.raw } }
    }
}
