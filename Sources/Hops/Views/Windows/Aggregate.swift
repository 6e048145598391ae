// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// A function of the rows of one key in a period. The period includes its start, and ends just before the time of
/// the read, so a label's own row never counts. `sql` computes it in DuckDB and Spark, and `value` online.
public struct Aggregate: Codable, Hashable, Sendable {
    public enum Function: String, Codable, CaseIterable, Sendable { case count, sum, mean, min, max }

    /// The name of the column, without the prefix of its window.
    public var name: String
    public var function: Function
    /// Nil counts the rows.
    public var feature: Field?
    public var seconds: Int64

    public var type: FeatureType {
        switch function {
        case .count: .bigint
        case .sum, .mean: .double
        case .min, .max: feature?.type ?? .double
        }
    }

    /// A sum of doubles depends on the order of the additions, which differs between engines. Each number is
    /// therefore cut into parts of 32 bits at these powers of two. The sum of each part is exact in any order, for up
    /// to 2^21 numbers between 2^-28 and 2^48. Beyond that, it rounds as any sum does.
    private var cuts: [Double] {
        feature?.type.isInteger == true || feature?.type == .boolean ? [0x1p32] : [0x1p16, 0x1p-16, 0x1p-48]
    }

    /// Greater numbers are not cut, because infinity has no remainder.
    private static let cutMax = 1e300

    /// An expression in the SQL that DuckDB and Spark share.
    /// - Parameters:
    ///   - column: the feature's column, or any constant to count rows.
    ///   - call: returns the call of a SQL function on an expression, over the rows of the period.
    func sql(of column: String, call: (_ function: String, _ operand: String) -> String) -> String {
        let type = feature?.type ?? .bigint
        guard function == .sum || function == .mean else { return call(function.rawValue, type.presentSQL(column)) }
        let number = type.numberSQL(column)
        let remainders = cuts.map {
            "(CASE WHEN abs(\(number)) < \(Self.cutMax) THEN \(number) % CAST('\($0)' AS DOUBLE) "
                + "WHEN \(number) IS NOT NULL THEN 0 END)"
        }
        let parts = zip([number] + remainders, remainders + ["0"]).map { call("sum", "\($0) - \($1)") }
        let total = parts.reversed().joined(separator: " + ")
        return function == .sum
            ? "coalesce(\(total), 0)" : "(\(total)) / nullif(\(call("count", type.presentSQL(column))), 0)"
    }

    /// - Parameter values: the feature in the rows of the period, without null and NaN.
    func value(of values: [Value]) -> Value {
        let type = feature?.type ?? .bigint
        switch function {
        case .count: return Value(values.count)
        case .min, .max:
            let ranked = values.map { (value: $0, rank: Self.rank($0, type)) }
            return (function == .min ? ranked.min { $0.rank < $1.rank } : ranked.max { $0.rank < $1.rank })?.value
                ?? .null
        case .sum, .mean:
            let cuts = cuts
            var sums = [Double](repeating: 0, count: cuts.count + 1)
            for value in values {
                var rest = type.number(value) ?? 0
                for (index, cut) in cuts.enumerated() {
                    let remainder = abs(rest) < Self.cutMax ? rest.truncatingRemainder(dividingBy: cut) : 0
                    sums[index] += rest - remainder
                    rest = remainder
                }
                sums[cuts.count] += rest
            }
            let total = sums.reversed().reduce(0, +)
            return function == .sum ? Value(total) : values.isEmpty ? .null : Value(total / Double(values.count))
        }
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
