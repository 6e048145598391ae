// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
internal import Orchestrator
package import Replication
internal import ServiceLifecycle
package import Store
internal import Volumes

/// Copies and deletes this node's data for volume moves. `VolumeMoveController` makes the leader's decisions.
package struct VolumeMover: Service {
    private static let interval = Duration.milliseconds(500)
    /// So often it says how far a copy is.
    private static let progressInterval = Duration.seconds(3)

    package let node: NodeID
    package let core: CoreOwner
    package let state: StateMachine
    package let stream: VolumeStream
    package let volumes: any VolumeDriver
    package let log: Logger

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

    package func run() async throws {
        await cancelWhenGracefulShutdown { await work() }
    }

    private func propose(_ step: StepVolumeMove) async throws {
        try await core.propose(step, as: .duty("volume moves"), log: log)
    }

    private struct Own {
        var copies: [UInt64: VolumeCopy] = [:]
        var told: [UInt64: ContinuousClock.Instant] = [:]
        let deletions: CopyDeletions = CopyDeletions()
    }

    private func work() async {
        var own = Own()
        var rounds = Rounds(every: Self.interval, core.proposals)
        while !Task.isCancelled {
            var hasWork: Bool = true
            do { hasWork = try await look(&own) } catch {
                log.debug("cannot copy or delete data for volume moves", metadata: ["reason": "\(failureText(error))"])
            }
            guard await rounds.next(hasWork: hasWork) else { break }
        }
        for copy in own.copies.values { await copy.end() }
        await own.deletions.end(except: [])
    }

    /// - Returns: whether a move is in progress.
    private func look(_ own: inout Own) async throws -> Bool {
        let (moves, nodes, unused) = try await state.read { view in
            let moves = try view.volumeMoves().filter { !$0.phase.isOver }
            let unused = try moves.filter {
                try $0.phase == .finishing && view.tasks(mounting: $0.volumes, in: $0.namespace).isEmpty
            }
            return (moves, moves.isEmpty ? [] : try view.nodes(), Set(unused.map(\.id)))
        }
        let copying = Set(moves.filter { $0.phase == .copying || $0.phase == .finishing }.map(\.id))
        for (id, copy) in own.copies where !copying.contains(id) {
            // What it wrote is deleted next, or in use: nothing may be written any more.
            await copy.end()
            own.copies[id] = nil
            own.told[id] = nil
        }
        await own.deletions.end(except: Set(moves.map(\.id)))
        for move in moves {
            if move.phase == .finishing, move.to == node, own.copies[move.id] == nil {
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
                    own.copies[move.id]
                    ?? VolumeCopy(of: move.keys, size: move.totalBytes, from: source, stream, volumes)
                own.copies[move.id] = copy
                try await tell(of: copy, move, &own)
            case .finish:
                own.copies[move.id]?.finish()
                if let copy = own.copies[move.id] { try await tell(of: copy, move, &own) }
            case .delete:
                // The move ends only after its deletion, so that cannot hit a later copy of the same volume.
                let isDeleted: Bool = own.deletions.isDeleted(move.id, in: move.namespace) { await self.delete(move) }
                if isDeleted { try await propose(move.step(move.reason == nil ? .done : .failed)) }
            case nil: break
            }
        }
        return !moves.isEmpty
    }

    private func tell(of copy: VolumeCopy, _ move: VolumeMoveRow, _ own: inout Own) async throws {
        let bytes = copy.bytes
        let isDue = own.told[move.id].map { $0 + Self.progressInterval < ContinuousClock.now } ?? true
        switch copy.state {
        case .finished: try await propose(move.step(.starting, copiedBytes: bytes))
        case .failed(let reason): try await propose(move.step(.cleaning, reason))
        case .copied where move.phase == .copying:
            // While a release is under way the answer is no.
            guard isDue else { return }
            own.told[move.id] = ContinuousClock.now
            try await propose(move.step(.finishing, copiedBytes: bytes))
        case .copying, .copied, .finishing:
            guard isDue, bytes > move.copiedBytes else { return }
            own.told[move.id] = ContinuousClock.now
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
