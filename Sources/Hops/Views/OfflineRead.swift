// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
public import HopsStorage

/// Reads a view from the offline store, for the rows of its first group or for a table of entities. Batch reads,
/// training datasets and `fv verify` all use it.
public struct OfflineRead {
    public let query: RowQuery
    private let view: FeatureView
    /// A read without labels computes nothing from them, even if the entities have them.
    private let transformations: [Transformation]
    private let entities: EntityTable?
    private let clock: ReadTime?
    /// The expression that transformations get instead of the stored event time.
    private var timeInput: (name: String, sql: String)?

    /// Checks the entities, the filter and the times against the view.
    /// - Parameter plan: the plan of the view.
    public init(
        _ view: FeatureView, plan: JoinPlan, entities: EntityTable?, filter: String? = nil, start: Timestamp? = nil,
        end: Timestamp? = nil
    ) throws {
        (self.view, self.entities, clock) = (view, entities, ReadTime(plan.tables[0]))
        transformations = view.transformations.applicable(to: plan.columns.map(\.field) + view.unstoredValues)
        guard let entities else {
            if let value = view.unstoredValues.first {
                throw HopsError(
                    .invalid, "no feature group has the request value `\(value.name)` of \(view.reference)",
                    hint: "give a table with the keys, times and request values with --entities")
            }
            query = try RowQuery(plan, filter: filter, start: start, end: end)
            return
        }
        let lookup = try plan.lookingUp(entities.columns, time: entities.timeColumn, unit: entities.timeUnit, for: view)
        let names = entities.columns.map(\.name)
        if lookup.tables.count > plan.tables.count,
            let key = plan.tables[0].entityKey.first(where: { !names.contains($0) })
        {
            throw HopsError(
                .invalid, "the entities lack the key `\(key)` of feature group `\(plan.tables[0].name)`",
                hint: "add a column with that name")
        }
        query = try RowQuery(lookup, filter: filter, start: start, end: end)
        if let clock = view.transformedTime(of: plan.tables[0]), query.names.contains(clock.field.name),
            clock.field.name == entities.timeColumn || !names.contains(clock.field.name),
            let time = lookup.tables[0].eventMicrosecondsSQL()
        {
            timeInput = (clock.field.name, clock.sql(microseconds: time, stored: clock.field.name.sqlName))
        }
    }

    /// A query for the columns of `query.plan`, before the filter and in no particular order.
    /// - Parameters:
    ///   - groups: the rows of each group of the view.
    ///   - entitiesPath: the Parquet file of the entities, if there are any.
    public func rows(
        from groups: [TableRows], entitiesPath: String?, at time: Timestamp, engine: EngineName?,
        with runner: JoinRunner, in context: StoreContext
    ) throws -> String {
        var sources = groups
        if let entities, let entitiesPath {
            // The window function reads the file on one thread, but a column of this name hides the reader's numbers.
            let isHidden = entities.columns.contains { $0.name == "file_row_number" }
            var cells = ["\(isHidden ? "row_number() OVER ()" : "file_row_number + 1") AS \(JoinPlan.rowColumn)", "*"]
            if let clock, let microseconds = query.plan.tables[0].eventMicrosecondsSQL() {
                cells.append("\(clock.sql(microseconds: microseconds)) AS \(ReadTime.column)")
            }
            let numbered = "SELECT \(cells.joined(separator: ", ")) FROM \(Engine.parquet([entitiesPath]))"
            sources = [.query(numbered, rows: entities.numRows)] + groups.suffix(query.plan.steps.count)
        }
        return try runner.rows(of: query.plan, from: sources, at: time, engine: engine, in: context)
    }

    /// Computes the statistics that the transformations need.
    /// - Parameter rows: a query for the columns `query.names` of the training split.
    public func fit(on rows: String, in context: StoreContext) throws -> TransformationStatistics {
        try transformations.fit(on: inputs(rows), for: view, usesOldRules: query.plan.usesOldRules, in: context)
    }

    /// A query for the transformed rows, in the same order.
    public func transform(_ rows: String, statistics: TransformationStatistics, in context: StoreContext) throws
        -> String
    {
        let result = try transformations.apply(
            to: inputs(rows), for: view, statistics: statistics, usesOldRules: query.plan.usesOldRules,
            in: context)
        guard let name = timeInput?.name else { return result }
        let isKept = try context.engine.columns(of: result).contains { $0.name == name }
        let restored = isKept ? " REPLACE (_hops_stored_time AS \(name.sqlName))" : ""
        return "SELECT * EXCLUDE (_hops_stored_time)\(restored) FROM (\(result)\n)"
    }

    private func inputs(_ rows: String) -> String {
        guard let (name, sql) = timeInput else { return rows }
        return "SELECT * REPLACE (\(sql) AS \(name.sqlName)), \(name.sqlName) AS _hops_stored_time FROM (\(rows)\n)"
    }
}

func readView(_ request: ReadViewRequest, with runner: JoinRunner, in context: StoreContext) throws -> ViewRows {
    let view = try context.store.oldest(FeatureView.self, request.reference)
    guard request.limit ?? 0 >= 0 else { throw HopsError(.invalid, "the number of rows must not be negative") }
    let statistics = try context.store.statistics(of: view, datasetVersion: request.tdVersion)
    statistics.warning.map(context.warn)
    let plan = try context.store.plan(of: view, withLabels: request.withLabels ?? false)
    let entities = try EntityTable.read(
        request.entities, timeColumn: request.timeColumn, options: request.inputOptions, for: view, plan: plan,
        in: context)
    if let leak = try context.store.leak(in: plan, entities: entities?.table) { try view.report(leak, in: context) }
    let read = try OfflineRead(
        view, plan: plan, entities: entities?.table, filter: request.filter, start: request.startTime,
        end: request.endTime)
    var rows = read.query.sql(
        over: try read.rows(
            from: context.currentRows(of: plan.tables, compacting: false), entitiesPath: entities?.path, at: .now,
            engine: request.engine, with: runner, in: context))
    if let limit = request.limit { rows += " LIMIT \(min(limit, 1 << 60))" }
    rows = try read.transform(rows, statistics: statistics.values, in: context)
    var result = try context.result(of: rows, format: request.format, isCompressed: request.compressed ?? true)
    let labels = view.transformations.columns(from: view.label, statistics: statistics.values)
    result.inputColumns = view.modelInputs(statistics: statistics.values).map(\.name)
    result.labelColumns = request.withLabels == true ? result.columns.map(\.name).filter(labels.contains) : []
    return ViewRows(result: result, warnings: context.warnings)
}
