// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// A new row of the audit log.
struct AuditRecord {
    let index: Int64
    let sub: Int
    let share: String
    let app: String?
    /// It has no address below feature level 8.
    var act: Act

    /// For records without a refusal. It compares bytes, as SQLite does for a stored record.
    func isRepeated(by other: Act, since start: Int64) -> Bool {
        act.at.milliseconds > start && act.name.hasSameBytes(as: other.name) && act.kind.hasSameBytes(as: other.kind)
            && act.namespace.hasSameBytes(as: other.namespace) && act.actor.hasSameBytes(as: other.actor)
            && act.what.hasSameBytes(as: other.what) && (other.address == nil || act.address == other.address)
    }

    func insert(into db: Database) throws {
        var insert = try HotStatement(
            db,
            """
            INSERT INTO audit_records (log_index, sub, at, times, kind, namespace, name, app, actor, what, detail, share)
            VALUES (?, ?, ?, ?, ?, ?, ?, nullif(?, ''), ?, ?, nullif(?, ''), ?) ON CONFLICT DO NOTHING
            """)
        for number in [index, Int64(sub), act.at.milliseconds, Int64(act.times)] { insert.bind(number) }
        for text in [
            act.kind, act.namespace, act.name, app ?? "", act.actor, act.storedAction, act.storedDetail, share,
        ] {
            insert.bind(text)
        }
        guard try insert.run() > 0, let address = act.address else { return }
        try db.run("UPDATE audit_records SET address = ? WHERE log_index = ? AND sub = ?", [address, index, sub])
    }
}

extension Act {
    var storedAction: String { refusal == nil ? what : "refused" }
    var storedDetail: String { refusal.map { "\(what): \($0)" } ?? "" }
}

extension String {
    /// `==` also accepts another Unicode spelling of the same text.
    func hasSameBytes(as other: String) -> Bool { utf8.elementsEqual(other.utf8) }
}
