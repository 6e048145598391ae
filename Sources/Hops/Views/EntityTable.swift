// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

/// Describes a user's table of keys and times. It can also have request values, labels and any other columns.
public struct EntityTable: Codable, Sendable {
    /// The copy that a training dataset keeps. Readers of Parquet directories skip names that start with an underscore.
    public static let fileName = "_entities.parquet"

    public var columns: [Field]
    /// Nil if no group of the view has an event time.
    public var timeColumn: String?
    /// The unit of an integer time column. Nil for that of the event time with its name.
    public var timeUnit: TimeUnit?
    public var numRows: Int64

    /// - Parameter needsTimes: whether a row without a time would be lost.
    /// - Returns: the table and its scratch Parquet file, or nil without a file.
    public static func read(
        _ file: FileReference?, timeColumn: String?, options: InputOptions?, for view: FeatureView, plan: JoinPlan,
        needsTimes: Bool = false, in context: StoreContext
    ) throws -> (table: EntityTable, path: String)? {
        guard let file else {
            guard timeColumn != nil else { return nil }
            throw HopsError(.invalid, "a time column needs a table of entities", hint: "add --entities")
        }
        let eventTimes = plan.tables.compactMap { group in group.features.first { $0.name == group.eventTime } }
        let requested = view.requestValues ?? []
        // A key can have the name of another group's event time. It then keeps its type, and can also serve as the time.
        let plainKeys = plan.servingKeys.filter { !plan.isEventTime($0.source) }.map(\.field) + requested
        let candidates =
            timeColumn.map { [Name.folded($0)] }
            ?? ([plan.tables[0].eventTime, "event_timestamp"].compactMap { $0 } + eventTimes.map(\.name))
            .withoutDuplicates
        let times = candidates.map { name in
            plainKeys.first { $0.name == name }
                ?? Field(
                    name,
                    options?.timeUnit != nil || eventTimes.first { $0.name == name }?.type.isInteger == true
                        ? .bigint : .timestamp)
        }.filter { $0.type.isInteger || $0.type == .date || $0.type == .timestamp }
        let timeNames = times.map(\.name)
        let labels = plan.columns.filter { view.label.contains($0.name) }
        let others = ((plan.servingKeys + labels).map(\.field) + requested).filter { !timeNames.contains($0.name) }
        let table = try readTable(
            file, fields: others.withoutDuplicates + times, required: requested.map(\.name), options: options,
            in: context)
        let time = timeNames.first { name in table.fields.contains { $0.name == name } }
        guard time != nil || (eventTimes.isEmpty && timeColumn == nil) else {
            throw HopsError(
                .invalid, "`\(file.name)` has no time column",
                hint: timeNames.isEmpty
                    ? "choose a column of dates, timestamps or integers"
                    : "add a column named " + timeNames.map { "`\($0)`" }.joined(separator: " or ")
                        + ", or choose a column with --time-column")
        }
        let missing = try time.map {
            try checkTimes(in: table, column: $0, of: file, isChosen: timeColumn != nil, in: context)
        }
        if let time, let missing, missing > 0 {
            let problem = "`\(time)` is null in \(missing) of \(table.rows) rows of `\(file.name)`"
            guard !needsTimes else {
                throw HopsError(
                    .invalid, "\(problem), so no split by time has them", hint: "give them a time, or remove them")
            }
            context.warn("\(problem); they match no row with an event time, and their windows are empty")
        }
        return (
            EntityTable(columns: table.fields, timeColumn: time, timeUnit: options?.timeUnit, numRows: table.rows),
            table.path
        )
    }

    /// A table that is cut from events often has the time of the prediction and the later time of the outcome.
    /// Reading the features at the wrong one would leak.
    /// - Returns: the number of rows without a time.
    private static func checkTimes(
        in table: InputTable, column: String, of file: FileReference, isChosen: Bool, in context: StoreContext
    ) throws -> Int64 {
        let both = table.fields.filter { !isChosen && [column, "event_timestamp"].contains($0.name) }
        let texts = both.map { $0.name.sqlName + ($0.type.isInteger ? "" : "::TIMESTAMP") + "::VARCHAR" }
        let differs = both.count == 2 ? texts.joined(separator: " IS DISTINCT FROM ") : "false"
        let counts = try context.engine.run(
            """
            SELECT count(*) FILTER (\(differs)) AS different, count(*) - count(\(column.sqlName)) AS missing
            FROM \(Engine.parquet([table.path]))
            """
        ).first
        guard counts?["different"]?.integer == 0 else {
            throw HopsError(
                .invalid,
                "`\(file.name)` has two columns of times that differ: `\(both[0].name)` and `\(both[1].name)`",
                hint: "keep only the time of the prediction, or choose it with --time-column")
        }
        return counts?["missing"]?.integer ?? 0
    }
}
