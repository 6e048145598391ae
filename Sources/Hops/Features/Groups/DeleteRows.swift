// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsViews

func deleteRows(_ request: DeleteRowsRequest, _ context: StoreContext) throws -> DeleteRowsReply {
    let store = context.store
    let group = try store.only(FeatureGroup.self, request.reference)
    let erases = request.erase ?? false
    guard try group.type != .external || (erases && store.head(of: group) > 0) else {
        throw HopsError(
            .invalid, "cannot delete from `\(group.name)`: an external group reads its rows from a connector",
            hint: "delete the rows in the source; `--erase` then removes them from the copies of `fg materialize`")
    }
    let selection = try readSelection(request, for: group, in: context)
    let derived = try descendants(of: group, in: store)
    var reply = DeleteRowsReply(featureGroup: group.reference, rows: 0, warnings: [])
    if erases {
        let erasure = try context.erase(selection, from: group)
        (reply.rows, reply.commit) = (erasure.rows, erasure.commit)
        reply.datasets = try datasets(holding: selection, of: group, derived: derived, after: erasure, in: context)
    } else if let commit = try context.deleteRows(selection, from: group) {
        (reply.rows, reply.commit) = (commit.rows, commit.id)
    }
    if reply.rows == 0 {
        context.warn("no row of \(group.reference) has these \(request.where == nil ? "keys" : "values")")
    }
    let others = try store.list(FeatureGroup.self, name: group.name).filter { $0.id != group.id } + derived
    if !others.isEmpty {
        context.warn(
            "other versions and derived groups keep their own rows; repeat the command for "
                + others.map(\.reference.description).joined(separator: ", "))
    }
    if group.type != .stored {
        context.warn("the rows return with the next `fg materialize` unless they are deleted in its sources too")
    }
    reply.warnings = context.warnings
    return reply
}

private func readSelection(_ request: DeleteRowsRequest, for group: FeatureGroup, in context: StoreContext) throws
    -> RowSelection
{
    let entries = try request.entries.map { try stage($0, named: "--entry", in: context) }
    let values = try request.where.map { try stage($0, named: "--where", in: context) }
    let sources = [request.file, entries, values].compactMap { $0 }
    guard let file = sources.first, sources.count == 1 else {
        throw HopsError(.invalid, "give exactly one of `entries`, `file` and `where`")
    }
    let table = try readTable(file, fields: group.fields, options: request.input, in: context)
    // An empty JSON list has no columns of its own.
    let given = table.rows == 0 && table.fields == group.fields ? group.identity : table.fields.map(\.name)
    func selection(_ columns: [String], required: [String], hint: String) throws -> RowSelection {
        let nulls = required.map { "CASE WHEN \($0.sqlName) IS NULL THEN \($0.sqlText) END" }
        let query =
            "SELECT max(coalesce(\(nulls.joined(separator: ", ")))) AS name FROM \(Engine.parquet([table.path]))"
        if let name = try context.engine.run(query).first?["name"], !name.isNull {
            throw HopsError(.invalid, "`\(file.name)` has a row without a value for `\(name.plainText)`", hint: hint)
        }
        return RowSelection(path: table.path, columns: columns)
    }
    if values != nil {
        // A null would also select the rows from before the feature was added.
        let columns = try given.map { try group.feature($0).name }
        return try selection(columns, required: columns, hint: "give the same columns in every row, and no null")
    }
    let columns = group.identity.filter(given.contains)
    let keys = "the keys are: " + group.identity.joined(separator: ", ")
    // A condition that is ignored would delete more rows than the user expects.
    if let other = given.first(where: { !columns.contains($0) }),
        entries != nil || request.input?.ignoreUnknownColumns != true
    {
        throw HopsError(
            .invalid, "`\(other)` is not a key of `\(group.name)`",
            hint: keys + "; to select rows by another column, use --where"
                + (entries == nil ? "; to skip other columns, add --ignore-unknown-columns" : ""))
    }
    let missing = group.entityKey.filter { !columns.contains($0) }
    guard columns.contains(where: group.primaryKey.contains) else {
        throw HopsError(.invalid, "`\(file.name)` has no column of the primary key", hint: keys)
    }
    guard missing.isEmpty || request.partialKey == true else {
        throw HopsError(
            .invalid, "the key `\(missing[0])` is missing",
            hint: "write --entry a=1,b=2 for several keys; to match every `\(missing[0])`, add --partial-key")
    }
    // Only a partition key can be null in a stored row.
    let required = columns.filter { group.primaryKey.contains($0) || $0 == group.eventTime }
    return try selection(columns, required: required, hint: "give the same keys in every row")
}

/// The groups that are derived from a group, directly or not.
private func descendants(of group: FeatureGroup, in store: FeatureStore) throws -> [FeatureGroup] {
    var found = [group]
    // A group is younger than its parents.
    for other in try store.list(FeatureGroup.self).sorted(by: { $0.id < $1.id })
    where found.contains(where: { other.parents.contains($0.reference) }) {
        found.append(other)
    }
    return Array(found.dropFirst())
}

/// Searches the files of the datasets that were made from the group or from a derived one.
private func datasets(
    holding selection: RowSelection, of group: FeatureGroup, derived: [FeatureGroup], after erasure: Erasure,
    in context: StoreContext
) throws -> [DeleteRowsReply.Dataset] {
    let store = context.store
    let sources = ([group] + derived).map(\.reference)
    // Nothing records which keys an earlier erasure had.
    let earlier = try store.commits(of: group).last { $0.kind == .erase && $0.id != erasure.commit }?.id ?? 0
    var found: [DeleteRowsReply.Dataset] = []
    for view in try store.list(FeatureView.self) {
        let tables = view.featureGroups.indices.filter { sources.contains(view.featureGroups[$0]) }
        guard !tables.isEmpty else { continue }
        let keyNames = tables.map { table in selection.columns.compactMap { view.column(of: $0, in: table) } }
        for dataset in try store.datasets(of: view) {
            var (isHeld, isUnknown) = (false, false)
            let directory = store.directory(of: dataset)
            for name in Files.list(directory) where name.hasByteSuffix(".parquet") && !isHeld {
                let file = Engine.parquet(["\(directory)/\(name)"])
                let present = try context.engine.columns(of: "FROM \(file)").map(\.name)
                // Files with an underscore are copies of inputs, and have the inputs' own names for columns.
                let isInput = name.hasBytePrefix("_")
                for names in keyNames + (isInput ? [selection.columns] : []) {
                    guard names.count == selection.columns.count, names.allSatisfy(present.contains) else {
                        isUnknown = isUnknown || !isInput
                        continue
                    }
                    let cells = try zip(names, selection.columns).map {
                        "TRY_CAST(\($0.sqlName) AS \(try group.feature($1).type.sql)) AS \($1.sqlName)"
                    }
                    let rows = selection.rows(in: "(SELECT \(cells.joined(separator: ", ")) FROM \(file))")
                    isHeld = try isHeld || !context.engine.run("SELECT 1 AS one FROM (\(rows)) LIMIT 1").isEmpty
                }
            }
            let hadRows = dataset.commits.contains { source in
                guard sources.contains(source.featureGroup) else { return false }
                guard let commit = source.commit else { return true }
                return commit >= erasure.firstCommit ?? .max || (earlier > 0 && source.featureGroup != group.reference)
                    || commit < earlier
            }
            guard isHeld || (isUnknown && hadRows) else { continue }
            found.append(.init(featureView: view.reference, version: dataset.version, confirmed: isHeld))
        }
    }
    return found
}

extension FeatureView {
    /// The column with the values of a feature. A join key can appear under the name of its left side.
    fileprivate func column(of feature: String, in table: Int) -> String? {
        if let column = features.first(where: { $0.source == ColumnSource(table, feature) }) { return column.name }
        guard table > 0, let left = joins[table - 1].keys.first(where: { $0.right == feature })?.left else {
            return nil
        }
        return column(of: left.feature, in: left.table)
    }
}
