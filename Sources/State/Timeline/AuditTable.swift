// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// The audit log. Its oldest records may be in the timeline instead.
///
/// Records are grouped into shares: one for each source and kind of object, and one for each source's refusals. Old
/// records are dropped from the largest shares only, so that no client can push out the records of another.
enum AuditTable {
    static let statements = """
        -- `what` is the action, or `refused`. Old records are dropped from the largest `share` first.
        CREATE TABLE IF NOT EXISTS audit_records (
            log_index INTEGER NOT NULL,
            sub INTEGER NOT NULL,
            at INTEGER NOT NULL,
            kind TEXT NOT NULL,
            namespace TEXT NOT NULL,
            name TEXT NOT NULL,
            app TEXT,
            actor TEXT NOT NULL,
            what TEXT NOT NULL,
            detail TEXT,
            times INTEGER NOT NULL,
            share TEXT NOT NULL,
            PRIMARY KEY (log_index, sub)
        ) STRICT, WITHOUT ROWID;
        CREATE INDEX IF NOT EXISTS audit_records_by_share ON audit_records (share, log_index, sub);

        """
    static let tables = [(name: "audit_records", key: "log_index, sub")]

    static let recordsMax = 100_000
    static let shareMax = 20_000
    static let refusalsMax = 1_000
    private static let refusalSuffix = "/refused"

    static func share(of act: Act) -> String {
        let source = act.source ?? "actor:\(act.actor)"
        if source == Act.clusterSource { return source }
        return act.refusal == nil ? "\(source)/\(act.kind)" : source + refusalSuffix
    }

    /// How many records each share keeps: the largest shares are cut to the same size until the total fits.
    static func kept(of counts: [String: Int], recordsMax: Int = recordsMax) -> [String: Int] {
        let wanted = counts.map {
            (share: $0.key, count: min($0.value, $0.key.hasSuffix(refusalSuffix) ? refusalsMax : shareMax))
        }
        var kept: [String: Int] = [:]
        var left = recordsMax
        for (done, item) in wanted.sorted(by: { ($0.count, $0.share) < ($1.count, $1.share) }).enumerated() {
            let count = min(item.count, left / (wanted.count - done))
            kept[item.share] = count
            left -= count
        }
        return kept
    }

    static func trim(_ db: Database) throws {
        var counts: [String: Int] = [:]
        for row in try db.rows("SELECT share, count(*) AS n FROM audit_records GROUP BY share") {
            counts[row.text("share")] = row.integer("n")
        }
        for (share, kept) in kept(of: counts).sorted(by: { $0.key < $1.key }) {
            let excess = (counts[share] ?? 0) - kept
            guard excess > 0 else { continue }
            try AuditPruning.note(db, oldest: excess, of: share)
            try db.run(
                """
                DELETE FROM audit_records WHERE (log_index, sub) IN (
                    SELECT log_index, sub FROM audit_records WHERE share = ? ORDER BY log_index, sub LIMIT ?)
                """, [share, excess])
        }
    }
}

extension StateView {
    /// Newest first. Refusals are listed only when the filter asks for the audit log alone.
    func auditRecords(_ filter: TimelineFilter) throws -> [TimelineRow] {
        let visible = filter.includesAudit ? "1" : "share = '\(Act.clusterSource)'"
        return try db.rows(
            """
            SELECT * FROM audit_records WHERE \(visible) AND (?1 IS NULL OR namespace = ?1) AND (?2 IS NULL OR app = ?2)
                AND at >= coalesce(?3, 0) AND at <= coalesce(?4, at) AND (?5 OR detail IS NULL)
            ORDER BY log_index DESC, sub DESC LIMIT ?6
            """,
            [
                filter.namespace, filter.app, filter.since?.milliseconds, filter.until?.milliseconds, filter.actsOnly,
                filter.limit,
            ]
        ).map(TimelineRow.init)
    }
}
