// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import Model
internal import Orchestrator
internal import Store

/// Moves tasks to better nodes.
extension Tasks {
    /// The moves that would spread tasks more evenly, one after the other.
    /// - Parameter begins: false only lists them.
    package func rebalance(namespace: String?, app: String?, begins: Bool) async throws -> RebalanceView {
        let now = Clock.now()
        let key = app.map { ObjectKey(namespace: namespace ?? ObjectKey.defaultNamespace, name: $0) }
        let (moves, names) = try await backend.state.read { state in
            let nodes = try state.nodes()
            let keys = try key.map { [$0] } ?? state.apps(namespace: namespace).map(\.key)
            let apps = try keys.map { key in
                guard let picture = try AppPicture(state, key, nodes: nodes) else { throw Apps.unknownApp(key) }
                return picture
            }
            let moves = Rebalance.plan(apps, Scheduler(try ClusterPicture(state, nodes: nodes), now: now))
            return (moves, Dictionary(keepingFirst: nodes.map { ($0.id, $0.name) }))
        }
        if begins, !moves.isEmpty {
            try await backend.write(.moveTasks(MoveTasks(tasks: moves.map(\.task), moving: true)))
        }
        let underWay = try await backend.state.read { try $0.movingTasks(limit: 10_000).count }
        return RebalanceView(
            moves: moves.map { move in
                RebalanceView.Move(
                    task: move.task, app: move.app.name, namespace: move.app.namespace, service: move.service,
                    from: names[move.from] ?? move.from.raw, to: names[move.to] ?? move.to.raw, why: move.why)
            }, underWay: underWay)
    }
}
