// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
public import HopsStorage

/// The `source` of a derived group.
private struct Derivation: Codable {
    /// The joins, for people.
    var summary: String
    var featureGroups: [Reference]
    var joins: [JoinStep]
    var features: [PlanColumn]

    init(_ plan: JoinPlan) {
        (featureGroups, joins, features) = (plan.tables.map(\.reference), plan.steps, plan.columns)
        let steps = zip(joins, featureGroups.dropFirst()).map { $0.summary(joining: $1, among: plan.steps) }
        summary = ([featureGroups[0].description] + steps).joined(separator: " ")
    }
}

/// Creates a group with the rows of a join. If any step fails, no group is created.
func derive(_ request: DeriveRequest, with runner: JoinRunner, in context: StoreContext) throws -> DeriveReply {
    guard !request.joins.isEmpty else { throw HopsError(.invalid, "a derived group needs a join", hint: "add --join") }
    let groups = try JoinedGroups(base: request.base, joins: request.joins, in: context.store)
    let primaryKey = try Name.list(request.primaryKey ?? groups.base.primaryKey, of: "feature")
    let eventTime = request.eventTime ?? (request.primaryKey == nil ? groups.base.eventTime : nil)
    let plan = try JoinPlan(
        base: groups.base, joins: groups.joins, features: Name.list(request.features ?? [], of: "feature"),
        required: primaryKey + [eventTime].compactMap { $0.map(Name.folded) })
    var group = try FeatureGroup(
        name: request.name, version: request.version ?? 1, features: plan.columns.map { Feature($0.name, $0.type) },
        primaryKey: primaryKey, eventTime: eventTime, online: request.onlineEnabled ?? false,
        ttlSeconds: request.ttlSeconds)
    try requireUnused(FeatureGroup.self, group.reference, in: context.store)
    group.type = .derived
    group.parents = plan.tables.map(\.reference).withoutDuplicates
    group.description =
        request.description ?? "Derived from " + group.parents.map(\.description).joined(separator: ", ")
    group.source = try Value(encoding: Derivation(plan))
    let (batch, warnings) = try runner.derivedRows(of: group, engine: request.engine, in: context)
    var created = try context.create(group, parents: plan.tables.map(\.id), rows: batch)
    created.numRows = batch.rows
    return DeriveReply(group: created, warnings: groups.warnings + warnings + context.warnings)
}

extension JoinRunner {
    /// Joins the current rows of the parents of a derived group.
    public func derivedRows(of group: FeatureGroup, engine: EngineName? = nil, in context: StoreContext) throws -> (
        batch: Batch, warnings: [String]
    ) {
        guard group.type == .derived, let source = try group.source?.decode(Derivation.self) else {
            throw HopsError(.invalid, "feature group `\(group.name)` is not derived")
        }
        let tables = try source.featureGroups.map { try context.store.get(FeatureGroup.self, $0) }
        let query = try RowQuery(JoinPlan(tables: tables, steps: source.joins, columns: source.features))
        context.progress(0.1, "joining")
        let sources = try context.currentRows(of: tables, compacting: true)
        let rows = try rows(of: query.plan, from: sources, at: .now, engine: engine, in: context)
        // Of rows with one identity the last is kept, so the newest must come last.
        let order = [query.time].compactMap { $0 } + query.order.map(\.sqlName)
        let joined = try context.saveScratch(
            "SELECT \(query.names.sqlNames) FROM (\(rows)) ORDER BY \(order.joined(separator: ", "))")
        context.progress(0.6, "writing \(joined.rows) rows")
        let batch = try context.prepare(parquet: joined.path, for: group)
        let loss =
            "the join has \(joined.rows) rows, but only \(batch.rows) are kept, because the others repeat their key; "
            + "to keep all, derive the group with --event-time or a longer --primary-key"
        return (batch, batch.rows < joined.rows ? [loss] : [])
    }
}
