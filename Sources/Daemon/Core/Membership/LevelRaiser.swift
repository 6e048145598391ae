// SPDX-License-Identifier: Apache-2.0
package import Logging
internal import Model
internal import Orchestrator
internal import Raft
package import Replication
internal import ServiceLifecycle
package import Store

/// Raises the cluster's feature level while this member leads, as soon as every node knows the next one.
package struct LevelRaiser: Service {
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

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            while await raise() != .newest, !Task.isCancelled { try? await Task.sleep(for: Self.lookInterval) }
            // A service that returns ends the group.
            try? await gracefulShutdown()
        }
    }

    /// - Returns: where the state stands.
    private func raise() async -> FeatureLevel? {
        do {
            let (meta, nodes) = try await state.read { (try $0.meta(), try $0.nodes()) }
            let status = core.consensus.status
            guard meta.level < .newest, status.isReady else { return meta.level }
            let silent = status.progress.filter { $0.id != core.member && $0.silentTicks >= Self.silentTicks }
            guard let next = LevelPlan.next(meta, nodes, silent: Set(silent.map(\.id))) else { return meta.level }
            try await core.propose(
                .raiseLevel(RaiseLevel(level: next)), as: .duty("feature level"), deadline: .seconds(5))
            log.notice(
                "raised the cluster's feature level; versions that do not support it are now rejected",
                metadata: ["level": "\(next.rawValue)", "first release": "\(next.release)"])
            return next
        } catch {
            log.debug("cannot raise the feature level", metadata: ["error": "\(error)"])
            return nil
        }
    }
}
