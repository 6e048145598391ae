// SPDX-License-Identifier: Apache-2.0
/// A piecewise linear function. Scalers, binners and numeric imputers are all curves, so that only this type has to
/// give the same result in SQL and in Swift.
struct Curve {
    enum Segment {
        case constant(Double)
        /// `base + (x - origin) / scale`
        case line(base: Double = 0, origin: Double = 0, scale: Double = 1)
    }

    /// Ascending. Segment `i` is for the numbers up to and including `limits[i]`; the last segment has no limit.
    var limits: [Double] = []
    var segments: [Segment]
    /// The result for null.
    var missing: Double?

    func value(at x: Double?) -> Double? {
        guard let x else { return missing }
        switch segments[limits.firstIndex { x <= $0 } ?? limits.count] {
        case .constant(let value): return value
        case .line(let base, let origin, let scale): return base + (x - origin) / scale
        }
    }

    func sql(at x: String) -> String {
        "CASE WHEN \(x) IS NULL THEN \(missing?.sql ?? "NULL") ELSE \(search(x, in: segments.indices)) END"
    }

    /// A binary search, as nested CASE expressions.
    private func search(_ x: String, in range: Range<Int>) -> String {
        guard range.count == 1 else {
            let middle = range.lowerBound + range.count / 2
            return "CASE WHEN \(x) <= \(limits[middle - 1].sql) THEN \(search(x, in: range.lowerBound..<middle)) "
                + "ELSE \(search(x, in: middle..<range.upperBound)) END"
        }
        switch segments[range.lowerBound] {
        case .constant(let value): return value.sql
        case .line(let base, let origin, let scale): return "\(base.sql) + (\(x) - \(origin.sql)) / \(scale.sql)"
        }
    }
}

extension Curve {
    static let identity = Curve(segments: [.line()])

    static func filling(_ value: Double?) -> Curve { Curve(segments: [.line()], missing: value) }

    static func scaling(from origin: Double, by scale: Double) -> Curve {
        Curve(segments: [.line(origin: origin, scale: scale == 0 ? 1 : scale)])
    }

    static func clipping(_ low: Double, _ high: Double) -> Curve {
        Curve(limits: [low, high], segments: [.constant(low), .line(), .constant(high)])
    }

    /// Bins are closed on the right. Equal edges merge.
    static func bins(_ edges: [Double]) -> Curve {
        let limits = Set(edges).sorted()
        return Curve(limits: limits, segments: (0...limits.count).map { .constant(Double($0)) })
    }

    /// The share of the percentiles 1 to 100 that are not greater than x.
    static func ranks(_ percentiles: [Double]) -> Curve {
        Curve(limits: percentiles.dropFirst().map(\.nextDown), segments: (0...100).map { .constant(Double($0) / 100) })
    }

    /// As in scikit-learn, a value that equals several percentiles gets their middle, except at the two ends.
    static func quantiles(_ percentiles: [Double]) -> Curve {
        guard percentiles[0] < percentiles[100] else { return Curve(segments: [.constant(0.5)]) }
        var curve = Curve(limits: [percentiles[0]], segments: [.constant(0)])
        for first in 1...100 where percentiles[first - 1] < percentiles[first] {
            let (previous, knot) = (percentiles[first - 1], percentiles[first])
            let last = percentiles.lastIndex(of: knot) ?? first
            curve.limits += [knot.nextDown, knot]
            curve.segments += [
                .line(base: Double(first - 1) / 100, origin: previous, scale: (knot - previous) * 100),
                .constant(last == 100 ? 1 : Double(first + last) / 200),
            ]
        }
        curve.segments.append(.constant(1))
        return curve
    }
}

extension Double {
    /// A number without quotes would be a decimal, and its conversion can change the last bit.
    fileprivate var sql: String { "'\(self)'::DOUBLE" }
}
