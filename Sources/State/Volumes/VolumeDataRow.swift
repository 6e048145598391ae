// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The identity of a volume's data, and whether that data is where it should be.
public struct VolumeDataRow: Hashable, Sendable {
    /// What the volume's node must find on its disk.
    public enum Disk: String, Hashable, Sendable {
        /// Nothing yet. The node creates the directory, or takes the one that it has.
        case new
        /// A directory, which may still lack the ID: it is old, or was just copied.
        case unlabelled
        /// A directory with the ID.
        case labelled
    }

    public enum Fault: String, Hashable, Codable, Sendable {
        /// The volume's node has no files of it.
        case missing
        /// The directory has files that are not this data.
        case foreign
        /// The volume came with the state of another cluster, and only its backups have the data.
        case imported
    }

    /// What a node concludes from its disk.
    public enum Verdict: Hashable, Sendable {
        /// The directory has the volume's data, with this ID.
        case found(DataID)
        /// The node may use the directory after it has stored the volume's ID there.
        case adopt
        case lost(Fault)
    }

    public var id: DataID
    public var disk: Disk
    /// Why the data is lost, apart from the state of its node.
    public var fault: Fault?
    /// The volume started without files, and nobody has restored it or asked for an empty one since.
    public var isFresh: Bool

    public init(id: DataID, disk: Disk, fault: Fault? = nil, isFresh: Bool = false) {
        self.id = id
        self.disk = disk
        self.fault = fault
        self.isFresh = isFresh
    }

    /// The last report of the volume's node; nil if it has yet to report.
    public var finding: RecordVolumeData.Finding? {
        fault.map { .lost(fault: $0) } ?? (disk == .labelled ? .found(id: id) : nil)
    }

    /// - Parameter stored: what the volume's node has on its disk.
    public func verdict(on stored: StoredData?) -> Verdict {
        if fault == .imported { return .lost(.imported) }
        guard let stored else { return disk == .new ? .adopt : .lost(.missing) }
        if let label = stored.label {
            if disk == .new || label.id == id || label.replaces == id { return .found(label.id) }
        } else if disk != .labelled, fault == nil || stored.hasFiles {
            return .adopt
        }
        return .lost(stored.hasFiles ? .foreign : .missing)
    }
}

/// A node reports what it has found in the directory of one of its volumes.
public struct RecordVolumeData: Hashable, Codable, Sendable {
    public enum Finding: Hashable, Codable, Sendable {
        case found(id: DataID)
        case lost(fault: VolumeDataRow.Fault)
    }

    public var volume: ObjectKey
    /// The version of the volume before the node looked. A move, rename or restore since then voids the report.
    public var version: UInt64
    public var finding: Finding

    public init(volume: ObjectKey, version: UInt64, finding: Finding) {
        self.volume = volume
        self.version = version
        self.finding = finding
    }
}

enum VolumeDataTable {
    static let statements: String = """
        -- `fault` is missing, foreign or imported if the data is lost. A `fresh` volume started empty and was never
        -- restored.
        CREATE TABLE IF NOT EXISTS volume_data (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            id TEXT NOT NULL,
            disk TEXT NOT NULL,
            fault TEXT,
            fresh INTEGER NOT NULL,
            PRIMARY KEY (namespace, volume)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables: [(name: String, key: String)] = [("volume_data", "namespace, volume")]
}

extension NodeID {
    /// Stands for the node of a volume whose data is lost, so that no node qualifies for its tasks and backups.
    public static let noData: NodeID = NodeID("no-data")
}

extension VolumeRow {
    /// The node that can use the volume: `node`, or `NodeID.noData`.
    public var home: NodeID? { data?.fault == nil ? node : NodeID.noData }
}

extension StateView {
    func volumeData(of key: ObjectKey) throws -> VolumeDataRow? {
        guard
            let row = try db.row(
                "SELECT * FROM volume_data WHERE namespace = ? AND volume = ?", [key.namespace, key.name])
        else { return nil }
        guard let disk = VolumeDataRow.Disk(rawValue: row.text("disk")) else {
            throw CorruptRow("volume_data", key.name)
        }
        return VolumeDataRow(
            id: DataID(row.text("id")), disk: disk,
            fault: row.optionalText("fault").map { VolumeDataRow.Fault(rawValue: $0) ?? .missing },
            isFresh: row.flag("fresh"))
    }

    /// The volumes whose data has a fault, sorted.
    func volumesWithoutData() throws -> [ObjectKey] {
        try db.rows(
            "SELECT namespace, volume FROM volume_data WHERE fault IS NOT NULL ORDER BY namespace, volume"
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("volume")) }
    }

    /// The known backups of the data that the volume has now, newest first.
    public func ownBackups(of key: ObjectKey) throws -> [VolumeBackupFile] {
        let id: DataID? = try volumeData(of: key)?.id
        return try knownBackups(of: key).filter { id == nil || $0.dataId == id }
    }

    /// The service of the database that keeps a replica in the volume.
    public func operatorService(of volume: VolumeRow) throws -> ServiceRow? {
        try volume.users.flatMap { try services(of: volume.key.sibling($0)) }
            .first { service in
                service.spec.operatorName != nil
                    && service.spec.mounts.contains { mount in
                        guard case .volume(let name) = mount.source else { return false }
                        return ReplicaVolumes.isOwn(name) && ReplicaVolumes.stands(name, for: volume.key.name)
                    }
            }
    }

    /// Whether the cluster fills the volume again when it is empty: it holds a database's replica or a model's files.
    public func isRebuilt(_ volume: VolumeRow) throws -> Bool {
        try operatorService(of: volume) != nil || weightsVolumes().contains { $0.key == volume.key }
    }
}
