// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// A small replicated document of a module outside the core, such as the fleet link. The state machine does not
/// interpret it, so such a module needs no table or command of its own. Features read and write it through a `RecordType`.
public struct FeatureRecord: Hashable, Sendable {
    public static let bytesMax: Int = 2 << 20
    /// The kind of custom resources, which quotas count. Their names are `DEFINITION/NAMESPACE/NAME`.
    public static let resourceKind: String = "resource"
    /// The kind of volume standbys. Their names are `NAMESPACE/VOLUME`, and they are renamed and deleted with the volume.
    public static let standbyKind: String = "volume_standby"

    var kind: String
    var name: String
    /// JSON without secrets.
    var value: String
    /// A secret, encrypted with the cluster key.
    var sealed: String?
    /// The index of the log entry that last wrote the record.
    var version: UInt64
    var updatedAt: Timestamp
    var format: Int
}

/// Writes and deletes records. Either all changes apply or none does.
public struct ChangeRecords: Hashable, Codable, Sendable {
    public struct Item: Hashable, Codable, Sendable {
        public internal(set) var kind: String
        public internal(set) var name: String
        /// Nil deletes the record.
        public internal(set) var value: String?
        public internal(set) var sealed: String?
        /// Checked against the state before the command.
        public internal(set) var condition: Precondition
        /// Nil in a deletion, and in old log entries.
        var label: RecordLabel?

        public var id: RecordID { RecordID(kind: kind, name: name) }

        /// For a key without a namespace: counts the record against the limits of a namespace or of another owner.
        public func counted(in namespace: String?) -> Item {
            var item: Item = self
            item.label?.namespace = namespace
            return item
        }
    }

    /// A condition on records that the command does not write, but that its author has read.
    /// `RecordType` creates them.
    public enum Requirement: Hashable, Codable, Sendable {
        case record(kind: String, name: String, condition: Precondition)
        /// No record whose name has the prefix was written after this index. Deletions do not count.
        case noWrites(kind: String, prefix: String, after: UInt64)
    }

    public var items: [Item]
    public var requirements: [Requirement]?
    /// Lost volumes that get a new node in the same step.
    public var takeover: VolumeTakeover?
    /// The namespace whose quota of custom resources limits this command.
    public var quotaNamespace: String?
    /// For each of these kinds, only this many of the most recently written records remain.
    var keepNewest: [String: Int]

    public init(_ items: [Item]) {
        self.items = items
        keepNewest = [:]
        for item in items { if let count = item.label?.limits.keepNewest { keepNewest[item.kind] = count } }
    }
}

enum FeatureRecordTable {
    static let statements: String = """
        -- Documents of features. A record is deleted with its `owner`, and counts against the limits of `namespace`.
        CREATE TABLE IF NOT EXISTS feature_records (
            kind TEXT NOT NULL,
            name TEXT NOT NULL,
            version INTEGER NOT NULL,
            updated_at INTEGER NOT NULL,
            sealed TEXT,
            value TEXT NOT NULL,
            PRIMARY KEY (kind, name)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables: [(name: String, key: String)] = [("feature_records", "kind, name")]
}

extension StateView {
    func record(_ kind: String, _ name: String) throws -> FeatureRecord? {
        try db.row("SELECT * FROM feature_records WHERE kind = ? AND name = ?", [kind, name]).map(FeatureRecord.init)
    }

    /// The records whose names start with an ASCII prefix, sorted by name.
    /// - Parameter version: leaves out the records that were last written at or before this index.
    func records(_ kind: String, prefix: String = "", after version: UInt64 = 0) throws -> [FeatureRecord] {
        try db.rows(
            "SELECT * FROM feature_records WHERE kind = ? AND name >= ? AND name < ? AND version > ? ORDER BY name",
            [kind, prefix, prefix + "\u{10FFFF}", Int64(bitPattern: version)]
        ).map(FeatureRecord.init)
    }

    func recordVersion(_ id: RecordID) throws -> UInt64? {
        try db.row("SELECT version FROM feature_records WHERE kind = ? AND name = ?", [id.kind, id.name])?
            .index("version")
    }

    /// The names and versions of the records whose names start with an ASCII prefix, oldest write first. It reads no values.
    func recordVersions(
        _ kind: String, prefix: String = "", after version: UInt64 = 0
    ) throws -> [(name: String, version: UInt64)] {
        let rows: [Row] = try db.rows(
            """
            SELECT name, version FROM feature_records WHERE kind = ? AND name >= ? AND name < ? AND version > ?
            ORDER BY version, name
            """, [kind, prefix, prefix + "\u{10FFFF}", Int64(bitPattern: version)])
        return rows.map { (name: $0.text("name"), version: $0.index("version")) }
    }

    /// The number of records of a kind, and the versions of the oldest and the newest; both are 0 if there is none.
    func recordSpan(_ kind: String) throws -> (count: Int, oldest: UInt64, newest: UInt64) {
        guard
            let row = try db.row(
                """
                SELECT count(*) AS n, coalesce(min(version), 0) AS oldest, coalesce(max(version), 0) AS newest
                FROM feature_records WHERE kind = ?
                """, [kind])
        else { return (0, 0, 0) }
        return (row.integer("n"), row.index("oldest"), row.index("newest"))
    }
}

extension FeatureRecord {
    init(row: Row) {
        self.init(
            kind: row.text("kind"), name: row.text("name"), value: row.text("value"),
            sealed: row.optionalText("sealed"), version: row.index("version"), updatedAt: row.time("updated_at"),
            format: row.integer("format"))
    }
}
