// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// A directory or bucket with backups of a volume: so it is found again by whoever restores one.
public struct BackupPlaceRow: Hashable, Sendable {
    public var volume: ObjectKey
    /// `/mnt/backup` or `s3://bucket/prefix`
    public var place: String
    /// Nil for a directory.
    public var bucket: BucketAccess?
    /// Those that no rule made or keeps; newest first.
    public var files: [VolumeBackupFile]
    public var usedAt: Timestamp

    init(row: Row) throws {
        volume = ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))
        place = row.text("place")
        bucket = try row.optionalText("bucket").map { try JSON.decodeExact(BucketAccess.self, from: Data($0.utf8)) }
        files = try JSON.decodeExact([VolumeBackupFile].self, from: Data(row.text("files").utf8))
        usedAt = row.time("used_at")
    }
}

/// Remembers how a place with backups of a volume is reached, and what was made there.
public struct PutBackupPlace: Hashable, Codable, Sendable {
    public var volume: ObjectKey
    public var place: String
    /// Nil leaves what is known.
    public var bucket: BucketAccess?
    public var file: VolumeBackupFile?
    /// It was none after all: it is forgotten, unless there are files.
    public var forgets: Bool?

    public init(
        volume: ObjectKey, place: String, bucket: BucketAccess? = nil, file: VolumeBackupFile? = nil,
        forgets: Bool? = nil
    ) {
        self.forgets = forgets
        self.volume = volume
        self.place = place
        self.bucket = bucket
        self.file = file
    }
}

/// What came of reading a backup of a volume, in the place of what came of the last one.
public struct PutVolumeProof: Hashable, Codable, Sendable {
    public var volume: ObjectKey
    public var proof: VolumeProof

    public init(volume: ObjectKey, proof: VolumeProof) {
        self.volume = volume
        self.proof = proof
    }
}

enum BackupPlaceTables {
    static let statements = """
        -- Backup targets, also of deleted volumes.
        CREATE TABLE IF NOT EXISTS backup_places (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            place TEXT NOT NULL,
            bucket TEXT,
            files TEXT NOT NULL,
            used_at INTEGER NOT NULL,
            PRIMARY KEY (namespace, volume, place)
        ) STRICT, WITHOUT ROWID;

        -- The last backup test.
        CREATE TABLE IF NOT EXISTS volume_proofs (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            proof TEXT NOT NULL,
            PRIMARY KEY (namespace, volume)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("backup_places", "namespace, volume, place"), ("volume_proofs", "namespace, volume")]
}

extension StateView {
    /// Those used last come first.
    /// - Parameter volume: nil for all of the namespace.
    public func backupPlaces(namespace: String, volume: String? = nil) throws -> [BackupPlaceRow] {
        try db.rows(
            """
            SELECT * FROM backup_places WHERE namespace = ? AND volume = coalesce(?, volume)
            ORDER BY used_at DESC, volume, place
            """, [namespace, volume]
        ).map(BackupPlaceRow.init)
    }

    /// The volumes that have a backup target, also deleted ones.
    public func volumesWithBackups() throws -> Set<ObjectKey> {
        let keys = try db.rows("SELECT DISTINCT namespace, volume FROM backup_places ORDER BY namespace, volume").map {
            ObjectKey(namespace: $0.text("namespace"), name: $0.text("volume"))
        }
        return Set(keys).union(try volumeBackups().map(\.volume))
    }

    public func volumeProof(of key: ObjectKey) throws -> VolumeProof? {
        try db.row(
            "SELECT proof FROM volume_proofs WHERE namespace = ? AND volume = ?", [key.namespace, key.name]
        ).map { try JSON.decodeExact(VolumeProof.self, from: Data($0.text("proof").utf8)) }
    }

    /// Whether a node has a volume whose backups are in a place that this secret opens, or such backups themselves: a repository
    /// in a directory stays there when the volume moves.
    public func isBackupCredential(_ secret: ObjectKey, on node: NodeID) throws -> Bool {
        let places = try backupPlaces(namespace: secret.namespace).filter { $0.bucket?.credentials == secret.name }
        let rules = try volumeBackups().filter {
            $0.volume.namespace == secret.namespace && $0.rule.bucket?.credentials == secret.name
        }
        let restored = Set(try volumeRestores(on: node).map(\.volume))
        let keys: [ObjectKey] = places.map(\.volume) + rules.map(\.volume)
        if try keys.contains(where: { try restored.contains($0) || volume($0)?.node == node }) {
            return true
        }
        guard let name = try self.node(node)?.name else { return false }
        return (places.flatMap(\.files) + rules.flatMap(\.files)).contains { $0.node == name && !$0.isRemote }
    }
}
