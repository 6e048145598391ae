// SPDX-License-Identifier: Apache-2.0
package import Control
package import Logging
internal import Model
internal import Orchestrator
internal import Raft
package import Replication
package import Store

/// Raises the cluster's feature level as soon as every node knows the next one.
package struct LevelRaiser: Controller {
    package static let name: String = "feature_level"
    static let lookInterval = Duration.milliseconds(250)
    /// After so many ticks without a word a member counts as silent.
    package static let silentTicks = 20

    package let core: CoreOwner
    package let state: StateMachine
    package let log: Logger

    package init(core: CoreOwner, state: StateMachine, log: Logger) {
        self.core = core
        self.state = state
        self.log = log
    }

    package var limits: WorkLimits { WorkLimits(pause: .zero, backoff: Self.lookInterval ... .seconds(1)) }

    package func allKeys(in state: StateView) throws -> [WholeCluster] {
        try state.meta().level < .newest ? [WholeCluster()] : []
    }

    package func keys(for touched: Touched, in state: StateView) throws -> [WholeCluster] {
        touched.nodes ? try allKeys(in: state) : []
    }

    package func reconcile(_: WholeCluster, _: inout Void, as leader: Authority) async throws -> NextRun {
        let (meta, nodes) = try await state.read { (try $0.meta(), try $0.nodes()) }
        guard meta.level < .newest else { return .done }
        let silent = core.consensus.status.progress.filter {
            $0.id != core.member && $0.silentTicks >= Self.silentTicks
        }
        if let next = LevelPlan.next(meta, nodes, silent: Set(silent.map(\.id))) {
            try await core.propose(.raiseLevel(RaiseLevel(level: next)), as: leader, deadline: .seconds(5))
            log.notice(
                "raised the cluster's feature level; versions that do not support it are now rejected",
                metadata: ["level": "\(next.rawValue)", "first release": "\(next.release)"])
        }
        // No write shows that a silent member responds again.
        return .after(Self.lookInterval)
    }
}
