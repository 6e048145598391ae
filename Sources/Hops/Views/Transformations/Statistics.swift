// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsStorage

/// The statistics of a training split that transformations need. A training dataset keeps them.
public struct TransformationStatistics: Codable, Hashable, Sendable {
    public var features: [ColumnStatistics] = []

    public init() {}

    subscript(name: String) -> ColumnStatistics? { features.first { $0.name == name } }
}

/// Only the statistics that a function needs are set. Those of numbers leave out NaN and infinity.
public struct ColumnStatistics: Codable, Hashable, Sendable {
    static let categoriesMax = 100_000
    static let commonestMax = 1000

    public var name: String
    public var rows: Int64 = 0
    /// The number of values that are not null.
    public var count: Int64 = 0
    public var distinct: Int64?
    public var min: Double?
    public var max: Double?
    public var mean: Double?
    /// The standard deviation of the population, as in scikit-learn.
    public var deviation: Double?
    /// The percentiles 0 to 100, interpolated linearly.
    public var percentiles: [Double]?
    /// All distinct values, sorted, and the number of rows of each.
    public var categories: [String]?
    public var frequencies: [Int64]?
    /// The most frequent values first. Of equally frequent ones, the smaller is first.
    public var commonest: [String]?
}

enum Statistic { case range, mean, deviation, percentiles, distinct, categories, commonest }
typealias StatisticsNeeds = Set<Statistic>

extension ColumnStatistics {
    /// Computes the statistics of several columns, and runs the query only once.
    static func compute(_ columns: [(field: Field, needs: StatisticsNeeds)], on query: String, with engine: Engine)
        throws -> [ColumnStatistics]
    {
        let table = "CREATE TEMP TABLE _hops_train AS SELECT \(columns.map(\.field.name).sqlNames) FROM (\(query)\n)"
        let statements = [table] + columns.map(sql) + ["DROP TABLE _hops_train"]
        let rows = try engine.run(statements.joined(separator: ";\n")).suffix(columns.count)
        return try zip(columns, rows).map { column, row in
            var statistics: ColumnStatistics = try row.decode()
            guard statistics.categories?.count ?? 0 <= categoriesMax else {
                throw HopsError(
                    .invalid, "feature `\(column.field.name)` has more than \(categoriesMax) distinct values",
                    hint: "reduce them with top_k_categorical_binner")
            }
            // Rounding must not move the mean of a constant feature.
            if let mean = statistics.mean, let low = statistics.min, let high = statistics.max {
                statistics.mean = Swift.min(Swift.max(mean, low), high)
            }
            if let ranked = row["ranked"]?.list, let count = row["finite"]?.integer, count > 0 {
                statistics.percentiles = percentiles(count: count, ranked: ranked)
            }
            return statistics
        }
    }

    /// One row with the keys of this type. Doubles are text, which keeps all their digits.
    private static func sql(_ field: Field, _ needs: StatisticsNeeds) -> String {
        let numbers = "(SELECT * FROM (SELECT \(field.numberSQL) AS x FROM _hops_train) WHERE isfinite(x))"
        let groups =
            "SELECT x, count(*) AS n FROM (SELECT \(field.presentSQL) AS x FROM _hops_train) WHERE x IS NOT NULL GROUP BY x"
        var parts = [
            "(SELECT \(field.name.sqlText) AS name, count(*) AS rows, count(\(field.presentSQL)) AS count FROM _hops_train)"
        ]
        func add(_ statistic: Statistic, _ select: String) {
            if needs.contains(statistic) { parts.append("(\(select))") }
        }
        add(.range, "SELECT min(x)::VARCHAR AS min, max(x)::VARCHAR AS max FROM \(numbers)")
        // A fixed order of the additions makes the last bits reproducible.
        add(.mean, "SELECT favg(x ORDER BY x)::VARCHAR AS mean FROM \(numbers)")
        add(.deviation, "SELECT stddev_pop(x ORDER BY x)::VARCHAR AS deviation FROM \(numbers)")
        // Unlike quantile_cont, a sort can spill to disk.
        add(.percentiles, "SELECT count(*) AS finite FROM \(numbers)")
        add(
            .percentiles,
            """
            SELECT list([i::VARCHAR, x::VARCHAR]) AS ranked
            FROM (SELECT x, row_number() OVER (ORDER BY x) - 1 AS i FROM \(numbers))
            WHERE i IN (SELECT (n - 1) * (r // 2) // 100 + r % 2 FROM range(202) t(r), (SELECT count(*) AS n FROM \(numbers)))
            """)
        add(.distinct, "SELECT count(*) AS \"distinct\" FROM (\(groups))")
        add(
            .categories,
            "SELECT list(x::VARCHAR ORDER BY x) AS categories, list(n ORDER BY x) AS frequencies "
                + "FROM (\(groups) LIMIT \(categoriesMax + 1))")
        add(
            .commonest,
            "SELECT list(x::VARCHAR ORDER BY n DESC, x) AS commonest FROM (\(groups) ORDER BY n DESC, x LIMIT \(commonestMax))"
        )
        return "SELECT * FROM " + parts.joined(separator: ", ")
    }

    /// - Parameter ranked: pairs of rank and value, for the two neighbours of each percentile.
    private static func percentiles(count: Int64, ranked: [Value]) -> [Double] {
        var values: [Int64: Double] = [:]
        for pair in ranked.compactMap(\.list) { values[pair.first?.integer ?? -1] = pair.last?.double }
        return (0...100).map { (percent: Int64) in
            let (rank, remainder) = ((count - 1) * percent).quotientAndRemainder(dividingBy: 100)
            let low = values[rank] ?? 0
            guard remainder > 0, let high = values[rank + 1] else { return low }
            return Swift.min(low + (high - low) * (Double(remainder) / 100), high)
        }
    }
}
