// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The place of an entry in the audit log. Entries are added in this order, and it is the same on every node.
public struct AuditPosition: Hashable, Codable, Sendable {
    /// An entry of this age no longer counts repeats, so it never changes again.
    public static let finalMilliseconds: Int64 = 2_000

    public var index: UInt64
    public var sub: Int

    public init(index: UInt64 = 0, sub: Int = 0) {
        self.index = index
        self.sub = sub
    }
}

/// The entries that the size limits have deleted from the audit log.
public struct AuditPruning: Hashable, Sendable {
    private static let kind: String = "audit"
    private static let name: String = "pruned"

    public var count: Int
    /// The time and log index of the newest deleted entry. The log is complete after them.
    public var through: Timestamp
    public var index: UInt64

    static func read(_ db: Database) throws -> AuditPruning? {
        let sql: String = """
            SELECT json_extract(value, '$.count') AS n, updated_at, version FROM feature_records
            WHERE kind = ? AND name = ?
            """
        guard let row = try db.row(sql, [kind, name]) else { return nil }
        return AuditPruning(count: row.integer("n"), through: row.time("updated_at"), index: row.index("version"))
    }

    /// Call it before the entries are deleted.
    static func note(_ db: Database, oldest count: Int, of share: String) throws {
        let sql: String = """
            SELECT max(at) AS at, max(log_index) AS log_index FROM (
                SELECT at, log_index FROM audit_records WHERE share = ? ORDER BY log_index, sub LIMIT ?)
            """
        guard let newest = try db.row(sql, [share, count]) else { return }
        let known: AuditPruning? = try read(db)
        let version: Int64 = Int64(bitPattern: max(newest.index("log_index"), known?.index ?? 0))
        let through: Int64 = max(newest.time("at").milliseconds, known?.through.milliseconds ?? 0)
        let value: String = "{\"count\":\(count + (known?.count ?? 0))}"
        try db.run(
            "INSERT OR REPLACE INTO feature_records (kind, name, version, updated_at, value) VALUES (?, ?, ?, ?, ?)",
            [kind, name, version, through, value])
    }
}

extension StateView {
    /// One page of the audit log, oldest first. It includes the old entries in the timeline.
    public func auditEntries(after position: AuditPosition, limit: Int) throws -> [TimelineRow] {
        var rows: [TimelineRow] = []
        for table in ["timeline", "audit_records"] where rows.count < limit {
            let sql: String = """
                SELECT * FROM \(table) WHERE (log_index, sub) > (?, ?) AND actor IS NOT NULL
                ORDER BY log_index, sub LIMIT ?
                """
            let index: Int64 = Int64(bitPattern: position.index)
            let left: Int = limit - rows.count
            for row in try db.rows(sql, [index, position.sub, left]) { rows.append(TimelineRow(row: row)) }
        }
        return rows
    }

    /// Nil if no entry was deleted. `count` is 0 if old entries were deleted without being counted.
    public func auditPruning() throws -> AuditPruning? { try AuditPruning.read(db) ?? AuditPruning.uncounted(db) }
}
