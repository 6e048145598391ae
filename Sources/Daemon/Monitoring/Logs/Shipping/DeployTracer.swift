// SPDX-License-Identifier: Apache-2.0
package import Control
internal import DaemonSupport
package import Model
package import Replication
package import Store

/// Queues a trace of each ended deploy, while the cluster has a log target for traces.
package struct DeployTracer: Controller {
    package static let name: String = "deploy_traces"

    private let desk: LogTargetDesk

    package init(desk: LogTargetDesk) { self.desk = desk }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.logTargets().contains(where: \.isForTraces) ? [WholeCluster()] : []
    }

    package func keys(for touched: Touched, in state: StateView) -> [WholeCluster] {
        touched.changes.contains { if case .putLogTarget = $0 { true } else { false } } ? [WholeCluster()] : []
    }

    /// The end of the last traced deploy.
    package func makeMemory() -> Timestamp { Clock.now() }

    package func reconcile(_: WholeCluster, _ until: inout Timestamp, as leader: Authority) async throws -> NextRun {
        guard try await !desk.state.read({ try allKeys(in: $0) }).isEmpty else { return .done }
        let ended = try await desk.state.read { [until] view in
            let nodes = Dictionary(uniqueKeysWithValues: try view.nodes().map { ($0.id, $0.name) })
            return try view.rollouts(endedAfter: until).map { rollout in
                (rollout.endedAt, DeployTrace.spans(of: rollout, try view.tasks(app: rollout.app), nodes: nodes))
            }
        }
        until = ended.compactMap(\.0).max() ?? until
        // `LogShipping` may not have seen a new target yet.
        desk.traces.want(true)
        desk.traces.add(ended.flatMap(\.1))
        return .after(.seconds(1))
    }
}
