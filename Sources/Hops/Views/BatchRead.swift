// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

/// Reads a view from the offline store, for the rows of its first group or for a table of entities.
func readView(_ request: ReadViewRequest, with runner: JoinRunner, in context: StoreContext) throws -> ViewRows {
    let view = try context.store.oldest(FeatureView.self, Reference(request.name, version: request.version))
    guard request.limit ?? 0 >= 0 else { throw HopsError(.invalid, "the number of rows must not be negative") }
    let statistics = try context.store.statistics(of: view, datasetVersion: request.tdVersion)
    var plan = try context.store.plan(of: view, withLabels: request.withLabels ?? false)
    let groups = plan.tables
    var sources: [TableRows] = []
    if let file = request.entities {
        let entities = try readEntities(file, for: plan, request, context)
        (plan, sources) = (entities.plan, [entities.rows])
    } else if request.timeColumn != nil {
        throw HopsError(.invalid, "a time column needs a table of entities", hint: "add --entities")
    }
    let query = try RowQuery(plan, filter: request.filter, start: request.startTime, end: request.endTime)
    sources += try context.currentRows(of: groups, compacting: false)
    var rows = query.sql(
        over: try runner.rows(of: query.plan, from: sources, at: .now, engine: request.engine, in: context))
    if let limit = request.limit { rows += " LIMIT \(min(limit, 1 << 60))" }
    rows = try view.transformations.apply(to: rows, statistics: statistics, in: context)
    return ViewRows(result: try context.result(of: rows, format: request.format), warnings: context.warnings)
}

/// - Returns: the plan that looks up the entities, and the rows of its first table.
private func readEntities(
    _ file: FileReference, for plan: JoinPlan, _ request: ReadViewRequest, _ context: StoreContext
)
    throws -> (plan: JoinPlan, rows: TableRows)
{
    let eventTimes = plan.tables.compactMap { group in group.features.first { $0.name == group.eventTime } }
    // A key can have the name of another group's event time. It then keeps its type, and can also serve as the time.
    let plainKeys = plan.servingKeys.filter { !plan.isEventTime($0.source) }.map(\.field)
    let candidates =
        request.timeColumn.map { [Name.folded($0)] }
        ?? ([plan.tables[0].eventTime, "event_timestamp"].compactMap { $0 } + eventTimes.map(\.name)).withoutDuplicates
    let times = candidates.map { name in
        plainKeys.first { $0.name == name }
            ?? Field(name, eventTimes.first { $0.name == name }?.type.isInteger == true ? .bigint : .timestamp)
    }.filter { $0.type.isInteger || $0.type == .date || $0.type == .timestamp }
    let timeNames = times.map(\.name)
    let keys = plan.servingKeys.map(\.field).filter { !timeNames.contains($0.name) }
    let table = try readTable(
        file, fields: keys + times, required: plan.tables[0].entityKey, options: request.inputOptions, in: context)
    let time = timeNames.first { name in table.fields.contains { $0.name == name } }
    guard time != nil || (eventTimes.isEmpty && request.timeColumn == nil) else {
        throw HopsError(
            .invalid, "`\(file.name)` has no time column",
            hint: timeNames.isEmpty
                ? "choose a column of dates, timestamps or integers"
                : "add a column named " + timeNames.map { "`\($0)`" }.joined(separator: " or ")
                    + ", or choose a column with --time-column")
    }
    let numbered = "SELECT row_number() OVER () AS \(JoinPlan.rowColumn), * FROM \(Engine.parquet([table.path]))"
    return (try plan.lookingUp(table.fields, time: time), .query(numbered, rows: table.rows))
}
