// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension AuditPruning {
    /// Below feature level 6 the timeline held the audit log, and deleted entries without counting them. Only a full
    /// timeline suggests that it did.
    static func uncounted(_ db: Database) throws -> AuditPruning? {
        let sql: String = "SELECT count(*) AS n, min(CASE WHEN actor IS NOT NULL THEN at END) AS first FROM timeline"
        guard let row = try db.row(sql), row.integer("n") >= Applier.timelineKept,
            let oldest = row.optionalTime("first")
        else { return nil }
        return AuditPruning(count: 0, through: oldest, index: 0)
    }
}
