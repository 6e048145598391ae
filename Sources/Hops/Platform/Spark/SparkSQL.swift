// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel
internal import HopsViews

/// A join as one Spark SQL query. It gives the same rows as `JoinPlan.sql` does in DuckDB.
struct SparkQuery {
    /// The query reads file `i` as the view `file_i`.
    private(set) var files: [String] = []
    private(set) var sql = ""
    private let task: JoinTask
    private var plan: JoinPlan { task.plan }

    init(_ task: JoinTask) {
        self.task = task
        var parts = plan.tables.indices.map { "table_\($0) AS (\(table($0)))" }
        let first = plan.carried(afterSteps: 0).map { "\(quoted($0.feature)) AS \(name($0)), " }
        parts.append("step_0 AS (SELECT \(first.joined())_hops_time FROM table_0)")
        for (index, step) in plan.steps.enumerated() {
            let rows =
                switch step.match {
                case .all, .newest: plainJoin(index)
                case .asOf: asOfJoin(index)
                case .window:
                    WindowQuery(
                        plan, step: index, left: "step_\(index)", right: "table_\(index + 1)", time: task.time,
                        engine: .spark, quoted: quoted
                    ).framedSQL
                }
            parts.append("step_\(index + 1) AS (\(rows))")
        }
        let columns = plan.columns.map { "CAST(\(name($0.source)) AS \($0.type.sparkSQL)) AS \(quoted($0.name))" }
        sql = "WITH \(parts.joined(separator: ",\n"))\nSELECT \(list(columns)) FROM step_\(plan.steps.count)"
    }

    /// The features of a table, its commit and its event time, with upserts resolved.
    private mutating func table(_ index: Int) -> String {
        let (group, input) = (plan.tables[index], task.inputs[index])
        let features = list(group.features.map { quoted($0.name) })
        var selects: [String] = []
        for (commit, path) in (input.snapshot.map { [("_hops_commit", $0)] } ?? [])
            + input.commits.map({ ("\($0)L", $1) })
        {
            if !files.contains(path) { files.append(path) }
            selects.append("SELECT \(features), \(commit) AS _hops_commit FROM file_\(files.firstIndex(of: path) ?? 0)")
        }
        var rows = selects.joined(separator: " UNION ALL ")
        if selects.isEmpty {
            let nulls = group.features.map { "CAST(NULL AS \($0.type.sparkSQL)) AS \(quoted($0.name))" }
            rows = "SELECT \(list(nulls)), 0L AS _hops_commit WHERE false"
        } else if selects.count > 1 {
            rows = firstOfEach(group.identity, greatest: ["_hops_commit"], in: rows)
        }
        return "SELECT \(features), _hops_commit, \(eventMicroseconds(of: group)) AS _hops_time FROM (\(rows))"
    }

    private func plainJoin(_ index: Int) -> String {
        let step = plan.steps[index]
        var right = "SELECT * FROM table_\(index + 1)"
        if let times = plan.validTimes(step: index, at: task.time) {
            right += " WHERE _hops_time BETWEEN \(times.lowerBound)L AND \(times.upperBound)L"
        }
        if plan.hasTies(step: index) {
            right = firstOfEach(
                plan.uniqueKey(step: index), greatest: ["_hops_time"] + plan.tieBreakers(step: index), in: right)
        }
        let cells = plan.carried(afterSteps: index + 1).map { source in
            var value = source.table > index ? "_hops_right.\(quoted(source.feature))" : "_hops_left.\(name(source))"
            if let key = step.keys.first(where: { $0.isMerged && $0.left == source }) {
                value = "coalesce(\(value), _hops_right.\(quoted(key.right)))"
            }
            return "\(value) AS \(name(source)), "
        }
        let equal = step.keys.map { "_hops_left.\(name($0.left)) = _hops_right.\(quoted($0.right))" }
        return """
            SELECT \(cells.joined())_hops_left._hops_time FROM step_\(index) _hops_left
            \(step.kind.rawValue) JOIN (\(right)) _hops_right ON \((["true"] + equal).joined(separator: " AND "))
            """
    }

    /// Spark has no ASOF join. Both sides are sorted together by key and time, and each left row takes the last right
    /// row before it. That needs one sort, while a join on `>=` would compare all pairs of rows of a key.
    private func asOfJoin(_ index: Int) -> String {
        let (step, group) = (plan.steps[index], plan.tables[index + 1])
        let outputs = plan.carried(afterSteps: index + 1)
        let left = outputs.filter { $0.table <= index }.map(name)
        let right = outputs.filter { $0.table > index }.map { "\(quoted($0.feature)) AS \(name($0))" }
        let ties = plan.hasTies(step: index) ? plan.tieBreakers(step: index) : []
        let keyNames = step.keys.indices.map { "_hops_key_\($0)" }
        let tieNames = ties.indices.map { "_hops_tie_\($0)" }
        let leftCells =
            zip(step.keys, keyNames).map { "\(name($0.left)) AS \($1)" } + tieNames.map { "NULL AS \($0)" }
            + ["_hops_time", "true AS _hops_is_left", "NULL AS _hops_row"] + left
        let rightCells =
            (step.keys.map(\.right) + ties).map(quoted)
            + ["_hops_time", "false", "struct(\(list(["_hops_time"] + right)))"] + left.map { _ in "NULL" }
        let canMatch = (step.keys.map(\.right) + ["_hops_time"]).map { quoted($0) + " IS NOT NULL" }
        let isMatch =
            group.ttlSeconds.map { "_hops_match._hops_time >= _hops_time - \($0 * 1_000_000)L" }
            ?? "_hops_match IS NOT NULL"
        let cells = outputs.map {
            $0.table > index ? "CASE WHEN \(isMatch) THEN _hops_match.\(name($0)) END AS \(name($0))" : name($0)
        }
        return """
            SELECT \(list(cells + ["_hops_time"])) FROM (
                SELECT *, last(_hops_row, true) OVER (
                    \(partition(keyNames)) ORDER BY \(list(["_hops_time", "_hops_is_left"] + tieNames))
                    ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS _hops_match
                FROM (
                    SELECT \(list(leftCells)) FROM step_\(index) UNION ALL
                    SELECT \(list(rightCells)) FROM table_\(index + 1) WHERE \(canMatch.joined(separator: " AND "))))
            WHERE _hops_is_left\(step.kind == .inner ? " AND " + isMatch : "")
            """
    }
}

private func firstOfEach(_ key: [String], greatest order: [String], in rows: String) -> String {
    let window = "\(partition(key.map(quoted))) ORDER BY \(list(order.map { quoted($0) + " DESC NULLS LAST" }))"
    return "SELECT * FROM (SELECT *, row_number() OVER (\(window)) AS _hops_rank FROM (\(rows))) WHERE _hops_rank = 1"
}

/// The counterpart of `FeatureGroup.eventMicrosecondsSQL`. The session's time zone is UTC.
private func eventMicroseconds(of group: FeatureGroup) -> String {
    guard let feature = group.features.first(where: { $0.name == group.eventTime }) else { return "0L" }
    guard feature.type.isInteger else { return "unix_micros(CAST(\(quoted(feature.name)) AS TIMESTAMP))" }
    let (count, size) = ("CAST(\(quoted(feature.name)) AS BIGINT)", "abs(CAST(\(quoted(feature.name)) AS DOUBLE))")
    if let unit = group.timeUnit {
        guard let padding = unit.padding else {
            return unit == .nanoseconds ? "(\(count) DIV 1000)" : "(\(count) * \(unit.factor)L)"
        }
        return "unix_micros(to_timestamp(concat(CAST(\(count) AS STRING), '\(padding)'), 'yyyyMMddHHmmss'))"
    }
    return "CASE WHEN \(size) < 1e11 THEN \(count) * 1000000 WHEN \(size) < 1e14 THEN \(count) * 1000 "
        + "WHEN \(size) < 1e17 THEN \(count) ELSE \(count) DIV 1000 END"
}

private func partition(_ columns: [String]) -> String { columns.isEmpty ? "" : "PARTITION BY " + list(columns) }
private func list(_ items: [String]) -> String { items.joined(separator: ", ") }
private func quoted(_ name: String) -> String { "`" + name.replacingBytes("`", with: "``") + "`" }
private func name(_ source: ColumnSource) -> String { quoted(source.carriedName) }

extension FeatureType {
    fileprivate var sparkSQL: String {
        switch self {
        case .timestamp: "timestamp_ntz"
        case .array(let element): "array<\(element.sparkSQL)>"
        case .structure(let fields): "struct<" + list(fields.map { "\(quoted($0.name)): \($0.type.sparkSQL)" }) + ">"
        default: description
        }
    }
}
