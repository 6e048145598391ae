// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// One backup schedule of a volume. The node that has it makes them, each time once, and says what came of it.
public struct VolumeBackupRow: Hashable, Sendable {
    public var volume: ObjectKey
    public var rule: VolumeBackupRule
    /// How far the clocks of the rule's zone are from UTC.
    public var zoneRule: String
    /// The time it waits for; nil while it is suspended, because its volume was deleted.
    public var nextAt: Timestamp?
    /// When the node began with that; nil while it does nothing.
    public var runningSince: Timestamp?
    public var lastAt: Timestamp?
    /// Why the last one failed.
    public var reason: Reason?
    /// Newest first.
    public var files: [VolumeBackupFile]
    /// `volume_backups` has room for one schedule of a volume. The others are in `further_volume_backups`.
    let isFurther: Bool

    var isSuspended: Bool { nextAt == nil }

    /// With its zone.
    public var schedule: String { "\(rule.schedule) \(zoneRule)" }

    init(row: Row) throws {
        func value<Value: Decodable>(_ type: Value.Type, _ text: String) throws -> Value {
            try JSON.decodeExact(type, from: Data(text.utf8))
        }
        volume = ObjectKey(namespace: row.text("namespace"), name: row.text("volume"))
        rule = try value(VolumeBackupRule.self, row.text("rule"))
        isFurther = row.hasColumn("place")
        zoneRule = row.text("zone_rule")
        nextAt = row.optionalTime("next_at")
        runningSince = row.optionalTime("running_since")
        lastAt = row.optionalTime("last_at")
        reason = try row.optionalText("reason").map { try value(Reason.self, $0) }
        files = try value([VolumeBackupFile].self, row.text("files"))
    }
}

public struct PutVolumeBackup: Hashable, Codable, Sendable {
    public var volume: ObjectKey
    /// Nil: none are made any more. The files stay.
    public var rule: VolumeBackupRule?
    public var zoneRule: String
    public var nextAt: Timestamp?
    /// The target whose schedule is set or removed; the other schedules stay. With nil a rule replaces the first schedule, and no
    /// rule removes all.
    public var place: String?
    /// Without a rule: also forgets the targets, with their endpoints and lists of backups.
    public var forgets: Bool?

    public init(
        volume: ObjectKey, rule: VolumeBackupRule?, zoneRule: String = "", nextAt: Timestamp? = nil,
        place: String? = nil, forgets: Bool? = nil
    ) {
        self.place = place
        self.forgets = forgets
        self.volume = volume
        self.rule = rule
        self.zoneRule = zoneRule
        self.nextAt = nextAt
    }
}

/// What the node says of the backup that was due. One that is no longer waited for changes nothing.
public struct RecordVolumeBackup: Hashable, Codable, Sendable {
    public struct End: Hashable, Codable, Sendable {
        /// Of several times that had passed, the one it counts for.
        public var at: Timestamp
        public var next: Timestamp?
        /// `next` comes from it: the one of another is not taken. Nil where that does not matter.
        public var schedule: String?
        /// Newest first, with those of before that stay.
        public var files: [VolumeBackupFile]
        public var reason: Reason?

        public init(
            at: Timestamp, next: Timestamp?, schedule: String? = nil, files: [VolumeBackupFile], reason: Reason?
        ) {
            self.at = at
            self.next = next
            self.schedule = schedule
            self.files = files
            self.reason = reason
        }
    }

    public var volume: ObjectKey
    public var due: Timestamp
    /// Nil when it begins.
    public var end: End?
    /// The target of the schedule; nil for the first schedule.
    public var place: String?

    public init(volume: ObjectKey, due: Timestamp, end: End?, place: String? = nil) {
        self.place = place
        self.volume = volume
        self.due = due
        self.end = end
    }
}

enum VolumeBackupTable {
    static let statements = """
        -- The first backup schedule of each volume. The others are in `further_volume_backups`.
        CREATE TABLE IF NOT EXISTS volume_backups (
            namespace TEXT NOT NULL,
            volume TEXT NOT NULL,
            rule TEXT NOT NULL,
            zone_rule TEXT NOT NULL,
            next_at INTEGER,
            running_since INTEGER,
            last_at INTEGER,
            reason TEXT,
            files TEXT NOT NULL,
            PRIMARY KEY (namespace, volume)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("volume_backups", "namespace, volume")]
}

extension StateView {
    public func volumeBackups() throws -> [VolumeBackupRow] { try backupSchedules(where: "1", []) }

    /// The schedules of one volume, also of a deleted one. The cluster's schedule comes last.
    public func volumeBackups(of key: ObjectKey) throws -> [VolumeBackupRow] {
        let rows = try backupSchedules(where: "namespace = ? AND volume = ?", [key.namespace, key.name])
        return rows.filter { !$0.rule.isOfCluster } + rows.filter(\.rule.isOfCluster)
    }

    /// - Parameter place: the target; nil for the first schedule.
    public func volumeBackup(of key: ObjectKey, to place: String? = nil) throws -> VolumeBackupRow? {
        try volumeBackups(of: key).first { place == nil || $0.rule.directory == place }
    }

    /// All backups of a volume that the state knows, newest first.
    public func knownBackups(of key: ObjectKey) throws -> [VolumeBackupFile] {
        let files: [VolumeBackupFile] =
            try volumeBackups(of: key).flatMap(\.files)
            + backupPlaces(namespace: key.namespace, volume: key.name).flatMap(\.files)
        return files.sorted { ($0.at, $0.path) > ($1.at, $1.path) }
    }

    private func backupSchedules(where condition: String, _ arguments: StatementArguments) throws -> [VolumeBackupRow] {
        var rows = try db.rows("SELECT * FROM volume_backups WHERE \(condition) ORDER BY namespace, volume", arguments)
        rows += try db.rows(
            "SELECT * FROM further_volume_backups WHERE \(condition) ORDER BY namespace, volume, place", arguments)
        return try rows.map(VolumeBackupRow.init)
    }
}
