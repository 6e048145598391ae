// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsViews

/// Sets some features of existing rows with one commit. Their other features stay.
func fill(_ request: FillRequest, _ context: StoreContext) throws -> WriteReply {
    let group = try context.store.only(FeatureGroup.self, request.reference)
    guard group.type == .stored else {
        throw HopsError(
            .invalid, "cannot fill the \(group.type.rawValue) group `\(group.name)`",
            hint: "change its source, and run `hops fg materialize \(group.name)`")
    }
    let rows = try request.rows.map { try stage($0, named: "rows.json", in: context) }
    guard let file = request.file ?? rows, request.file == nil || rows == nil else {
        throw HopsError(.invalid, "give exactly one of `file` and `rows`")
    }
    let input = try readInput(file, for: group, options: request.input, in: context)
    guard input.rows > 0 else { throw HopsError(.invalid, "there are no rows to fill from") }
    let values = try NewValues(input, for: group)
    // The commit would replace an online-only row with the older values of the offline store.
    let lock = try context.lockOnlineOnlyRows(of: group)
    defer { withExtendedLifetime(lock) {} }
    try context.requireNoOnlineOnlyRows(in: group, before: "fill a feature")
    for _ in 0..<100 {
        context.progress(0.4, "finding the rows")
        let head = try context.store.head(of: group)
        // The newest commits can have features that were added meanwhile.
        let current = try context.store.current(group)
        let stored = try context.relation(of: current, asOf: head, withCommit: true)
        let batch = try values.applied(
            to: stored, of: current, skipsUnknown: request.input?.ignoreUnknownRows == true, context)
        try requireSameOrder(of: stored, after: batch, in: current, context)
        context.progress(0.6, "writing \(batch.rows) rows")
        guard let commit = try context.commit(batch, to: current, expectedHead: head) else { continue }
        return WriteReply(current, rows: batch.rows, commit: commit.id, in: context)
    }
    throw HopsError(.conflict, "other writers keep changing `\(group.name)`", hint: "try again later")
}

/// The rows of a fill.
private struct NewValues {
    private let rows: PartialRows
    /// The checks of the filled features.
    private let checks: [Check]

    init(_ input: InputTable, for group: FeatureGroup) throws {
        let filled = group.fields.map(\.name).filter {
            !group.identity.contains($0) && input.unnamed[$0] != InputTable.always
        }
        guard !filled.isEmpty else {
            throw HopsError(.invalid, "the rows have no feature to fill", hint: "add a column beside the keys")
        }
        checks = try (group.checks ?? []).filter {
            filled.contains(try CheckRule(parsing: $0.rule, for: group).feature.name)
        }
        rows = PartialRows(input: input, group: group)
    }

    /// The stored rows that match, with their new values. A row without a partition key matches all partitions.
    func applied(to stored: String, of current: FeatureGroup, skipsUnknown: Bool, _ context: StoreContext) throws
        -> Batch
    {
        let group = rows.group
        let isMatch = group.identity.map { name in
            "(\(rows.input.unnamed[name].map { $0 + " OR " } ?? "")\(StoreContext.sameSQL([name])))"
        }
        let join = "JOIN (\(stored)) _hops_old ON \(isMatch.joined(separator: " AND "))"
        let unknown = try context.engine.run(
            "SELECT count(*) AS n, min(_hops_row) AS first FROM (\(rows.numbered)) _hops_new ANTI \(join)"
        ).first
        if let count = unknown?["n"]?.integer, count > 0, !skipsUnknown || count == rows.input.rows {
            throw HopsError(
                .invalid,
                "\(count) of the given rows match no row of `\(group.name)` in \(group.identity.joined(separator: ", ")), "
                    + "first data row \(unknown?["first"]?.plainText ?? "")",
                hint: "add new rows with `hops fg insert`, or skip them with --ignore-unknown-rows")
        }
        let identity = group.identity.map { "_hops_old.\($0.sqlName) AS \($0.sqlName)" }.joined(separator: ", ")
        let matched = "SELECT _hops_new.* REPLACE (\(identity)) FROM (\(rows.numbered)) _hops_new \(join)"
        var checked = current
        try checked.setChecks(checks)
        let path = try PartialRows(input: rows.input, group: current).completed(matched, from: stored, in: context)
        return try checkedBatch(path, for: checked, in: context)
    }
}

/// Of rows that differ only in their partition, reads take the one written last. A fill must not change which.
private func requireSameOrder(of stored: String, after batch: Batch, in group: FeatureGroup, _ context: StoreContext)
    throws
{
    let shared = group.identity.filter { group.primaryKey.contains($0) || $0 == group.eventTime }
    guard shared != group.identity else { return }
    let partition = group.partitionKey.map { $0.sqlName + " DESC" }.joined(separator: ", ")
    func rank(by commit: String) -> String {
        "row_number() OVER (PARTITION BY \(shared.sqlNames) ORDER BY \(commit) DESC, \(partition))"
    }
    let query = """
        SELECT [\(shared.map { $0.sqlName + "::VARCHAR" }.joined(separator: ", "))] AS _hops_cells FROM (
            SELECT _hops_old.*, coalesce(_hops_filled, \(commitColumn)) AS _hops_next FROM (\(stored)) _hops_old
            LEFT JOIN (SELECT *, \(Int64.max) AS _hops_filled FROM \(Engine.parquet([batch.path]))) _hops_new
            ON \(StoreContext.sameSQL(group.identity)))
        QUALIFY \(rank(by: commitColumn)) = 1 AND \(rank(by: "_hops_next")) > 1 LIMIT 1
        """
    guard let cells = try context.engine.run(query).first?["_hops_cells"]?.list else { return }
    let row = zip(shared, cells).map { "\($0)=\($1.plainText.prefix(80))" }.joined(separator: ", ")
    throw HopsError(
        .conflict, "the row \(row) is in several partitions, and the fill would make an outdated one the newest",
        hint: "give the partition key of the newest, or delete the others with `hops fg delete-rows`")
}
