// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model
internal import Raft

// A restored state places volumes on a machine that may not have their data. Their data is marked as missing.
// Volumes that the cluster fills again go to a removed node that stands for the former machine.

extension NodeID {
    fileprivate static let beforeRestorePrefix: String = "before-restore-"

    /// Whether this is the removed node that has the volumes whose data was missing after a restore of the cluster.
    public var isBeforeRestore: Bool { raw.hasPrefix(Self.beforeRestorePrefix) }
}

extension StateView {
    /// Whether `StateMachine.restore` wrote this state for `member`, and no log entry has been applied since.
    /// No other node has a copy of such a state, so it can still be changed without the log.
    public func isNewlyRestored(by member: UInt64) throws -> Bool {
        try db.row(
            """
            SELECT id FROM meta WHERE previous_cluster_id != ''
                AND applied_index = configuration_index AND applied_index = events_compacted
            """) != nil && meta().configuration.membership.members == [member]
    }
}

extension StateMachine {
    /// Marks the volumes of `node` whose data is not on its disk as lost. Changes only a newly restored state.
    /// - Parameter directories: the volumes that have data on the disk.
    /// - Returns: the volumes that are now lost.
    public func loseVolumes(of node: NodeID, except directories: Set<ObjectKey>, now: Timestamp) throws -> [ObjectKey] {
        try database.write { db in
            let view = StateView(db: db)
            guard let row = try view.node(node), try view.isNewlyRestored(by: row.member) else { return [] }
            let meta = try view.meta()
            let applier = Applier(db: db)
            applier.begin(index: meta.appliedIndex, now: max(now, meta.logTime))
            return try applier.loseVolumes(
                of: row, except: directories, to: NodeID(NodeID.beforeRestorePrefix + meta.clusterID))
        }
    }
}

extension Applier {
    fileprivate func loseVolumes(
        of node: NodeRow, except directories: Set<ObjectKey>, to former: NodeID
    ) throws -> [ObjectKey] {
        let view = StateView(db: db)
        let copies = try view.pendingOldCopies(on: node.id)
        func isMissing(_ key: ObjectKey) throws -> Bool {
            // The directory may still have an earlier name.
            let names = [key, try view.pendingName(of: key), copies.first { $0.volume == key }?.directory]
            return directories.isDisjoint(with: names.compactMap { $0 })
        }
        // A move could otherwise return to a copy that is gone.
        let moves = try view.volumeMoves().filter { !$0.phase.isOver && [$0.from, $0.to].contains(node.id) }
        if try moves.flatMap(\.keys).contains(where: isMissing) { try endVolumeMoves(of: node.id) }

        var lost: [ObjectKey] = []
        for volume in try view.volumes() where volume.node == node.id && !volume.deleting {
            let (key, isMissing) = (volume.key, try isMissing(volume.key))
            // The user may have copied the files back without their ID.
            guard isMissing else {
                try editData(of: key) { if $0.disk == .labelled { $0.disk = .unlabelled } }
                continue
            }
            // A database knows the ID of its data, so an empty replica waits for a copy. It must run to get one.
            if try view.operatorService(of: volume) != nil {
                try suspendBackups(of: key)
            } else if volume.data?.fault == nil {
                lost.append(key)
            }
        }
        guard !lost.isEmpty else { return [] }
        // Model files are fetched again once their node counts as removed.
        let withoutNode: [ObjectKey] = try lost.filter { key in
            try view.volume(key).map { try $0.data == nil || view.isRebuilt($0) } ?? true
        }
        if !withoutNode.isEmpty {
            try db.run(
                "INSERT OR IGNORE INTO removed_nodes VALUES (?, ?, ?, ?, ?)",
                [Int64(bitPattern: try nextMember()), former.raw, node.name, node.subnet.description, now.milliseconds])
        }
        for key in lost {
            let home: NodeID = withoutNode.contains(key) ? former : node.id
            try db.run(
                "UPDATE volumes SET node = ?, version = ? WHERE namespace = ? AND name = ?",
                [home.raw, version, key.namespace, key.name])
            if home == node.id { try editData(of: key) { ($0.disk, $0.fault) = (.unlabelled, .missing) } }
            let reason = Reason(.nodeLost, "the data of its volume `\(key.name)` is missing after a cluster restore")
            for task in try view.tasks(mounting: [key.name], in: key.namespace) { try lose(task.id, reason) }
        }
        try endWeights(of: former)
        return lost
    }
}
