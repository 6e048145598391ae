// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsStorage
internal import HopsViews

/// Completes the rows that do not name all features, so that a write changes only the values that it names.
struct PartialRows {
    let input: InputTable
    let group: FeatureGroup

    /// A query for the input, with the position of each row as `_hops_row`.
    var numbered: String { "SELECT *, row_number() OVER () AS _hops_row FROM \(Engine.parquet([input.path]))" }

    /// An unnamed feature gets its value from the last earlier row with the same identity, or from the stored one.
    /// - Parameter rows: a query with the columns of `numbered`.
    /// - Returns: a scratch file with the features, in the order of the input.
    func completed(_ rows: String, from stored: String, in context: StoreContext) throws -> String {
        let (identity, known) = (group.identity, Set(input.fields.map(\.name)))
        let earlier = "PARTITION BY \(identity.map { "_hops_new." + $0.sqlName }.joined(separator: ", "))"
        let cells = group.features.map(\.name).map { name in
            let (old, new) = ("_hops_old." + name.sqlName, "_hops_new." + name.sqlName)
            // Another writer may have added the feature since the input was read.
            guard known.contains(name) else { return old }
            guard let isUnnamed = input.unnamed[name], !identity.contains(name) else { return new }
            guard isUnnamed != InputTable.always else { return old }
            // The struct tells a null that a row names from no value.
            let named = "last_value(CASE WHEN NOT \(isUnnamed) THEN {v: \(new)} END IGNORE NULLS)"
            return "(coalesce(\(named) OVER (\(earlier) ORDER BY _hops_row), {v: \(old)})).v AS \(name.sqlName)"
        }
        return try context.saveScratch(
            """
            SELECT \(cells.joined(separator: ", ")) FROM (\(rows)) _hops_new
            LEFT JOIN (\(stored)) _hops_old ON \(StoreContext.sameSQL(identity)) ORDER BY _hops_row
            """
        ).path
    }

    /// A query for the stored rows of the input's keys. Online-only rows take the place of offline ones.
    func storedRows(asOf head: Int64, in context: StoreContext) throws -> String {
        var rows = try context.relation(of: group, asOf: head, withCommit: true)
        if let online = try context.onlineOnlyRows(of: group) {
            rows = """
                FROM (\(rows)) _hops_old ANTI JOIN (\(online)) _hops_new ON \(StoreContext.sameSQL(group.identity))
                UNION ALL SELECT *, \(Int64.max) FROM (\(online))
                """
        }
        return "FROM (\(rows)) SEMI JOIN \(Engine.parquet([input.path])) USING (\(group.primaryKey.sqlNames))"
    }

    /// A row with a new event time or partition succeeds its key's previous row in reads. Only the user knows whether
    /// an unnamed value still holds then, as a credit limit does, or not, as the amount of a payment.
    func requireNoHiddenValues(of stored: String, in context: StoreContext) throws {
        guard group.identity != group.primaryKey else { return }
        let (key, time) = (group.primaryKey, group.eventMicrosecondsSQL() ?? "0")
        let hidden = input.unnamed.sorted { $0.key < $1.key }.map { name, isUnnamed in
            "WHEN \(isUnnamed) AND _hops_old.\(name.sqlName) IS NOT NULL THEN \(name.sqlText)"
        }
        let query = """
            SELECT _hops_row, CASE \(hidden.joined(separator: " ")) END AS _hops_name
            FROM (SELECT *, \(time) AS _hops_time FROM (\(numbered))) _hops_new
            ASOF JOIN (SELECT *, \(time) AS _hops_time FROM (\(stored)) QUALIFY row_number()
                OVER (PARTITION BY \(key.sqlNames), \(time)::BIGINT ORDER BY \(group.newestFirstSQL)) = 1) _hops_old
            ON \(StoreContext.sameSQL(key)) AND _hops_new._hops_time >= _hops_old._hops_time
            WHERE _hops_name IS NOT NULL AND NOT (\(StoreContext.sameSQL(group.identity))) ORDER BY 1 LIMIT 1
            """
        guard let row = try context.engine.run(query).first, let name = row["_hops_name"]?.plainText else { return }
        throw HopsError(
            .invalid,
            "data row \(row["_hops_row"]?.plainText ?? "") lacks `\(name)`, "
                + "so reads would get null instead of the value in its key's previous row",
            hint: "give the value, or add --missing-as-null; `hops fg fill` changes some features of existing rows")
    }
}
