// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A node that restores a volume which is lost or does not exist. The row entitles the node to the backup credentials, and
/// tells it after a crash which files to delete.
public struct VolumeRestoreRow: Hashable, Sendable {
    public var volume: ObjectKey
    public var node: NodeID
    public var beganAt: Timestamp
}

/// A volume that holds the data which a node had before the original was restored elsewhere, or before the node left a cluster.
public struct OldCopyRow: Hashable, Sendable {
    public var volume: ObjectKey
    /// The original volume. The node's directory has this name while `isPending`.
    public var directory: ObjectKey
    /// The node has not renamed the directory yet.
    public var isPending: Bool

    init(row: Row) {
        volume = ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))
        directory = ObjectKey(namespace: row.text("namespace"), name: row.text("origin"))
        isPending = row.flag("pending")
    }
}

/// A volume whose node is down or was removed, or whose data is missing.
public struct LostVolume: Hashable, Sendable {
    public var volume: VolumeRow
    /// Empty if the volume is on no node.
    public var nodeName: String
    public var isNodeRemoved: Bool
    /// Nil if the node itself is lost.
    public var fault: VolumeDataRow.Fault?

    /// The data comes back with its node.
    public var isNodeDown: Bool { !isNodeRemoved && fault == nil }
}

/// One step of a restore on `node`.
public struct RestoreVolume: Hashable, Codable, Sendable {
    public enum Step: String, Hashable, Codable, Sendable {
        /// Only for a volume that is lost, on no node, or absent.
        case begin
        /// The node has all files and becomes the volume's node.
        case commit
        /// No commit takes effect after this, so the node can delete the files.
        case abandon
        /// The volume was restored in place: its suspended backup schedules resume.
        case resumeBackups = "resume_backups"
    }

    public var volume: ObjectKey
    public var node: NodeID
    public var step: Step
    /// With `commit`: the ID that the node has stored with the files.
    public var dataId: DataID?

    public init(volume: ObjectKey, node: NodeID, step: Step, dataId: DataID? = nil) {
        self.dataId = dataId
        self.volume = volume
        self.node = node
        self.step = step
    }
}

/// A node reports that it has the directory of an old copy.
public struct RecordOldCopy: Hashable, Codable, Sendable {
    public var volume: ObjectKey
    public var node: NodeID

    public init(volume: ObjectKey, node: NodeID) {
        self.volume = volume
        self.node = node
    }
}

enum VolumeRestoreTables {
    static let statements = """
        CREATE TABLE IF NOT EXISTS volume_restores (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            node TEXT NOT NULL,
            began_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, volume, node)
        ) STRICT, WITHOUT ROWID;

        -- `volume` is an old copy of `origin`.
        CREATE TABLE IF NOT EXISTS old_volume_copies (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            origin TEXT NOT NULL,
            pending INTEGER NOT NULL,
            PRIMARY KEY (namespace, volume)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS further_volume_backups (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            rule TEXT NOT NULL,
            zone_rule TEXT NOT NULL,
            next_at INTEGER,
            running_since INTEGER,
            last_at INTEGER,
            reason TEXT,
            files TEXT NOT NULL,
            place TEXT NOT NULL,
            PRIMARY KEY (namespace, volume, place)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [
        ("volume_restores", "namespace, volume, node"), ("old_volume_copies", "namespace, volume"),
        ("further_volume_backups", "namespace, volume, place"),
    ]
}

extension StateView {
    public func volumeRestores(on node: NodeID) throws -> [VolumeRestoreRow] {
        try db.rows("SELECT * FROM volume_restores WHERE node = ? ORDER BY namespace, volume", [node.raw]).map {
            VolumeRestoreRow(
                volume: ObjectKey(namespace: $0.text("namespace"), name: $0.text("volume")), node: node,
                beganAt: $0.time("began_at"))
        }
    }

    public func oldCopies() throws -> [OldCopyRow] {
        try db.rows("SELECT * FROM old_volume_copies ORDER BY namespace, volume").map(OldCopyRow.init)
    }

    /// The old copies whose directories `node` has yet to rename.
    public func pendingOldCopies(on node: NodeID) throws -> [OldCopyRow] {
        try oldCopies().filter { try $0.isPending && volume($0.volume)?.node == node }
    }

    /// Nil while the volume's node is up and has its data, or the volume has had no node yet.
    public func loss(of volume: VolumeRow) throws -> LostVolume? {
        let fault: VolumeDataRow.Fault? = volume.data?.fault
        guard let id = volume.node else {
            return fault.map { LostVolume(volume: volume, nodeName: "", isNodeRemoved: false, fault: $0) }
        }
        guard let node = try node(id) else {
            let name = try removedNodes().first { $0.id == id }?.name ?? id.raw
            return LostVolume(volume: volume, nodeName: name, isNodeRemoved: true)
        }
        if node.liveness == .down { return LostVolume(volume: volume, nodeName: node.name, isNodeRemoved: false) }
        return fault.map { LostVolume(volume: volume, nodeName: node.name, isNodeRemoved: false, fault: $0) }
    }

    /// Leaves out old copies and volumes that are being deleted.
    public func lostVolumes() throws -> [LostVolume] {
        var keys = try db.rows(
            """
            SELECT namespace, name FROM volumes WHERE deleting = 0 AND node IS NOT NULL
                AND node NOT IN (SELECT id FROM nodes WHERE liveness != ?) ORDER BY namespace, name
            """, [NodeRow.Liveness.down.rawValue]
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("name")) }
        keys = Set(keys).union(try volumesWithoutData().filter { try volume($0)?.deleting == false }).sorted()
        guard !keys.isEmpty else { return [] }
        let copies = Set(try oldCopies().map(\.volume))
        return try keys.filter { !copies.contains($0) }.compactMap { try volume($0).flatMap(loss) }
    }

    /// Whether a restore has to choose a node: the volume is lost, on no node yet, or absent.
    public func needsHome(_ key: ObjectKey) throws -> Bool {
        guard let volume = try volume(key) else { return true }
        let loss: LostVolume? = try loss(of: volume)
        return volume.node == nil || loss?.fault != nil ? !volume.deleting : loss != nil
    }
}
