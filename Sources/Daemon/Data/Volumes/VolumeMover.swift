// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
internal import Orchestrator
package import Replication
package import Store
internal import Volumes

/// Copies and deletes this node's data for volume moves. `VolumeMoveController` makes the leader's decisions.
package struct VolumeMover: NodeLoop {
    /// So often it says how far a copy is.
    private static let progressInterval = Duration.seconds(3)

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    package let stream: VolumeStream
    package let volumes: any VolumeDriver
    package let log: Logger
    private var copies: [UInt64: VolumeCopy] = [:]
    private var told: [UInt64: ContinuousClock.Instant] = [:]
    private let deletions: CopyDeletions = CopyDeletions()

    package init(
        node: NodeID, core: CoreOwner, state: StateMachine, stream: VolumeStream, volumes: any VolumeDriver, log: Logger
    ) {
        self.node = node
        self.core = core
        self.state = state
        self.stream = stream
        self.volumes = volumes
        self.log = log
    }

    package var pace: Pace { .state(every: .milliseconds(500), core.proposals) }

    package func report(_ error: any Error) {
        log.debug("cannot copy or delete data for volume moves", metadata: ["reason": "\(failureText(error))"])
    }

    package func finish() async {
        for copy in copies.values { await copy.end() }
        await deletions.end(except: [])
    }

    private func propose(_ step: StepVolumeMove) async throws {
        try await core.propose(step, as: .duty("volume moves"), log: log)
    }

    package mutating func round() async throws -> Wake {
        let (moves, nodes, unused) = try await state.read { view in
            let moves = try view.volumeMoves().filter { !$0.phase.isOver }
            let unused = try moves.filter {
                try $0.phase == .finishing && view.tasks(mounting: $0.volumes, in: $0.namespace).isEmpty
            }
            return (moves, moves.isEmpty ? [] : try view.nodes(), Set(unused.map(\.id)))
        }
        let copying = Set(moves.filter { $0.phase == .copying || $0.phase == .finishing }.map(\.id))
        for (id, copy) in copies where !copying.contains(id) {
            // What it wrote is deleted next, or in use: nothing may be written any more.
            await copy.end()
            copies[id] = nil
            told[id] = nil
        }
        await deletions.end(except: Set(moves.map(\.id)))
        for move in moves {
            if move.phase == .finishing, move.to == node, copies[move.id] == nil {
                try await propose(
                    move.step(
                        .cleaning,
                        Reason(
                            .nodeLost, "the destination node restarted during the move", hint: "move the volume again")
                    ))
                continue
            }
            switch VolumeMovePlan.work(move, on: node, isUnused: unused.contains(move.id)) {
            case .copy:
                guard let source = nodes.first(where: { $0.id == move.from }) else { continue }
                let copy =
                    copies[move.id]
                    ?? VolumeCopy(of: move.keys, size: move.totalBytes, from: source, stream, volumes)
                copies[move.id] = copy
                try await tell(of: copy, move)
            case .finish:
                copies[move.id]?.finish()
                if let copy = copies[move.id] { try await tell(of: copy, move) }
            case .delete:
                // The move ends only after its deletion, so that cannot hit a later copy of the same volume.
                let isDeleted = deletions.isDeleted(move.id, in: move.namespace) { [self] in await delete(move) }
                if isDeleted { try await propose(move.step(move.reason == nil ? .done : .failed)) }
            case nil: break
            }
        }
        return moves.isEmpty ? .onWrite : .onTimer
    }

    private mutating func tell(of copy: VolumeCopy, _ move: VolumeMoveRow) async throws {
        let bytes = copy.bytes
        let isDue = told[move.id].map { $0 + Self.progressInterval < ContinuousClock.now } ?? true
        switch copy.state {
        case .finished: try await propose(move.step(.starting, copiedBytes: bytes))
        case .failed(let reason): try await propose(move.step(.cleaning, reason))
        case .copied where move.phase == .copying:
            // While a release is under way the answer is no.
            guard isDue else { return }
            told[move.id] = ContinuousClock.now
            try await propose(move.step(.finishing, copiedBytes: bytes))
        case .copying, .copied, .finishing:
            guard isDue, bytes > move.copiedBytes else { return }
            told[move.id] = ContinuousClock.now
            try await propose(move.step(move.phase, copiedBytes: bytes))
        }
    }

    /// - Returns: whether the old copies are gone.
    private func delete(_ move: VolumeMoveRow) async -> Bool {
        do {
            for key in move.keys {
                // The state says where the volume is: never here, or nothing is deleted.
                guard let home = try await state.read({ try $0.volume(key)?.node }), home != node else { continue }
                if try await volumes.deleteCopy(of: key) { continue }
                log.notice(
                    "volume moved; a disk mounted inside its old directory was left in place",
                    metadata: ["volume": "\(key)"])
            }
        } catch {
            if Task.isCancelled { return false }
            log.warning(
                "cannot delete the old copy of a moved volume yet",
                metadata: ["volumes": "\(move.volumes)", "reason": "\(failureText(error))"])
            return false
        }
        return true
    }
}
