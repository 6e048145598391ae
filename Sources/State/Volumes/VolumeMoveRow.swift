// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Volumes that move to another node together, or did so last.
public struct VolumeMoveRow: Hashable, Sendable {
    /// Index of the entry that began it.
    public var id: UInt64
    public var namespace: String
    /// Sorted.
    public var volumes: [String]
    public var from: NodeID
    public var to: NodeID
    public var phase: VolumeMoveView.Phase
    /// Why they stay, or go back; nil while all goes well.
    public var reason: Reason?
    public var copiedBytes: Int64
    public var totalBytes: Int64?
    public var beganAt: Timestamp
    /// Of the phase.
    public var changedAt: Timestamp

    /// Who has a copy that is of no use once it is decided where they are.
    public var leftover: NodeID { reason == nil ? from : to }
    public var keys: [ObjectKey] { volumes.map { ObjectKey(namespace: namespace, name: $0) } }

    /// - Parameter phase: the next one, or the present one with more bytes.
    public func step(
        _ phase: VolumeMoveView.Phase, _ reason: Reason? = nil, copiedBytes: Int64? = nil
    ) -> StepVolumeMove {
        StepVolumeMove(move: id, from: self.phase, to: phase, reason: reason, copiedBytes: copiedBytes)
    }

    init(row: Row, volumes: [String]) throws {
        guard let phase = VolumeMoveView.Phase(rawValue: row.text("phase")) else {
            throw CorruptRow("volume_moves", row.text("volume"))
        }
        id = row.index("move")
        namespace = row.text("namespace")
        self.volumes = volumes
        from = NodeID(row.text("from_node"))
        to = NodeID(row.text("to_node"))
        self.phase = phase
        reason = row.reason
        copiedBytes = row["copied_bytes"]
        totalBytes = row["total_bytes"]
        beganAt = row.time("began_at")
        changedAt = row.time("changed_at")
    }
}

/// What a move means for tasks that want the volume.
public struct MovedVolume: Hashable, Sendable {
    public var node: NodeID?
    /// No task may begin to use it.
    public var isHeld: Bool
    /// It came back to its node, or never left: its tasks may run there again, even where no others may.
    public var isBack: Bool
}

public struct BeginVolumeMove: Hashable, Codable, Sendable {
    public var namespace: String
    public var volumes: [String]
    public var to: NodeID
    public var totalBytes: Int64?

    public init(namespace: String, volumes: [String], to: NodeID, totalBytes: Int64?) {
        self.namespace = namespace
        self.volumes = volumes
        self.to = to
        self.totalBytes = totalBytes
    }
}

/// Takes effect only where the move is in the phase it was decided for, and what the next one needs is so.
public struct StepVolumeMove: Hashable, Codable, Sendable {
    public var move: UInt64
    public var from: VolumeMoveView.Phase
    public var to: VolumeMoveView.Phase
    public var reason: Reason?
    public var copiedBytes: Int64?
}

enum VolumeTables {
    static let statements = VolumeMoveTable.statements + VolumeBackupTable.statements
    static let tables = VolumeMoveTable.tables + VolumeBackupTable.tables
}

enum VolumeMoveTable {
    static let statements = """
        -- The last move of each volume.
        CREATE TABLE IF NOT EXISTS volume_moves (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            move INTEGER NOT NULL,
            from_node TEXT NOT NULL,
            to_node TEXT NOT NULL,
            phase TEXT NOT NULL,
            reason_code TEXT,
            reason_message TEXT,
            reason_hint TEXT,
            copied_bytes INTEGER NOT NULL,
            total_bytes INTEGER,
            began_at INTEGER NOT NULL,
            changed_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, volume)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("volume_moves", "namespace, volume")]
}

extension StateView {
    /// The last move of each volume that was ever moved, oldest first.
    public func volumeMoves() throws -> [VolumeMoveRow] {
        let rows = try db.rows("SELECT * FROM volume_moves ORDER BY move, volume")
        let groups = Dictionary(grouping: rows, by: { $0.index("move") })
        return try groups.sorted { $0.key < $1.key }.compactMap { _, rows in
            try rows.first.map { try VolumeMoveRow(row: $0, volumes: rows.map { $0.text("volume") }) }
        }
    }

    public func volumeMove(id: UInt64) throws -> VolumeMoveRow? {
        let rows = try db.rows(
            "SELECT * FROM volume_moves WHERE move = ? ORDER BY volume", [Int64(bitPattern: id)])
        return try rows.first.map { try VolumeMoveRow(row: $0, volumes: rows.map { $0.text("volume") }) }
    }

    /// Nil when it was never moved.
    public func volumeMove(of key: ObjectKey) throws -> VolumeMoveRow? {
        try db.row(
            "SELECT move FROM volume_moves WHERE namespace = ? AND volume = ?", [key.namespace, key.name]
        ).flatMap { try volumeMove(id: $0.index("move")) }
    }

    /// Volumes that were moved, or are on their way: few, and none in most clusters.
    public func movedVolumes() throws -> [ObjectKey: MovedVolume] {
        let rows = try db.rows(
            """
            SELECT m.namespace, m.volume, m.phase, m.reason_code IS NOT NULL AS stays, v.node
            FROM volume_moves m JOIN volumes v ON v.namespace = m.namespace AND v.name = m.volume
            ORDER BY m.namespace, m.volume
            """)
        var moved: [ObjectKey: MovedVolume] = [:]
        for row in rows {
            guard let phase = VolumeMoveView.Phase(rawValue: row.text("phase")) else {
                throw CorruptRow("volume_moves", row.text("volume"))
            }
            moved[ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))] = MovedVolume(
                node: row.optionalText("node").map { NodeID($0) }, isHeld: phase.isHeld,
                isBack: row.flag("stays") && (phase == .cleaning || phase == .failed))
        }
        return moved
    }

    /// Those that have not ended and mount one of these volumes.
    public func tasks(mounting volumes: [String], in namespace: String) throws -> [TaskRow] {
        let wanted = Set(volumes)
        return try tasks(namespace: namespace).filter {
            !$0.status.state.isTerminal && !wanted.isDisjoint(with: $0.ownSpec.volumes(of: [Int]()))
        }
    }
}
