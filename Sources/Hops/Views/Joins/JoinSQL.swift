// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// A table of a plan, for DuckDB.
public struct JoinRelation: Sendable {
    /// A query for the features and `_hops_commit`, with upserts resolved.
    public var sql: String
    /// An estimate. It affects only the speed of a join.
    public var rows: Int64?

    public init(_ sql: String, rows: Int64?) { (self.sql, self.rows) = (sql, rows) }
}

extension JoinPlan {
    /// A join for more left rows than this runs in stages and parts.
    private static let partRows: Int64 = 500_000

    /// A DuckDB query for the columns of the plan, in no particular row order.
    /// - Parameters:
    ///   - relations: one for each table.
    ///   - time: the time of the run.
    ///   - materialize: runs a query and returns a query for its result. Several ASOF joins in one query would hold
    ///     their sorted inputs in memory together, so each one runs on its own.
    ///   - firstRow: runs a query.
    public func sql(
        relations: [JoinRelation], time: Timestamp, firstRow: (String) throws -> Value?,
        materialize: (String) throws -> String
    ) rethrows -> String {
        var cells = carried(afterSteps: 0).map { "\($0.feature.sqlName) AS \($0.sqlName)" }
        cells.append("\(tables[0].eventMicrosecondsSQL() ?? "0") AS _hops_time")
        var rows = "SELECT \(cells.joined(separator: ", ")) FROM (\(relations[0].sql))"
        var hasSort = false
        for index in steps.indices {
            let sorts = steps[index].match == .asOf || steps[index].match == .window
            if sorts, hasSort { rows = try materialize(rows) }
            hasSort = hasSort || sorts
            var right = timedRows(index, in: relations[index + 1].sql, time: time)
            if sorts, tables[0].eventTime != nil, let few = relations[0].rows, let many = relations[index + 1].rows,
                let fewer = reachable(index, in: right, from: rows, sizeRatio: many / max(few, 1))
            {
                right = fewer
                if steps[index].match == .asOf, few > Self.partRows {
                    let count = min((few - 1) / Self.partRows + 1, 4)
                    rows = try join(index, left: rows, right: withoutTies(index, in: right), parts: count, materialize)
                    hasSort = false
                    continue
                }
            }
            guard steps[index].match == .window else {
                rows = join(index, left: rows, right: withoutTies(index, in: right))
                continue
            }
            let window = WindowQuery(
                self, step: index, left: "(\(rows))", right: "(\(right))", time: time, engine: .duckdb
            ) { $0.sqlName }
            rows = try window.sql(firstRow: firstRow, materialize: materialize)
        }
        let result = columns.map { "\($0.source.sqlName)::\($0.type.sql) AS \($0.name.sqlName)" }
        return "SELECT \(result.joined(separator: ", ")) FROM (\(rows))"
    }

    /// The right rows of a step, with their event time as `_hops_time`.
    private func timedRows(_ index: Int, in relation: String, time: Timestamp) -> String {
        let group = tables[index + 1]
        let rows = "SELECT *, \(group.eventMicrosecondsSQL() ?? "0") AS _hops_time FROM (\(relation))"
        guard let times = validTimes(step: index, at: time) else { return rows }
        return "SELECT * FROM (\(rows)) WHERE _hops_time BETWEEN \(times.lowerBound) AND \(times.upperBound)"
    }

    /// Drops right rows that no left row can match, because a hash lookup costs much less than the sort of an ASOF
    /// join. With time cut into periods of one TTL, a left row can match only in its own period and the one before.
    /// For a window, its longest period takes the place of the TTL.
    /// - Parameter sizeRatio: right rows for each left row. If it is small, too few rows are dropped to gain time.
    private func reachable(_ index: Int, in right: String, from left: String, sizeRatio: Int64) -> String? {
        var pairs = steps[index].keys.map { (left: $0.left.sqlName, right: $0.right.sqlName) }
        let ttl = (steps[index].aggregates?.map(\.seconds).max() ?? tables[index + 1].ttlSeconds).map { $0 * 1_000_000 }
        if let ttl {
            pairs.append(("unnest([_hops_time // \(ttl), (_hops_time - \(ttl)) // \(ttl)])", "_hops_time // \(ttl)"))
        }
        guard !pairs.isEmpty, sizeRatio >= (ttl == nil ? 50 : 4) else { return nil }
        let wanted = pairs.enumerated().map { "\($1.left) AS _hops_wanted_\($0)" }.joined(separator: ", ")
        let conditions = pairs.enumerated().map { "\($1.right) = _hops_wanted_\($0)" }.joined(separator: " AND ")
        return "SELECT * FROM (\(right)) SEMI JOIN (SELECT \(wanted) FROM (\(left))) ON \(conditions)"
    }

    /// DuckDB's ASOF join picks any of tied rows, so only the winner may reach it.
    private func withoutTies(_ index: Int, in rows: String) -> String {
        guard hasTies(step: index) else { return rows }
        let step = steps[index]
        let partition = step.match == .asOf ? step.keys.map(\.right) + ["_hops_time"] : uniqueKey(step: index)
        let order = (["_hops_time"] + tieBreakers(step: index)).map { $0.sqlName + " DESC NULLS LAST" }
        let window = (partition.isEmpty ? "" : "PARTITION BY \(partition.sqlNames) ") + "ORDER BY "
        return "SELECT * FROM (\(rows)) QUALIFY row_number() OVER (\(window)\(order.joined(separator: ", "))) = 1"
    }

    /// Selects the right rows, and then joins some of the keys at a time. One query would hold the hash table of the
    /// selection, both sorted inputs and the sorted result in memory together.
    private func join(_ index: Int, left: String, right: String, parts: Int64, _ materialize: (String) throws -> String)
        rethrows -> String
    {
        let keys = steps[index].keys
        let used = carried(afterSteps: index + 1).filter { $0.table > index }.map(\.feature) + keys.map(\.right)
        let saved = try materialize("SELECT \((used + ["_hops_time"]).withoutDuplicates.sqlNames) FROM (\(right))")
        // Equal values of different types can have different hashes.
        guard let key = keys.first(where: { column($0.left).type == column(ColumnSource(index + 1, $0.right)).type })
        else { return try materialize(join(index, left: left, right: saved)) }
        let type = column(key.left).type.sql
        return try (0..<parts).map { part in
            func some(_ rows: String, _ name: String) -> String {
                "SELECT * FROM (\(rows)) WHERE hash(\(name)::\(type)) % \(parts) = \(part)"
            }
            return try materialize(
                join(index, left: some(left, key.left.sqlName), right: some(saved, key.right.sqlName)))
        }.joined(separator: " UNION ALL ")
    }

    private func join(_ index: Int, left: String, right: String) -> String {
        let step = steps[index]
        var conditions = step.keys.map { "_hops_left.\($0.left.sqlName) = _hops_right.\($0.right.sqlName)" }
        var isFresh: String?
        if step.match == .asOf {
            conditions.append("_hops_left._hops_time >= _hops_right._hops_time")
            isFresh = tables[index + 1].ttlSeconds.map {
                "_hops_right._hops_time >= _hops_left._hops_time - \($0 * 1_000_000)"
            }
        }
        let cells = carried(afterSteps: index + 1).map { source in
            var value = "_hops_left.\(source.sqlName)"
            if source.table > index {
                value = "_hops_right.\(source.feature.sqlName)"
                if let isFresh, step.kind == .left { value = "CASE WHEN \(isFresh) THEN \(value) END" }
            } else if let key = step.keys.first(where: { $0.isMerged && $0.left == source }) {
                value = "coalesce(\(value), _hops_right.\(key.right.sqlName))"
            }
            return "\(value) AS \(source.sqlName), "
        }
        return """
            SELECT \(cells.joined())_hops_left._hops_time FROM (\(left)) _hops_left
            \(step.match == .asOf ? "ASOF " : "")\(step.kind.rawValue) JOIN (\(right)) _hops_right
            ON \(conditions.isEmpty ? "true" : conditions.joined(separator: " AND "))
            WHERE \((step.kind == .inner ? isFresh : nil) ?? "true")
            """
    }
}

extension ColumnSource {
    fileprivate var sqlName: String { carriedName.sqlName }
}
