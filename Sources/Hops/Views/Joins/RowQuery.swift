// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// Filters and orders the result of a plan. It is the part of a read that is the same for all engines.
public struct RowQuery: Sendable {
    /// The given plan, with the hidden columns that the other properties use.
    public private(set) var plan: JoinPlan
    /// The names of the columns of the given plan.
    public let names: [String]
    /// Columns that give the rows a total order.
    public private(set) var order: [String] = []
    /// A SQL expression for the event time of a row, in microseconds.
    public private(set) var time: String?
    /// A SQL condition for the rows to keep.
    public private(set) var condition = "true"

    /// The range of event times includes `start` and excludes `end`.
    public init(_ given: JoinPlan, filter: String? = nil, start: Timestamp? = nil, end: Timestamp? = nil) throws {
        (plan, names) = (given, given.columns.map(\.name))
        order = given.identity.map { include($0).name }
        var clock = given.tables[0]
        if let eventTime = clock.eventTime {
            let column = include(ColumnSource(0, eventTime))
            (clock.features, clock.eventTime) = ([Feature(column.name, column.type)], column.name)
            time = clock.eventMicrosecondsSQL()
        }
        if start != nil || end != nil { condition = try range(start, end) }
        guard let filter else { return }
        let known = given.knownColumns
        let matches = try RowFilter(parsing: filter).sql(nanIsNull: !given.usesOldRules) { name in
            guard let column = known.first(where: { $0.name == name }) else {
                throw HopsError(
                    .invalid, "invalid filter: there is no feature `\(name)`",
                    hint: HopsError.hint(for: name, among: given.columns.map(\.name)))
            }
            return include(column.source)
        }
        condition += " AND " + matches
    }

    /// A SQL condition for the rows from `start` up to, but not including, `end`.
    public func range(_ start: Timestamp?, _ end: Timestamp?) throws -> String {
        guard let time else {
            throw HopsError(
                .invalid, "cannot select rows by time: `\(plan.tables[0].name)` has no event time",
                hint: "create the feature group with --event-time")
        }
        if let start, let end, start >= end {
            throw HopsError(.invalid, "the start time \(start) is not before the end time \(end)")
        }
        let limits = [start.map { "\(time) >= \($0.microseconds)" }, end.map { "\(time) < \($0.microseconds)" }]
        return (["true"] + limits.compactMap { $0 }).joined(separator: " AND ")
    }

    /// The selected rows, in order.
    /// - Parameter rows: a query for the columns of `plan`.
    public func sql(over rows: String) -> String {
        "SELECT \(names.sqlNames) FROM (\(rows)) WHERE \(condition) ORDER BY \(order.sqlNames)"
    }

    private mutating func include(_ source: ColumnSource) -> Field {
        if let column = plan.columns.first(where: { $0.source == source }) { return column.field }
        var column = plan.column(source)
        column.name = "_hops_hidden_\(plan.columns.count)"
        plan.columns.append(column)
        return column.field
    }
}
