// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// Sets some features of existing rows with one commit. Their other features stay.
func fill(_ request: FillRequest, _ context: StoreContext) throws -> WriteReply {
    let group = try context.store.only(FeatureGroup.self, Reference(request.name, version: request.version))
    guard group.type == .stored else {
        throw HopsError(
            .invalid, "cannot fill the \(group.type.rawValue) group `\(group.name)`",
            hint: "change its source, and run `hops fg materialize \(group.name)`")
    }
    let rows = try request.rows.map { try stage($0, named: "rows.json", in: context) }
    guard let file = request.file ?? rows, request.file == nil || rows == nil else {
        throw HopsError(.invalid, "give exactly one of `file` and `rows`")
    }
    let values = try NewValues(file, for: group, options: request.input, in: context)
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
        try values.requireSameOrder(of: stored, in: current, context)
        let batch = try context.prepare(query: values.applied(to: stored), for: current)
        let unmatched = try values.countUnmatched(in: stored, context)
        let problem = "match no row of `\(group.name)` in \(values.key.joined(separator: ", "))"
        guard batch.rows > 0 else {
            throw HopsError(.invalid, "the given rows \(problem)", hint: "add new rows with `hops fg insert`")
        }
        context.progress(0.6, "writing \(batch.rows) rows")
        guard let commit = try context.commit(batch, to: current, expectedHead: head) else { continue }
        if unmatched > 0 { context.warn("\(unmatched) of the given rows \(problem), and are skipped") }
        return WriteReply(current, rows: batch.rows, commit: commit.id, in: context)
    }
    throw HopsError(.conflict, "other writers keep changing `\(group.name)`", hint: "try again later")
}

/// The checked rows of a fill. No two of them have the same `key`.
private struct NewValues {
    /// The identity of a row. The partition key is optional.
    let key: [String]
    private let features: [String]
    private let table: String

    init(_ file: FileReference, for group: FeatureGroup, options: InputOptions?, in context: StoreContext) throws {
        let required = group.primaryKey + [group.eventTime].compactMap { $0 }
        let input = try readTable(file, fields: group.fields, required: required, options: options, in: context)
        guard input.rows > 0 else { throw HopsError(.invalid, "there are no rows to fill from") }
        let names = input.fields.map(\.name)
        if options?.ignoreUnknownColumns != true {
            for name in names { _ = try group.feature(name) }
        }
        var part = group
        part.features.removeAll { !names.contains($0.name) }
        part.embeddingIndex?.features.removeAll { !names.contains($0.name) }
        let filled = part.features.map(\.name).filter { !group.identity.contains($0) }
        guard !filled.isEmpty else {
            throw HopsError(.invalid, "the rows have no feature to fill", hint: "add a column beside the keys")
        }
        let checks = try group.checks?.filter {
            filled.contains(try CheckRule(parsing: $0.rule, for: group).feature.name)
        }
        try part.setChecks(checks ?? [])
        let batch = try context.prepare(parquet: input.path, for: part)
        try context.check(rows: input.path, for: part)
        if batch.rows < input.rows {
            context.warn("of rows with the same \(part.identity.joined(separator: ", ")), the last one is used")
        }
        (key, features, table) = (part.identity, filled, Engine.parquet([batch.path]))
    }

    private var isMatch: String {
        key.map { "_hops_old.\($0.sqlName) IS NOT DISTINCT FROM _hops_new.\($0.sqlName)" }.joined(separator: " AND ")
    }

    /// A query for the stored rows that match, with their new values.
    func applied(to stored: String) -> String {
        let cells = features.map { "_hops_new.\($0.sqlName) AS \($0.sqlName)" }.joined(separator: ", ")
        return "SELECT _hops_old.* REPLACE (\(cells)) FROM (\(stored)) _hops_old JOIN \(table) _hops_new ON \(isMatch)"
    }

    func countUnmatched(in stored: String, _ context: StoreContext) throws -> Int64 {
        let query = "SELECT count(*) AS n FROM \(table) _hops_new ANTI JOIN (\(stored)) _hops_old ON \(isMatch)"
        return try context.engine.run(query).first?["n"]?.integer ?? 0
    }

    /// Of rows that differ only in their partition, reads take the one written last. A fill must not change which.
    func requireSameOrder(of stored: String, in group: FeatureGroup, _ context: StoreContext) throws {
        let shared = group.identity.filter { group.primaryKey.contains($0) || $0 == group.eventTime }
        guard shared != group.identity else { return }
        let partition = group.partitionKey.map { $0.sqlName + " DESC" }.joined(separator: ", ")
        func rank(by commit: String) -> String {
            "row_number() OVER (PARTITION BY \(shared.sqlNames) ORDER BY \(commit) DESC, \(partition))"
        }
        let query = """
            SELECT [\(shared.map { $0.sqlName + "::VARCHAR" }.joined(separator: ", "))] AS _hops_cells FROM (
                SELECT _hops_old.*, coalesce(_hops_filled, \(commitColumn)) AS _hops_next FROM (\(stored)) _hops_old
                LEFT JOIN (SELECT *, \(Int64.max) AS _hops_filled FROM \(table)) _hops_new ON \(isMatch))
            QUALIFY \(rank(by: commitColumn)) = 1 AND \(rank(by: "_hops_next")) > 1 LIMIT 1
            """
        guard let cells = try context.engine.run(query).first?["_hops_cells"]?.list else { return }
        let row = zip(shared, cells).map { "\($0)=\($1.plainText.prefix(80))" }.joined(separator: ", ")
        throw HopsError(
            .conflict, "the row \(row) is in several partitions, and the fill would make an outdated one the newest",
            hint: "give the partition key of the newest, or delete the others with `hops fg delete-rows`")
    }
}
