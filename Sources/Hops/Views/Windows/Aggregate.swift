// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// A function of the rows of one key in a period. The period includes its start, and ends just before the time of
/// the read, so a label's own row never counts. `sql` computes it in DuckDB and Spark, and `value` online.
public struct Aggregate: Codable, Hashable, Sendable {
    public enum Function: String, Codable, CaseIterable, Sendable {
        case count, sum, mean, min, max, last, stddev
        case countDistinct = "count_distinct"

        func accepts(_ type: FeatureType) -> Bool {
            switch self {
            case .count: true
            case .sum, .mean, .stddev: type.isMeasurable
            case .min, .max: type.isMeasurable || type == .date || type == .timestamp
            case .last, .countDistinct: type.isCategory
            }
        }
    }

    /// The name of the column, without the prefix of its window.
    public var name: String
    public var function: Function
    /// Nil counts the rows.
    public var feature: Field?
    public var seconds: Int64

    public var type: FeatureType {
        switch function {
        case .count, .countDistinct: .bigint
        case .sum, .mean, .stddev: .double
        case .min, .max, .last: feature?.type ?? .double
        }
    }

    private var hasWholeNumbers: Bool { feature?.type.isInteger == true || feature?.type == .boolean }
    private var numberParts: ExactSum {
        hasWholeNumbers ? .integers : function == .stddev ? .largeFractions : .fractions
    }
    private var squareParts: ExactSum { hasWholeNumbers ? .squaredIntegers : .squaredFractions }

    /// An expression over the terms that it adds to `terms`.
    /// - Parameter column: the feature's column, or any constant to count rows.
    func sql(of column: String, terms: inout WindowTerms) -> String {
        let type = feature?.type ?? .bigint
        let present = type.presentSQL(column)
        switch function {
        case .count: return terms.add(.count, of: present, over: seconds)
        case .min: return terms.add(.min, of: present, over: seconds)
        case .max: return terms.add(.max, of: present, over: seconds)
        case .last: return terms.add(.last, of: present, over: seconds)
        case .countDistinct: return terms.add(.countDistinct, of: present, over: seconds)
        case .sum, .mean, .stddev: break
        }
        let number = SQLNumber(terms.column(type.numberSQL(column), level: 0))
        let sums = terms.addSums(numberParts, of: [number], over: seconds)
        let total = ExactSum.total(sums).sql
        if function == .sum { return total }
        let count = terms.add(.count, of: present, over: seconds)
        if function == .mean { return "\(total) / nullif(\(count), 0)" }
        let square = Spread.square(number).map { SQLNumber(terms.column($0.sql, level: 1)) }
        let squares = terms.addSums(squareParts, of: square, over: seconds)
        let spread = Spread(count: SQLNumber("CAST(\(count) AS DOUBLE)"), sums: sums, squares: squares) {
            SQLNumber(terms.result($0.sql))
        }
        let variance = terms.result("\(spread.numerator.sql) / nullif(\(spread.denominator.sql), 0)")
        let noise = "\(spread.noise.sql) / nullif(\(spread.denominator.sql), 0)"
        return "CASE WHEN isnan(\(variance)) THEN \(variance) WHEN \(variance) <= \(noise) THEN 0 "
            + "ELSE sqrt(\(variance)) END"
    }

    /// - Parameter values: the feature in the rows of the period, without null and NaN. For `last`, oldest first.
    func value(of values: [Value]) -> Value {
        let type = feature?.type ?? .bigint
        switch function {
        case .count: return Value(values.count)
        // Swift's strings are equal if they look the same; the engines compare bytes.
        case .countDistinct: return Value(Set(values.map { Array($0.plainText.utf8) }).count)
        case .last: return values.last ?? .null
        case .min, .max:
            let ranked = values.map { (value: $0, rank: Self.rank($0, type)) }
            return (function == .min ? ranked.min { $0.rank < $1.rank } : ranked.max { $0.rank < $1.rank })?.value
                ?? .null
        case .sum, .mean, .stddev: break
        }
        let numbers = values.map { type.number($0) ?? 0 }
        let sums = numberParts.sums(of: numbers)
        let count = Double(numbers.count)
        if function == .sum { return Value(ExactSum.total(sums)) }
        if function == .mean { return numbers.isEmpty ? .null : Value(ExactSum.total(sums) / count) }
        guard numbers.count > 1 else { return .null }
        let squares = squareParts.sums(of: numbers.flatMap(Spread.square))
        let spread = Spread(count: count, sums: sums, squares: squares) { $0 }
        let variance = spread.numerator / spread.denominator
        return Value(variance <= spread.noise / spread.denominator ? 0 : variance.squareRoot())
    }

    /// Orders values exactly, also those that have more digits than a double.
    private static func rank(_ value: Value, _ type: FeatureType) -> (Int128, Double) {
        switch type {
        case .float, .double, .boolean: (0, type.number(value) ?? 0)
        case .date, .timestamp: (Int128(Timestamp(parsing: value.plainText)?.microseconds ?? 0), 0)
        // All decimals of a feature have the same number of digits after the point.
        default: (Int128(value.plainText.filter { $0 != "." }) ?? 0, 0)
        }
    }
}
