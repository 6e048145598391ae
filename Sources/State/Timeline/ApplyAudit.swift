// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// The audit log. Kept from feature level 6 on.
extension Applier {
    /// Repeats of the same request within this time are counted in one record.
    private static let repeatMilliseconds: Int64 = 1_000

    /// Stores the record that a successful command carries. `times` is 0 for the further commands of one request.
    func audit(carried act: Act) throws {
        guard try currentLevel() >= .level6 else { return }
        var act = act
        act.at = now
        if act.times > 0 { try audit(act, sub: 0) }
        if !touched.apps.isEmpty { try noteAuthor(act.actor, ofCommand: index) }
    }

    func audit(_ act: Act, sub: Int) throws {
        let share = AuditTable.share(of: act)
        if try countAsRepeat(act, in: share) { return }
        try storeHeldRecord()
        var record = AuditRecord(index: version, sub: sub, share: share, app: try app(of: act), act: act)
        if act.address != nil, try currentLevel() < .level8 { record.act.address = nil }
        guard configRun != nil, act.refusal == nil else { return try record.insert(into: db) }
        configRun?.heldRecord = record
    }

    func storeHeldRecord() throws {
        try configRun?.heldRecord?.insert(into: db)
        configRun?.heldRecord = nil
    }

    /// Adds the act to the newest record of its share, if it repeats that record.
    private func countAsRepeat(_ act: Act, in share: String) throws -> Bool {
        // A late record must not change one that a log target may already have.
        let start = max(
            act.at.milliseconds - Self.repeatMilliseconds, now.milliseconds - AuditPosition.finalMilliseconds)
        if act.refusal == nil, let held = configRun?.heldRecord, held.share.hasSameBytes(as: share) {
            guard held.isRepeated(by: act, since: start) else { return false }
            configRun?.heldRecord?.act.times += act.times
            return true
        }
        try storeHeldRecord()
        // From level 7 on the detail of a refusal is prose, so it cannot tell whether this one is a repeat.
        guard try act.refusal == nil || currentLevel() < .level7 else { return false }
        // Another client's request is no repeat.
        guard try act.address == nil || lastAddress(in: share) == act.address else { return false }
        var repeated = try HotStatement(
            db,
            """
            UPDATE audit_records SET times = times + ?
            WHERE (log_index, sub) = (
                SELECT log_index, sub FROM audit_records WHERE share = ? ORDER BY log_index DESC, sub DESC LIMIT 1)
                AND at > ? AND kind = ? AND namespace = ? AND name = ? AND actor = ? AND what = ? AND coalesce(detail, '') = ?
            """)
        repeated.bind(Int64(act.times))
        repeated.bind(share)
        repeated.bind(start)
        for text in [act.kind, act.namespace, act.name, act.actor, act.storedAction, act.storedDetail] {
            repeated.bind(text)
        }
        return try repeated.run() > 0
    }

    private func lastAddress(in share: String) throws -> String? {
        let sql: String = "SELECT * FROM audit_records WHERE share = ? ORDER BY log_index DESC, sub DESC LIMIT 1"
        return try db.row(sql, [share]).flatMap { TimelineRow(row: $0).address }
    }
}
