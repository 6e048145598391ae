// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// The query for a window step. Both sides are sorted together by key and time, so the cost does not grow with the
/// number of pairs of a left row and an event.
public struct WindowQuery {
    /// DuckDB keeps this many rows at hand. Its search for the start of a longer frame is ten times slower.
    private static let shortFrameRows: Int64 = 2048

    private let terms: WindowTerms
    /// A table of the left rows, with `keys` and the end of their periods as `_hops_at`.
    private let left: String
    /// A table of the events, with `keys`, `_hops_at` and the operands.
    private let events: String
    private let keys: [String]
    /// The columns of `left`.
    private let leftNames: [String]
    private let outputs: [String]

    /// - Parameters:
    ///   - left: a table with the result of the earlier steps.
    ///   - right: a table with the features of the step's group and `_hops_time`.
    ///   - time: the time of the run. It applies if the first table has no event time.
    ///   - quoted: quotes an identifier for the engine.
    public init(
        _ plan: JoinPlan, step index: Int, left: String, right: String, time: Timestamp, engine: EngineName,
        quoted: (String) -> String
    ) {
        let step = plan.steps[index]
        let carried = plan.carried(afterSteps: index + 1)
        let kept = carried.filter { $0.table <= index }.map { quoted($0.carriedName) } + ["_hops_time"]
        var terms = WindowTerms(for: engine)
        var outputs = kept
        for aggregate in step.aggregates ?? [] where carried.contains(ColumnSource(index + 1, aggregate.name)) {
            let result = aggregate.sql(of: aggregate.feature.map { quoted($0.name) } ?? "1", terms: &terms)
            outputs.append("\(result) AS \(quoted(ColumnSource(index + 1, aggregate.name).carriedName))")
        }
        let keys = step.keys.indices.map { "_hops_key_\($0)" }
        let clock = plan.tables[0].eventTime == nil ? "CAST(\(time.microseconds) AS BIGINT)" : "_hops_time"
        let leftKeys = zip(step.keys, keys).map { "\(quoted($0.left.carriedName)) AS \($1)" }
        self.left = "(SELECT \(list(kept + leftKeys)), \(clock) AS _hops_at FROM \(left))"

        let rightKeys = step.keys.map { quoted($0.right) }
        var cells = zip(rightKeys, keys).map { "\($0) AS \($1)" } + ["_hops_time AS _hops_at"]
        cells += terms.operands.map(\.column).withoutDuplicates
        if terms.operands.contains(where: { $0.function == .last }) {
            let order = plan.tables[index + 1].windowOrder.map { quoted($0) + " NULLS FIRST" }
            cells.append("row_number() OVER (PARTITION BY \(list(rightKeys)) ORDER BY \(list(order))) AS _hops_rank")
        }
        let canMatch = (rightKeys + ["_hops_time"]).map { $0 + " IS NOT NULL" }.joined(separator: " AND ")
        events = "(SELECT \(list(cells)) FROM \(terms.events(from: right)) WHERE \(canMatch))"
        (self.terms, self.keys, self.outputs) = (terms, keys, outputs)
        leftNames = kept + keys + ["_hops_at"]
    }

    /// Computes every term with a window frame.
    public var framedSQL: String { result(from: addingFrames(terms.terms, to: left, names: leftNames)) }

    /// For DuckDB. A frame costs more the more events it has, so counts and sums come from running totals instead.
    /// - Parameters:
    ///   - firstRow: runs a query.
    ///   - materialize: runs a query and returns a query for its result.
    func sql(firstRow: (String) throws -> Value?, materialize: (String) throws -> String) rethrows -> String {
        let (zero, inexact) = try surveyParts(firstRow)
        var framed: [WindowTerms.Term] = []
        var running: [WindowTerms.Term] = []
        var zeros: [String] = []
        for term in terms.terms {
            if zero.contains(term.operand) {
                zeros.append("0::DOUBLE AS \(term.name)")
            } else if term.operand.unit != nil ? !inexact.contains(term.operand) : term.operand.function == .count {
                running.append(term)
            } else {
                framed.append(term)
            }
        }
        var rows: String
        if try hasLongFrames(framed, firstRow) {
            let spans = framed.map(\.seconds).withoutDuplicates.map {
                WindowTerms.Term(operand: .init(function: .span, column: "1"), seconds: $0, name: Self.spanName($0))
            }
            rows = try addingTotals(running + spans, to: left, materialize)
            let names = leftNames + ["_hops_id"] + (running + spans).map(\.name)
            rows = addingFrames(framed, to: rows, names: names, hasSpans: true)
        } else {
            rows = try addingTotals(running, to: addingFrames(framed, to: left, names: leftNames), materialize)
        }
        return result(from: "(SELECT \(list(["*"] + zeros)) FROM \(rows))")
    }

    private func result(from rows: String) -> String {
        "SELECT \(list(outputs)) FROM \(terms.results(from: rows))"
    }

    /// Finds the parts of sums that are always zero, and those that are not always a small whole number of units.
    /// In a running total, one huge or tiny number would spoil all later periods.
    private func surveyParts(_ firstRow: (String) throws -> Value?) rethrows
        -> (zero: Set<WindowTerms.Operand>, inexact: Set<WindowTerms.Operand>)
    {
        let parts = terms.operands.filter { $0.unit != nil }
        guard !parts.isEmpty else { return ([], []) }
        let grades = parts.map { part in
            let units = part.unitsSQL
            return "max(CASE WHEN coalesce(\(part.column), 0) = 0 THEN 0 "
                + "WHEN abs(\(units)) BETWEEN 1 AND \(1 << 53) AND \(units) = trunc(\(units)) THEN 1 ELSE 2 END)"
        }
        let found = try firstRow("SELECT [\(list(grades))] AS grades FROM \(events)")?["grades"]?.list ?? []
        let graded = zip(parts, found.map { $0.integer ?? 0 })
        return (Set(graded.filter { $1 == 0 }.map(\.0)), Set(graded.filter { $1 == 2 }.map(\.0)))
    }

    private func hasLongFrames(_ framed: [WindowTerms.Term], _ firstRow: (String) throws -> Value?) rethrows -> Bool {
        guard let seconds = framed.map(\.seconds).max() else { return false }
        let counts = "SELECT count(*) AS n FROM \(events) GROUP BY \(list(keys)), _hops_at // \(seconds * 1_000_000)"
        return try firstRow("SELECT max(n) AS n FROM (\(counts))")?["n"]?.integer ?? 0 > Self.shortFrameRows
    }

    private static func spanName(_ seconds: Int64) -> String { "_hops_span_\(seconds)" }

    /// A table of `rows` with these terms.
    /// - Parameters:
    ///   - names: the columns of `rows`.
    ///   - hasSpans: whether the rows know the lengths of their frames, which saves the search for their starts.
    private func addingFrames(_ framed: [WindowTerms.Term], to rows: String, names: [String], hasSpans: Bool = false)
        -> String
    {
        guard !framed.isEmpty else { return rows }
        var operands = framed.map(\.operand.column).withoutDuplicates
        if framed.contains(where: { $0.operand.function == .last }) { operands.append("_hops_rank") }
        let leftCells = names + ["true AS _hops_is_left"] + operands.map { "NULL AS \($0)" }
        let shared = keys + ["_hops_at"]
        let eventCells = names.map { shared.contains($0) ? $0 : "NULL" } + ["false"] + operands
        let calls = framed.map { "\(call($0, over: frame(seconds: $0.seconds, hasSpans: hasSpans))) AS \($0.name)" }
        return """
            (SELECT * FROM (
                SELECT \(list(names + calls)), _hops_is_left FROM (
                    SELECT \(list(leftCells)) FROM \(rows) UNION ALL SELECT \(list(eventCells)) FROM \(events)))
            WHERE _hops_is_left)
            """
    }

    private func frame(seconds: Int64, hasSpans: Bool) -> String {
        let order = "PARTITION BY \(list(keys)) ORDER BY _hops_at"
        if hasSpans {
            let start = "greatest(coalesce(\(Self.spanName(seconds)), 0) - 1, 0)"
            return "OVER (\(order), _hops_id NULLS LAST ROWS BETWEEN \(start) PRECEDING AND CURRENT ROW)"
        }
        let period = seconds * 1_000_000
        // An empty frame saves the work for an event's own row. Spark takes only constants.
        let start = terms.engine == .spark ? "\(period)" : "CASE WHEN _hops_is_left THEN \(period) ELSE 1 END"
        return "OVER (\(order) RANGE BETWEEN \(start) PRECEDING AND 1 PRECEDING)"
    }

    private func call(_ term: WindowTerms.Term, over: String) -> String {
        let isSpark = terms.engine == .spark
        let column = term.operand.column
        switch term.operand.function {
        case .count, .span: return "count(\(column)) \(over)"
        case .sum: return "coalesce(sum(\(column)) \(over), 0)"
        case .min: return "min(\(column)) \(over)"
        case .max: return "max(\(column)) \(over)"
        case .last: return "max_by(\(column), CASE WHEN \(column) IS NOT NULL THEN _hops_rank END) \(over)"
        case .countDistinct:
            return isSpark ? "size(collect_set(\(column)) \(over))" : "count(DISTINCT \(column)) \(over)"
        }
    }

    /// A table of `rows` with these terms. Each row puts a mark among the events at the end of its periods, and one at
    /// the start of each. A term is the difference between the running totals at two marks. The totals are integers,
    /// so they can run through all keys, which DuckDB does in one pass.
    private func addingTotals(_ running: [WindowTerms.Term], to rows: String, _ materialize: (String) throws -> String)
        rethrows -> String
    {
        guard !running.isEmpty else { return rows }
        let periods = [0] + running.map(\.seconds).withoutDuplicates
        let operands = running.map(\.operand).withoutDuplicates
        let amounts = operands.enumerated().map { index, operand in
            let amount = operand.unit == nil ? "\(operand.column) IS NOT NULL" : operand.unitsSQL
            return "(\(amount))::BIGINT AS _hops_amount_\(index)"
        }
        let totals = operands.enumerated().map { index, operand in
            let amount = operand.function == .span ? "(coalesce(_hops_mark, 0) = 0)::INT" : "_hops_amount_\(index)"
            let total = "coalesce(sum(\(amount)) OVER (ROWS UNBOUNDED PRECEDING), 0)"
            return "\(total)\(operand.unit == nil ? "::BIGINT" : "") AS _hops_total_\(index)"
        }
        let differences = running.map { term in
            let total = "_hops_total_\(operands.firstIndex(of: term.operand) ?? 0)"
            let difference = "(\(total) - lag(\(total), \(periods.firstIndex(of: term.seconds) ?? 0)) OVER ())"
            let scale = term.operand.unit.map { "::DOUBLE * \(SQLNumber($0).sql)" } ?? ""
            return "\(difference)\(scale) AS \(term.name)"
        }
        // A frame must find left rows with equal times in the same order.
        let tieBreaker = operands.contains { $0.function == .span } ? ", _hops_id" : ""
        // A file needs no memory while the marks are sorted.
        let numbered = try materialize("SELECT *, row_number() OVER () AS _hops_id FROM \(rows)")
        let marks = """
            SELECT _hops_id, _hops_mark, \(list(totals)) FROM (
                SELECT \(list(keys)), _hops_at - unnest(\(periods.map { $0 * 1_000_000 })) AS _hops_at,
                    unnest(\(Array(periods.indices)))::SMALLINT AS _hops_mark, _hops_id FROM (\(numbered))
                UNION ALL BY NAME SELECT \(list(keys + ["_hops_at"] + amounts)) FROM \(events)
                ORDER BY \(list(keys)), _hops_at, _hops_mark NULLS LAST\(tieBreaker))
            QUALIFY _hops_mark IS NOT NULL
            """
        return """
            (SELECT * FROM (\(numbered)) JOIN (
                SELECT _hops_id, \(list(differences)) FROM (FROM (\(marks)) ORDER BY _hops_id, _hops_mark DESC)
                QUALIFY _hops_mark = 0) USING (_hops_id))
            """
    }
}

extension WindowTerms.Operand {
    /// Nil unless it is a part of a sum.
    fileprivate var unit: Double? { if case .sum(let unit) = function { unit } else { nil } }
    fileprivate var unitsSQL: String { "\(column) / \(SQLNumber(unit ?? 1).sql)" }
}

extension FeatureGroup {
    /// The columns that put the events of a key in order for `last`. Null comes first.
    var windowOrder: [String] { (["_hops_time"] + partitionKey + identity).withoutDuplicates }
}

private func list(_ items: [String]) -> String { items.joined(separator: ", ") }
