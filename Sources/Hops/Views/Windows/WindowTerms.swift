// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// The simple aggregates that the columns of a window are computed from. Columns share equal terms.
struct WindowTerms {
    enum Function: Hashable {
        case count, min, max, last, countDistinct
        /// The sum of one part of an `ExactSum`.
        case sum(unit: Double)
        /// The number of events and left rows from the start of the period up to a left row, with that row.
        case span
    }

    struct Operand: Hashable {
        let function: Function
        /// The name of a column of `events`.
        let column: String
    }

    struct Term: Hashable {
        let operand: Operand
        let seconds: Int64
        let name: String
    }

    /// The last level of columns, which has the operands.
    private static let operandLevel: Int = 3

    let engine: EngineName
    private(set) var terms: [Term] = []
    /// Named expressions over the terms, in levels too.
    private var results: [[String]] = []
    /// Named expressions over an event. Each level can use the earlier ones, which keeps the query short.
    private var levels: [[String]] = Array(repeating: [], count: operandLevel + 1)

    init(for engine: EngineName) { self.engine = engine }

    var operands: [Operand] { terms.map(\.operand).withoutDuplicates }

    /// A table of the events with all named columns.
    func events(from table: String) -> String { Self.adding(levels, named: "_hops_cell", to: table) }

    /// A table of the terms with all named results.
    func results(from table: String) -> String { Self.adding(results, named: "_hops_result", to: table) }

    private static func adding(_ levels: [[String]], named prefix: String, to table: String) -> String {
        var table = table
        for (level, expressions) in levels.enumerated() where !expressions.isEmpty {
            let cells = expressions.enumerated().map { "\($1) AS \(prefix)_\(level)_\($0)" }
            table = "(SELECT *, \(cells.joined(separator: ", ")) FROM \(table))"
        }
        return table
    }

    /// Names an expression over an event.
    mutating func column(_ expression: String, level: Int) -> String {
        if !levels[level].contains(expression) { levels[level].append(expression) }
        return "_hops_cell_\(level)_\(levels[level].firstIndex(of: expression) ?? 0)"
    }

    /// Names an expression over terms and earlier results.
    mutating func result(_ expression: String) -> String {
        let level = (results.indices.last { expression.containsBytes("_hops_result_\($0)_") } ?? -1) + 1
        if level == results.count { results.append([]) }
        results[level].append(expression)
        return "_hops_result_\(level)_\(results[level].count - 1)"
    }

    /// - Returns: the name of the term. A count or a sum is never null.
    mutating func add(_ function: Function, of expression: String, over seconds: Int64) -> String {
        let operand = Operand(function: function, column: column(expression, level: Self.operandLevel))
        if let known = terms.first(where: { $0.operand == operand && $0.seconds == seconds }) { return known.name }
        let name = "_hops_term_\(terms.count)"
        terms.append(Term(operand: operand, seconds: seconds, name: name))
        return name
    }

    /// The counterpart of `ExactSum.sums`.
    /// - Parameter numbers: the columns, of level 0 or 1, that each event adds to the sum.
    mutating func addSums(_ sum: ExactSum, of numbers: [SQLNumber], over seconds: Int64) -> [SQLNumber] {
        var rests = numbers
        var sums: [SQLNumber] = []
        for unit in sum.units {
            var parts = rests
            if unit != sum.units.last {
                let expressions = numbers.map { remainder(of: $0, by: unit) }
                rests = expressions.map { SQLNumber(column($0, level: 2)) }
                parts = zip(parts, rests).map { $0 - $1 }
            }
            let part = parts.map(\.sql).joined(separator: " + ")
            sums.append(SQLNumber(add(.sum(unit: unit), of: part, over: seconds)))
        }
        return sums
    }

    /// DuckDB's `%` is several times slower than a division, and Spark cannot truncate a double.
    private func remainder(of number: SQLNumber, by unit: Double) -> String {
        let (value, divisor) = (number.sql, SQLNumber(unit).sql)
        let rest = engine == .spark ? "\(value) % \(divisor)" : "\(value) - trunc(\(value) / \(divisor)) * \(divisor)"
        return "CASE WHEN abs(\(value)) < \(SQLNumber(ExactSum.wholeFrom(unit)).sql) THEN \(rest) ELSE 0 END"
    }
}
