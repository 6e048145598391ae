// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// The two queries for the statistics of one feature. The first finds the range that the second divides into bins.
struct Profile {
    private static let barCount = 10
    /// Exact percentiles hold all values in memory.
    private static let exactPercentilesMax: Int64 = 2_000_000

    let feature: Feature
    /// A table expression.
    let rows: String

    private var type: FeatureType { feature.type }
    private var isReal: Bool { type == .float || type == .double }
    private var isTime: Bool { type == .date || type == .timestamp }

    /// A table with the values that are not missing as `v`, and the finite ones also as the double `x`.
    private var values: String {
        let column = feature.name.sqlName
        let number =
            isTime ? "epoch_us(v::TIMESTAMP)" : type.isNumeric ? "CASE WHEN isfinite(v::DOUBLE) THEN v END" : "NULL"
        let present = "v IS NOT NULL" + (isReal ? " AND NOT isnan(v)" : "")
        return "(SELECT v, (\(number))::DOUBLE AS x FROM (SELECT \(column) AS v FROM \(rows)) WHERE \(present))"
    }

    var rangeQuery: String {
        let bounds =
            type.isNumeric || isTime
            ? ", min(v) FILTER (x IS NOT NULL) AS min, max(v) FILTER (x IS NOT NULL) AS max, min(x) AS low, max(x) AS high"
            : ""
        return
            "SELECT (SELECT count(*) FROM \(rows)) AS total, count(*) AS present, count(x) AS finite\(bounds) FROM \(values)"
    }

    func detailQuery(range: Value) -> String {
        guard let present = range["present"]?.integer, present > 0, !type.isNested else { return "SELECT 0 AS empty" }
        var counts = [
            "count(*) AS kinds", "count(*) FILTER (n = 1) AS singles",
            "sum(n / \(present) * ln(\(present) / n)) AS entropy",
        ]
        var tables: [String] = []
        if let edges = edges(in: range) {
            let below = edges.dropFirst().dropLast().map { "count(*) FILTER (x < \(Self.sql($0)))" } + ["count(x)"]
            var measures = ["[\(below.joined(separator: ", "))] AS below"]
            if type.isNumeric { measures += moments(edges: edges, count: present) }
            tables.append("(SELECT \(measures.joined(separator: ", ")) FROM \(values))")
        } else if !type.isNumeric, !isTime {
            counts.append("min({'n': -n, 'v': v::VARCHAR}, \(Self.barCount)) AS commonest")
        }
        tables.append(
            "(SELECT \(counts.joined(separator: ", ")) FROM (SELECT v, count(*) AS n FROM \(values) GROUP BY v))")
        return "SELECT * FROM " + tables.joined(separator: ", ")
    }

    func statistics(range: Value, detail: Value) -> FeatureStatistics {
        let (total, present) = (range["total"]?.integer ?? 0, range["present"]?.integer ?? 0)
        func finite(_ name: String) -> Double? { detail[name]?.double.flatMap { $0.isFinite ? $0 : nil } }
        func bound(_ name: String) -> Value? { range[name].flatMap { $0.isNull ? nil : type.canonical($0) } }
        var result = FeatureStatistics(
            featureName: feature.name, featureType: type, count: total, numNonNullValues: present,
            numNullValues: total - present, completeness: total > 0 ? Double(present) / Double(total) : nil)
        result.exactNumDistinctValues = type.isNested ? nil : detail["kinds"]?.integer ?? 0
        result.approxNumDistinctValues = result.exactNumDistinctValues
        result.distinctness = finite("kinds").map { $0 / Double(present) }
        result.uniqueness = finite("singles").map { $0 / Double(present) }
        (result.entropy, result.mean, result.stddev) = (finite("entropy"), finite("mean"), finite("stddev"))
        (result.min, result.max) = (bound("min"), bound("max"))
        if finite("sum") != nil {
            result.sum = detail["sum"].map(FeatureType.decimal(precision: 38, scale: 0).canonical)
        }
        result.percentiles = detail["percentiles"]?.list?.compactMap(\.double)
        result.histogram = rangeBars(range: range, detail: detail) ?? valueBars(detail["commonest"]?.list, of: present)
        return result
    }

    private func moments(edges: [Double], count: Int64) -> [String] {
        // Squares of huge numbers would overflow. Scaling by a power of two changes no digits.
        let largest = edges.map(\.magnitude).max() ?? 0
        let scale = Self.sql(largest > 1e100 ? largest.binade : 1)
        let scaled = "x / \(scale)"
        var sum = isReal ? "fsum(\(scaled)) * \(scale)" : "sum(v)"
        if case .decimal(let precision, _) = type, precision > 26 { sum = "fsum(x)" }
        let shares = "[" + (1...100).map { "\(Double($0) / 100)" }.joined(separator: ", ") + "]"
        let percentiles =
            count <= Self.exactPercentilesMax
            ? "quantile_cont(\(scaled), \(shares))" : "approx_quantile(\(scaled), \(shares)::FLOAT[])"
        return [
            "\(sum) AS sum", "favg(\(scaled)) * \(scale) AS mean", "stddev_samp(\(scaled)) * \(scale) AS stddev",
            "list_transform(\(percentiles), lambda p: p * \(scale)) AS percentiles",
        ]
    }

    /// The bounds of the bins: of equal width, or one bin for each of a few integers or days.
    private func edges(in range: Value) -> [Double]? {
        guard let low = range["low"]?.double, let high = range["high"]?.double else { return nil }
        if let unit = unit(low: low, high: high) { return Array(stride(from: low, through: high + unit, by: unit)) }
        guard high > low else { return [low, high] }
        let count = Double(Self.barCount)
        let inner = (1..<Self.barCount).map(Double.init).map {
            (high - low).isFinite ? low + $0 * ((high - low) / count) : low / count * (count - $0) + high / count * $0
        }
        return [low] + inner + [high]
    }

    /// The step between values if the range has so few that each gets its own bar.
    private func unit(low: Double, high: Double) -> Double? {
        let unit: Double = type == .date ? 86400e6 : 1
        guard type == .date || (type.isInteger && max(-low, high) < 1e15) else { return nil }
        return high - low < unit * Double(Self.barCount * 2) ? unit : nil
    }

    private func rangeBars(range: Value, detail: Value) -> [FeatureStatistics.Bar]? {
        guard let edges = edges(in: range), let below = detail["below"]?.list?.compactMap(\.integer),
            let total = below.last,
            below.count == edges.count - 1
        else { return nil }
        let isSingle = edges[0] == edges[below.count] || unit(low: edges[0], high: range["high"]?.double ?? 0) != nil
        let labels = edges.map { label($0, step: edges[1] - edges[0]) }
        return below.indices.map { index in
            let count = below[index] - (index > 0 ? below[index - 1] : 0)
            return FeatureStatistics.Bar(
                value: isSingle ? labels[index] : "\(labels[index]) to \(labels[index + 1])", count: count,
                ratio: Double(count) / Double(total), low: isTime ? nil : edges[index],
                high: isTime ? nil : edges[index + 1])
        }
    }

    private func valueBars(_ commonest: [Value]?, of total: Int64) -> [FeatureStatistics.Bar]? {
        guard var bars = commonest?.map({ (value: $0["v"]?.plainText ?? "", count: -($0["n"]?.integer ?? 0)) }) else {
            return nil
        }
        let rest = total - bars.map(\.count).reduce(0, +)
        if rest > 0 { bars.append(("(other)", rest)) }
        return bars.map { value, count in
            let start = value.unicodeScalars.prefix(200)
            return FeatureStatistics.Bar(
                value: String(start) + (start.endIndex < value.endIndex ? "..." : ""), count: count,
                ratio: Double(count) / Double(total))
        }
    }

    /// With enough digits to tell neighboring edges apart.
    private func label(_ edge: Double, step: Double) -> String {
        guard isTime else {
            let bits = step > 0 ? (edge.magnitude / step + 1).exponent : 50
            return edge.rounded(toDigits: min(15, 4 + min(bits, 60) * 3 / 10))
        }
        let time = Timestamp(microseconds: Int64(exactly: edge.rounded()) ?? 0).description.dropLast()
        return String(time.prefix(type == .date ? 10 : step < 1e6 ? 26 : 19).map { $0 == "T" ? " " : $0 })
    }

    private static func sql(_ number: Double) -> String { "'\(number)'::DOUBLE" }
}
