// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft
internal import Store

/// Calls for a node's metrics history.
enum MetricsCall: NodeCall {
    /// The history of what it and its tasks used.
    case metrics(MetricQuery)

    struct Answer: Codable, Sendable {
        var metrics: [MetricSeries]?
    }
}

extension MetricsCall {
    static func register(with calls: NodeCalls, store: MetricStore) {
        calls.register(Self.self) { [own = calls.own, state = calls.state] call, _ in
            switch call {
            case .metrics(let query): Answer(metrics: try await store.series(query, of: own, state))
            }
        }
    }
}

extension MetricStore {
    /// The history of this node, labelled with its name.
    func series(_ query: MetricQuery, of own: NodeID, _ state: StateMachine) async throws -> [MetricSeries] {
        try await sharedSeries(query) { try await state.read { try $0.node(own)?.name ?? own.raw } }
    }
}
