// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// Notes the version of the newest record that retention has deleted, so that a reader knows whether it has missed one.
///
/// The note is a record with that version. Its name is `KIND/NAMESPACE`, or `KIND/*` for all namespaces.
enum RecordHorizon {
    static let kind: String = "horizon"

    static func name(_ kind: String, _ namespace: String?) -> String { "\(kind)/\(namespace ?? "")" }

    static func set(_ db: Database, _ name: String, version: Int, at time: Int64) throws {
        try db.run(
            "INSERT OR REPLACE INTO feature_records VALUES (?, ?, ?, ?, NULL, '{}', NULL, NULL, 1)",
            [kind, name, version, time])
    }
}

extension Applier {
    func keepNewestRecords(_ count: Int, of kind: String) throws {
        let history = SharedHistory(
            rows: "feature_records WHERE kind = ?", arguments: [kind], order: ("version", "name"), kept: count)
        try history.trim(db) { row, isOldest in
            try deleteRecord(RecordID(kind: kind, name: row.text("name")))
            let version: Int = row.integer("version")
            if isOldest {
                // The note for all namespaces replaces the older ones, which bounds their number.
                try db.run(
                    "DELETE FROM feature_records WHERE kind = ?1 AND name >= ?2 AND name < ?2 || '~' AND version <= ?3",
                    [RecordHorizon.kind, RecordHorizon.name(kind, nil), version])
            }
            let name: String = RecordHorizon.name(kind, isOldest ? "*" : row.optionalText("namespace"))
            try RecordHorizon.set(db, name, version: version, at: now.milliseconds)
        }
    }
}

extension StateView {
    /// Whether retention may have deleted a record that was written after the index.
    /// - Parameter namespace: nil for all.
    public func hasDropped<Key, Value>(_ type: RecordType<Key, Value>, in namespace: String?, after index: UInt64)
        throws -> Bool
    {
        let names: [String] = [namespace, "*"].map { RecordHorizon.name(type.kind, $0) }
        return try recordVersions(RecordHorizon.kind, prefix: RecordHorizon.name(type.kind, nil), after: index)
            .contains { namespace == nil || names.contains($0.name) }
    }
}
