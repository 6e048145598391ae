// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// Gives the volumes of a lost node to a node that has a copy of them. The lost node keeps its data as old copies.
public struct VolumeTakeover: Hashable, Codable, Sendable {
    public var volumes: [ObjectKey]
    public var from: NodeID
    public var to: NodeID

    public init(volumes: [ObjectKey], from: NodeID, to: NodeID) {
        self.volumes = volumes
        self.from = from
        self.to = to
    }
}

extension FeatureRecord {
    public static func standbyName(of volume: ObjectKey) -> String { "\(volume.namespace)/\(volume.name)" }
}

extension StateView {
    /// Sorted by namespace and name.
    public func volumesWithStandbys() throws -> [ObjectKey] {
        try recordVersions(FeatureRecord.standbyKind).compactMap { record -> ObjectKey? in
            let parts: [Substring] = record.name.split(separator: "/")
            return parts.count == 2 ? ObjectKey(namespace: String(parts[0]), name: String(parts[1])) : nil
        }.sorted()
    }
}

extension Applier {
    /// - Parameter new: nil deletes the record.
    func moveStandby(of volume: ObjectKey, to new: ObjectKey?) throws {
        guard try StateMachine.level(db) >= .level6 else { return }
        let (kind, name): (String, String) = (FeatureRecord.standbyKind, FeatureRecord.standbyName(of: volume))
        guard let new else {
            return try db.run("DELETE FROM feature_records WHERE kind = ? AND name = ?", [kind, name])
        }
        try db.run(
            "UPDATE OR REPLACE feature_records SET name = ?, version = ? WHERE kind = ? AND name = ?",
            [FeatureRecord.standbyName(of: new), version, kind, name])
    }
}
