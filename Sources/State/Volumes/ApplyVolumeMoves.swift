// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// Volumes on their way to another node. At every moment `volumes.node` names the one node that has them whole, and tasks run
/// with them there and nowhere else.
extension Applier {
    func beginVolumeMove(_ change: BeginVolumeMove) throws -> Applied.Outcome {
        let view = StateView(db: db)
        guard let target = try view.node(change.to) else { return .refused(Self.noNode(change.to)) }
        let keys = Set(change.volumes).sorted().map { ObjectKey(namespace: change.namespace, name: $0) }
        var homes: Set<NodeID> = []
        for key in keys {
            for user in try volumeUsers(key)
            where try standaloneTask(of: key.sibling(user)) != nil {
                return .refused(
                    Problem(
                        .conflict,
                        "volume `\(key)` is used by the standalone container `\(user)`, which cannot leave its node",
                        hint: "delete the container first: hivemind app rm \(user)\(key.namespaceFlag)"))
            }
            switch try home(of: key, view) {
            case .success(let home): homes.insert(home)
            case .failure(let problem): return .refused(problem)
            }
        }
        guard let from = homes.first, homes.count == 1 else {
            return .refused(
                Problem(
                    .conflict,
                    "the volumes are not all on the same node",
                    hint: "move them one by one"))
        }
        guard from != target.id else {
            return .refused(
                Problem(
                    .conflict,
                    "volume `\(change.volumes.first ?? "")` is already on node `\(target.name)`",
                    hint: "hivemind volume ls\(ObjectKey.flag(namespace: change.namespace))"))
        }
        let moving: [String?] = try view.volumeMoves().filter { !$0.phase.isOver }.map { $0.keys.first?.namespace }
        let own: Int = moving.count { $0 == keys.first?.namespace }
        guard try allowsAnother(.volumeMoves, used: moving.count, own: { own }) else {
            return .refused(
                Problem(
                    .busy,
                    "limit of \(moving.count) concurrent volume moves reached",
                    hint: "wait for a move to finish"))
        }
        for key in keys {
            try db.run(
                """
                INSERT OR REPLACE INTO volume_moves (
                    namespace, volume, move, from_node, to_node, phase, copied_bytes, total_bytes, began_at, changed_at)
                VALUES (?, ?, ?, ?, ?, 'copying', 0, ?, ?, ?)
                """,
                [
                    key.namespace, key.name, version, from.raw, target.id.raw, change.totalBytes, now.milliseconds,
                    now.milliseconds,
                ])
            touched.volumes.insert(key)
        }
        return .done(.created)
    }

    /// Where a volume is that can be moved.
    private func home(of key: ObjectKey, _ view: StateView) throws -> Result<NodeID, Problem> {
        guard let volume = try view.volume(key), !volume.deleting else {
            return .failure(Self.noVolume(key))
        }
        guard volume.data?.fault == nil else {
            return .failure(
                Problem(
                    .conflict, "volume `\(key)` is lost, so there is no data to move",
                    hint: "run `hivemind volume info \(key.argument)` to see how to restore it"))
        }
        guard let home = volume.node, try view.node(home) != nil else {
            return .failure(
                Problem(
                    .conflict,
                    "volume `\(key)` is not on any node of the cluster",
                    hint: "start a task that uses the volume: it is created on that task's node"))
        }
        if let problem = try refusal(ofMoving: key) { return .failure(problem) }
        return .success(home)
    }

    /// While a volume is on its way nobody else disposes of it.
    func refusal(ofMoving key: ObjectKey) throws -> Problem? {
        if let problem = try refusal(ofUnfinishedName: key) ?? refusal(ofPendingCopy: key) { return problem }
        guard let move = try StateView(db: db).volumeMove(of: key), !move.phase.isOver else { return nil }
        let name = try StateView(db: db).node(move.leftover)?.name ?? move.leftover.raw
        // Plain command: it only shows the progress.
        return Problem(
            .conflict,
            move.phase == .cleaning
                ? "the old copy of volume `\(key)` on node `\(name)` has not been deleted yet"
                : "volume `\(key)` is being moved",
            hint: "run `hivemind volume move \(key.argument)` to see the progress")
    }

    func stepVolumeMove(_ change: StepVolumeMove) throws -> Applied.Outcome {
        let view = StateView(db: db)
        guard let move = try view.volumeMove(id: change.move), move.phase == change.from else {
            return .done(.unchanged)
        }
        switch (change.from, change.to) {
        case (.copying, .copying), (.finishing, .finishing): break
        case (.copying, .finishing):
            // A release that is under way would count the stop as its own failure.
            guard try !isRollingOut(move) else { return .done(.unchanged) }
            try stopUsers(of: move)
        case (.copying, .cleaning), (.finishing, .cleaning):
            guard change.reason != nil else { return .done(.unchanged) }
        case (.finishing, .starting):
            guard try view.tasks(mounting: move.volumes, in: move.namespace).isEmpty, try view.node(move.to) != nil
            else { return .done(.unchanged) }
            try put(move, on: move.to)
        case (.starting, .returning):
            guard change.reason != nil else { return .done(.unchanged) }
            try stopUsers(of: move)
        case (.returning, .cleaning):
            guard try view.tasks(mounting: move.volumes, in: move.namespace).isEmpty else { return .done(.unchanged) }
            try put(move, on: move.from)
        case (.starting, .cleaning): guard change.reason == nil else { return .done(.unchanged) }
        case (.cleaning, .done): guard move.reason == nil else { return .done(.unchanged) }
        case (.cleaning, .failed): guard move.reason != nil else { return .done(.unchanged) }
        default: return .done(.unchanged)
        }
        try record(move, change.to, change.reason, copiedBytes: change.copiedBytes)
        return .done(.changed)
    }

    private func record(
        _ move: VolumeMoveRow, _ phase: VolumeMoveView.Phase, _ reason: Reason?, copiedBytes: Int64? = nil
    ) throws {
        let reason = reason ?? move.reason
        let bytes = max(move.copiedBytes, copiedBytes ?? 0)
        let since = phase == move.phase ? move.changedAt : now
        try db.run(
            """
            UPDATE volume_moves SET phase = ?, reason_code = ?, reason_message = ?, reason_hint = ?,
                copied_bytes = ?, changed_at = ? WHERE move = ?
            """,
            [
                phase.rawValue, reason?.code.rawValue, reason?.message, reason?.hint, bytes, since.milliseconds,
                Int64(bitPattern: move.id),
            ])
        try store(reason?.actions, in: "volume_moves", where: "move = ?", [Int64(bitPattern: move.id)])
        guard phase != move.phase else { return }
        for key in move.keys {
            touched.volumes.insert(key)
            for app in try volumeUsers(key) { touched.apps.insert(key.sibling(app)) }
        }
    }

    private func isRollingOut(_ move: VolumeMoveRow) throws -> Bool {
        for key in move.keys {
            for app in try volumeUsers(key) {
                let rollout = try currentRollout(key.sibling(app))
                if rollout?.state == .running { return true }
            }
        }
        return false
    }

    /// Others take their place once the volumes are at rest again, also that of those that have failed.
    private func stopUsers(of move: VolumeMoveRow) throws {
        let volumes = Set(move.volumes)
        let tasks = try StateView(db: db).tasks(namespace: move.namespace).filter { task in
            task.goal == .run && !task.isCompletedByItself
                && !volumes.isDisjoint(with: task.ownSpec.volumes(of: [Int]()))
        }.map(\.id)
        // Every task stores the reason.
        let shown: Int = 10
        var names = move.volumes.prefix(shown).map { "`\($0)`" }.joined(separator: ", ")
        if move.volumes.count > shown { names += " and \(move.volumes.count - shown) more" }
        _ = try stopTasks(
            StopTasks(
                tasks: tasks,
                reason: Reason(
                    .nodeDrained,
                    "moving to another node with its volumes: \(names)")))
    }

    private func put(_ move: VolumeMoveRow, on node: NodeID) throws {
        let view = StateView(db: db)
        let name = try view.node(node)?.name ?? node.raw
        for key in move.keys {
            try db.run(
                "UPDATE volumes SET node = ?, version = ? WHERE namespace = ? AND name = ?",
                [node.raw, version, key.namespace, key.name])
            // The copy may have been made before the volume got its ID. The node checks its directory next.
            try editData(of: key) { ($0.disk, $0.fault) = (.unlabelled, nil) }
            note(.volume, key, .updated)
            try happened(.volume, key, "moved", app: try volumeUsers(key).first, detail: "to node `\(name)`")
        }
    }

    /// What was on its way to or from a node that was removed stays where it is, if that is still there.
    func endVolumeMoves(of node: NodeID) throws {
        for move in try StateView(db: db).volumeMoves() where !move.phase.isOver {
            let gone = Reason(.nodeLost, "the node was removed from the cluster")
            switch move.phase {
            case .copying, .finishing:
                guard move.to == node || move.from == node else { continue }
                // With the node it was on, the copy of the other one is of use to nobody, as it was never whole.
                try record(move, move.to == node ? .failed : .cleaning, gone)
            case .starting, .returning:
                if move.to == node {
                    // The old copy was kept for this.
                    try put(move, on: move.from)
                    try record(move, .failed, gone)
                } else if move.from == node {
                    try record(move, .done, nil)
                }
            case .cleaning:
                if move.leftover == node { try record(move, move.reason == nil ? .done : .failed, nil) }
            case .done, .failed: break
            }
        }
    }

    func forgetMove(of key: ObjectKey) throws {
        try db.run("DELETE FROM volume_moves WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
    }
}

extension TaskRow {
    fileprivate var isCompletedByItself: Bool { status.state == .stopped }
}
