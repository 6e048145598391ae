// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Gives the volumes of a lost node to a node that has a copy of them. The lost node keeps its data as old copies.
public struct VolumeTakeover: Hashable, Codable, Sendable {
    public var volumes: [ObjectKey]
    public var from: NodeID
    public var to: NodeID
    /// When the copy was taken. Later backups never expire.
    public var copiedAt: Timestamp?

    public init(volumes: [ObjectKey], from: NodeID, to: NodeID) {
        self.volumes = volumes
        self.from = from
        self.to = to
    }
}

extension StateView {
    /// Sorted by namespace and name.
    public func volumesWithStandbys() throws -> [ObjectKey] {
        try recordVersions(FeatureRecord.standbyKind).compactMap { ObjectKey(recordName: $0.name) }.sorted()
    }

    public func hasStandby(_ volume: ObjectKey) throws -> Bool {
        try recordVersion(RecordID(standbyOf: volume)) != nil
    }

    /// Nil unless the standby has a copy on a node that is up, and no failover to it has failed.
    public func standbyCopy(of volume: ObjectKey) throws -> (at: Timestamp?, isAutomatic: Bool)? {
        guard try hasStandby(volume) else { return nil }
        let sql: String = """
            SELECT json_extract(value, '$.copy.taken.wall') AS at, json_extract(value, '$.claim') NOTNULL
                OR json_extract(value, '$.rule.failover') = 'auto' AND json_extract(value, '$.is_armed') AS automatic
            FROM feature_records WHERE kind = ? AND name = ?
                AND json_extract(value, '$.failure.code') IS NOT 'start_failed'
                AND json_extract(value, '$.copy.node') IN (SELECT id FROM nodes WHERE liveness != 'down')
            """
        let row: Row? = try db.row(sql, [FeatureRecord.standbyKind, volume.recordName])
        return row.map { ($0.optionalText("at").flatMap { Timestamp($0) }, $0.optionalInteger("automatic") == 1) }
    }
}

extension RecordID {
    fileprivate init(standbyOf volume: ObjectKey) {
        self.init(kind: FeatureRecord.standbyKind, name: volume.recordName)
    }
}

extension Applier {
    func deleteRecords(ofVolume volume: ObjectKey) throws {
        try deleteRecord(RecordID(standbyOf: volume))
        try deleteRecords(ownedBy: .volume(volume))
    }

    /// Renames the standby's record. The records of the volume also follow their owner.
    func moveRecords(ofVolume old: ObjectKey, to new: ObjectKey) throws {
        let (from, to) = (RecordID(standbyOf: old), RecordID(standbyOf: new))
        try db.run(
            "UPDATE OR REPLACE feature_records SET name = ?, version = ? WHERE kind = ? AND name = ?",
            [to.name, version, from.kind, from.name])
        if db.changesCount > 0 { touched.records.formUnion([from, to]) }
        try db.run(
            "UPDATE feature_records SET owner = ? WHERE owner = ?",
            [RecordOwner.volume(new).text, RecordOwner.volume(old).text])
    }
}
