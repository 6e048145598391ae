// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// A feature of one of the tables of a plan.
public struct ColumnSource: Codable, Hashable, Sendable {
    /// An index into `JoinPlan.tables`.
    public var table: Int
    public var feature: String

    public init(_ table: Int, _ feature: String) { (self.table, self.feature) = (table, feature) }

    /// The name of the column between the steps of a query.
    public var carriedName: String { "\(table)_\(feature)" }
}

/// A column of the result of a plan.
public struct PlanColumn: Codable, Hashable, Sendable {
    public var name: String
    public var type: FeatureType
    public var source: ColumnSource

    public init(_ name: String, _ type: FeatureType, _ source: ColumnSource) {
        (self.name, self.type, self.source) = (name, type, source)
    }

    public var field: Field { Field(name, type) }
}

/// Two columns that must be equal. Null equals nothing.
public struct JoinKey: Codable, Hashable, Sendable {
    public var left: ColumnSource
    public var right: String
    /// After the step, the left column is `coalesce(left, right)`. Only RIGHT and FULL joins set this.
    public var isMerged = false
}

/// Joins one table to the result of the earlier steps.
public struct JoinStep: Codable, Hashable, Sendable {
    public enum Match: String, Codable, CaseIterable, Sendable {
        /// A plain join on all rows. Of rows that differ only in a partition key, the one written last counts.
        case all
        /// A plain join on the row of each `entityKey` that is valid at the time of the run.
        case newest
        /// The newest row with equal keys that is not later than the event time of the first table. The TTL counts
        /// back from that time. The kind is INNER or LEFT, and `keys` may be empty.
        case asOf
        /// The step adds the `aggregates` of the rows with equal keys, before the event time of the first table.
        /// Without one, the periods end at the time of the run. The kind is LEFT, and the TTL does not apply.
        case window
    }

    public var kind: JoinSpec.Kind
    public var keys: [JoinKey]
    public var match: Match
    public var prefix: String?
    public var aggregates: [Aggregate]?
}

/// The tables, joins and output columns, for any engine. A row that is exactly as old as the TTL is still valid.
public struct JoinPlan: Hashable, Sendable {
    /// The first table is the left side. A group appears more than once in a self-join.
    public var tables: [FeatureGroup]
    /// Step `i` joins table `i + 1`.
    public var steps: [JoinStep]
    public var columns: [PlanColumn]
    /// Gives the rows that old datasets have, so that they keep their values: a join finds a row in each partition,
    /// the newest row can be in the future, and a filter takes NaN for the greatest number.
    public var usesOldRules = false

    /// The columns that choose among right rows with equal event times: the greatest wins, and null is the least.
    /// They continue the order of the online store, `FeatureGroup.newestFirstSQL`, until it is total.
    public func tieBreakers(step: Int) -> [String] {
        let group = tables[step + 1]
        return (["_hops_commit"] + group.partitionKey + group.identity).withoutDuplicates
    }

    /// A step that is not a point-in-time join uses one right row for each value of these features.
    public func uniqueKey(step: Int) -> [String] {
        let group = tables[step + 1]
        if steps[step].match == .newest, group.eventTime != nil { return group.entityKey }
        let named = group.primaryKey + [group.eventTime].compactMap { $0 } + steps[step].keys.map(\.right)
        return group.identity.filter { usesOldRules || named.contains($0) }
    }

    /// The event times that a step can match, in microseconds. Nil if it has no fixed limits.
    public func validTimes(step: Int, at time: Timestamp) -> ClosedRange<Int64>? {
        let group = tables[step + 1]
        guard steps[step].match == .newest, group.eventTime != nil else { return nil }
        let oldest = group.ttlSeconds.map { time.microseconds - $0 * 1_000_000 } ?? -.max
        return oldest...(usesOldRules ? .max : time.microseconds)
    }

    /// Whether a step can meet several right rows with equal keys and equal times.
    public func hasTies(step: Int) -> Bool {
        let group = tables[step + 1]
        guard steps[step].match == .asOf else { return uniqueKey(step: step) != group.identity }
        // Different counts of nanoseconds can be the same microsecond.
        let isExact = group.features.contains { $0.name == group.eventTime && $0.type != .bigint }
        let keys = steps[step].keys.map(\.right)
        return group.identity.contains { !keys.contains($0) && !($0 == group.eventTime && isExact) }
    }

    /// Columns that together tell all rows of the result apart.
    public var identity: [ColumnSource] {
        func sources(_ table: Int) -> [ColumnSource] {
            (tables[table].entityKey + tables[table].identity).withoutDuplicates.map { ColumnSource(table, $0) }
        }
        let addingRows = steps.indices.filter { index in
            let step = steps[index]
            let unique = uniqueKey(step: index)
            let repeats =
                [.all, .newest].contains(step.match) && unique.contains { !step.keys.map(\.right).contains($0) }
            return repeats || step.kind == .right || step.kind == .full
        }
        return sources(0) + addingRows.flatMap { sources($0 + 1) }
    }

    /// The column for a feature, whether the result has it or not.
    public func column(_ source: ColumnSource) -> PlanColumn {
        func declared(_ table: Int, _ name: String) -> FeatureType {
            (aggregates(of: table)?.first { $0.name == name }?.type)
                ?? tables[table].features.first { $0.name == name }?.type ?? .string
        }
        let type = declared(source.table, source.feature)
        let isWidened = steps.enumerated().contains { index, step in
            step.keys.contains { $0.isMerged && $0.left == source && declared(index + 1, $0.right) != type }
        }
        let prefix = source.table == 0 ? nil : steps[source.table - 1].prefix
        return PlanColumn((prefix ?? "") + source.feature, isWidened ? .bigint : type, source)
    }

    /// The columns of the result, followed by the columns for all features.
    public var knownColumns: [PlanColumn] {
        columns
            + tables.indices.flatMap { table in featureNames(of: table).map { column(ColumnSource(table, $0)) } }
    }

    /// The features that a table offers. Those of a window are its aggregates.
    func featureNames(of table: Int) -> [String] {
        aggregates(of: table)?.map(\.name) ?? tables[table].features.map(\.name)
    }

    private func aggregates(of table: Int) -> [Aggregate]? { table == 0 ? nil : steps[table - 1].aggregates }

    /// The columns that the result or a later step needs.
    public func carried(afterSteps count: Int) -> [ColumnSource] {
        (columns.map(\.source) + steps[count...].flatMap { $0.keys.map(\.left) }).filter { $0.table <= count }
            .withoutDuplicates
    }
}

extension FeatureGroup {
    /// The primary key without the event time: the features that name the thing whose state changes over time.
    public var entityKey: [String] { primaryKey.filter { $0 != eventTime } }
}

/// The files of one table. Of rows with the same identity, the later file wins.
public struct JoinInput: Sendable {
    /// It has the features and the column `_hops_commit`.
    public var snapshot: String?
    /// Oldest first. These files have only the features.
    public var commits: [(id: Int64, path: String)]
}

/// A join for an engine other than DuckDB.
public struct JoinTask: Sendable {
    public var plan: JoinPlan
    /// One for each table of the plan.
    public var inputs: [JoinInput]
    /// The time of the run, for `JoinStep.Match.newest`.
    public var time: Timestamp
}

public enum EngineName: String, Codable, CaseIterable, Sendable { case duckdb, spark }

extension Sequence where Element: Hashable {
    /// Keeps the first of equal elements.
    public var withoutDuplicates: [Element] {
        var seen: Set<Element> = []
        return filter { seen.insert($0).inserted }
    }
}
