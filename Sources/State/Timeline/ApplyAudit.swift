// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

// The audit log.
extension Applier {
    /// Repeats of the same request within this time are counted in one record.
    private static let repeatMilliseconds: Int64 = 1_000

    /// Stores the record that a successful command carries. `times` is 0 for the further commands of one request.
    func audit(carried act: Act) throws {
        var act = act
        act.at = now
        if act.times > 0 { try audit(act, sub: 0) }
        if !touched.apps.isEmpty { try noteAuthor(act.actor, ofCommand: index) }
    }

    func audit(_ act: Act, sub: Int) throws {
        let share = AuditTable.share(of: act)
        let what = act.refusal == nil ? act.what : "refused"
        let detail = act.refusal.map { "\(act.what): \($0)" } ?? ""
        // Runs for every config write, so it avoids the general statement path.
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
        // A late record must not change one that a log target may already have.
        repeated.bind(
            max(act.at.milliseconds - Self.repeatMilliseconds, now.milliseconds - AuditPosition.finalMilliseconds))
        for text in [act.kind, act.namespace, act.name, act.actor, what, detail] { repeated.bind(text) }
        // The detail of a refusal is prose, so it cannot tell whether this one is a repeat.
        let isPlain: Bool = act.refusal == nil
        // Another client's request is no repeat.
        let mayRepeat = try isPlain && (act.address == nil || lastAddress(in: share) == act.address)
        if mayRepeat, try repeated.run() > 0 { return }

        let app = try app(of: act) ?? ""
        var insert = try HotStatement(
            db,
            """
            INSERT INTO audit_records (log_index, sub, at, times, kind, namespace, name, app, actor, what, detail, share)
            VALUES (?, ?, ?, ?, ?, ?, ?, nullif(?, ''), ?, ?, nullif(?, ''), ?) ON CONFLICT DO NOTHING
            """)
        for number in [version, Int64(sub), act.at.milliseconds, Int64(act.times)] { insert.bind(number) }
        for text in [act.kind, act.namespace, act.name, app, act.actor, what, detail, share] { insert.bind(text) }
        guard try insert.run() > 0, let address = act.address else { return }
        try db.run("UPDATE audit_records SET address = ? WHERE log_index = ? AND sub = ?", [address, version, sub])
    }

    private func lastAddress(in share: String) throws -> String? {
        let sql: String = "SELECT * FROM audit_records WHERE share = ? ORDER BY log_index DESC, sub DESC LIMIT 1"
        return try db.row(sql, [share]).flatMap { TimelineRow(row: $0).address }
    }
}
