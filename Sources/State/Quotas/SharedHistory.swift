// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// A history that drops its oldest rows, so that a busy namespace does not displace the rows of the others.
///
/// It keeps the newest `kept` rows, and also the newest `kept / 10` of each namespace, up to `kept * 10` in all.
struct SharedHistory {
    /// A table with the column `namespace`, and a condition.
    var rows: String
    var arguments: StatementArguments = []
    /// These columns order the rows, oldest first. No two rows may be equal in both.
    var order: (String, String)
    /// Further columns that `delete` reads.
    var columns: [String] = []
    var kept: Int

    /// - Parameter delete: must delete the row. `isOldest` tells that the history is full, and loses its oldest rows
    ///   whatever their namespace.
    func trim(_ db: Database, delete: (_ row: Row, _ isOldest: Bool) throws -> Void) throws {
        let (first, second) = order
        let select = "SELECT \((["namespace", first, second] + columns).joined(separator: ", ")) FROM \(rows)"
        let newestFirst = "ORDER BY \(first) DESC, \(second) DESC"
        let edgeSQL = "SELECT \(first), \(second) FROM \(rows) \(newestFirst) LIMIT 1 OFFSET \(kept)"
        guard let edge = try db.row(edgeSQL, arguments) else { return }
        let (major, minor): (DatabaseValue, DatabaseValue) = (edge[first], edge[second])
        let busy = "SELECT namespace FROM \(rows) GROUP BY namespace HAVING count(*) > \(kept / 10) ORDER BY namespace"
        let old = """
            SELECT * FROM (\(select) AND namespace IS ? \(newestFirst) LIMIT -1 OFFSET \(kept / 10))
            WHERE (\(first), \(second)) <= (?, ?) ORDER BY \(first), \(second)
            """
        for group in try db.rows(busy, arguments) {
            let own: StatementArguments = [group.optionalText("namespace"), major, minor]
            for row in try db.rows(old, arguments + own) { try delete(row, false) }
        }
        for row in try db.rows("\(select) \(newestFirst) LIMIT -1 OFFSET \(kept * 10)", arguments).reversed() {
            try delete(row, true)
        }
    }
}
