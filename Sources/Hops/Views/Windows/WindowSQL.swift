// SPDX-License-Identifier: Apache-2.0
public import HopsModel

extension JoinPlan {
    /// The query for a window step, in the SQL that DuckDB and Spark share. Both sides are sorted together by key and
    /// time, so the cost does not grow with the number of pairs of a left row and an event.
    /// - Parameters:
    ///   - left: a table with the result of the earlier steps.
    ///   - right: a table with the features of the step's group and `_hops_time`.
    ///   - time: the time of the run. It applies if the first table has no event time.
    ///   - quoted: quotes an identifier for the engine.
    public func windowSQL(step index: Int, left: String, right: String, time: Timestamp, quoted: (String) -> String)
        -> String
    {
        let step = steps[index]
        let outputs = carried(afterSteps: index + 1)
        let kept = outputs.filter { $0.table <= index }.map { quoted($0.carriedName) } + ["_hops_time"]
        let keys = step.keys.indices.map { "_hops_key_\($0)" }
        var (operands, results) = ([String](), [String]())
        for aggregate in step.aggregates ?? [] where outputs.contains(ColumnSource(index + 1, aggregate.name)) {
            let frame =
                "PARTITION BY \(keys.joined(separator: ", ")) ORDER BY _hops_at "
                + "RANGE BETWEEN \(aggregate.seconds * 1_000_000) PRECEDING AND 1 PRECEDING"
            let result = aggregate.sql(of: aggregate.feature.map { quoted($0.name) } ?? "1") { function, operand in
                if !operands.contains(operand) { operands.append(operand) }
                return "\(function)(_hops_operand_\(operands.firstIndex(of: operand) ?? 0)) OVER (\(frame))"
            }
            results.append("\(result) AS \(quoted(ColumnSource(index + 1, aggregate.name).carriedName))")
        }
        let clock = tables[0].eventTime == nil ? "CAST(\(time.microseconds) AS BIGINT)" : "_hops_time"
        var leftCells: [String] = kept + ["\(clock) AS _hops_at", "true AS _hops_is_left"]
        leftCells += zip(step.keys, keys).map { "\(quoted($0.left.carriedName)) AS \($1)" }
        leftCells += operands.indices.map { "NULL AS _hops_operand_\($0)" }
        let rightKeys = step.keys.map { quoted($0.right) }
        let rightCells: [String] = kept.map { _ in "NULL" } + ["_hops_time", "false"] + rightKeys + operands
        let canMatch = (rightKeys + ["_hops_time"]).map { $0 + " IS NOT NULL" }
        return """
            SELECT \((outputs.map { quoted($0.carriedName) } + ["_hops_time"]).joined(separator: ", ")) FROM (
                SELECT \((kept + results).joined(separator: ", ")), _hops_is_left FROM (
                    SELECT \(leftCells.joined(separator: ", ")) FROM \(left) UNION ALL
                    SELECT \(rightCells.joined(separator: ", ")) FROM \(right)
                    WHERE \(canMatch.joined(separator: " AND "))))
            WHERE _hops_is_left
            """
    }
}
