// SPDX-License-Identifier: Apache-2.0
package import Control
internal import DaemonSupport
package import Logging
internal import Model
internal import Orchestrator
package import Replication
package import Store

/// Decides whether a volume move is kept, rolled back or abandoned. `VolumeMover` does the work on each node.
package struct VolumeMoveController: Controller {
    package struct Key: Hashable, Sendable {
        let move: UInt64
        /// The first of the volumes that move together.
        let volume: ObjectKey
    }

    package static let name: String = "volume_moves"
    /// The plan depends on the time, on tasks and on nodes, so a move is polled while it lasts.
    private static let interval: Duration = .milliseconds(500)

    private let core: CoreOwner
    private let log: Logger

    package init(core: CoreOwner, log: Logger) {
        self.core = core
        self.log = log
    }

    /// Apps may be stopped during a move, so the backoff does not grow.
    package var limits: WorkLimits { WorkLimits(pause: Self.interval, backoff: Self.interval...Self.interval) }

    package func allKeys(in state: StateView) throws -> [Key] { try state.volumeMoves().compactMap(Self.key) }

    package func keys(for touched: Touched, in state: StateView) throws -> [Key] {
        try touched.volumes.compactMap { try state.volumeMove(of: $0).flatMap(Self.key) }
    }

    package func subject(of key: Key) -> ControllerSubject { ControllerSubject(kind: "volume", key.volume) }

    package func reconcile(_ key: Key, _ memory: inout Void, as leader: Authority) async throws -> NextRun {
        let now = Clock.now()
        let (isOpen, step): (Bool, StepVolumeMove?) = try await core.state.read { view in
            guard let move = try view.volumeMove(id: key.move), Self.needsLeader(move) else { return (false, nil) }
            return (true, try VolumeMovePlan.step(move, in: view, now: now))
        }
        if let step { try await core.propose(step, as: leader, log: log) }
        return isOpen ? .after(Self.interval) : .done
    }

    /// The node with the leftover copy ends the last phase. It may be down for a long time.
    private static func needsLeader(_ move: VolumeMoveRow) -> Bool { !move.phase.isOver && move.phase != .cleaning }

    private static func key(of move: VolumeMoveRow) -> Key? {
        needsLeader(move) ? move.keys.first.map { Key(move: move.id, volume: $0) } : nil
    }
}

extension CoreOwner {
    func propose(_ step: StepVolumeMove, as authority: Authority, log: Logger) async throws {
        let (_, effect) = try await propose(.stepVolumeMove(step), as: authority, deadline: .seconds(5))
        guard effect == .changed, step.from != step.to else { return }
        log.notice(
            "volume move entered a new phase",
            metadata: [
                "move": "\(step.move)", "phase": "\(step.to.rawValue)",
                "reason": "\(step.reason?.message ?? "-")",
            ])
    }
}
