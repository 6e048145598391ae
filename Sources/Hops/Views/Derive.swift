// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
public import HopsStorage

/// The `source` of a derived group.
struct Derivation: Codable {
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
    // The rows that only a RIGHT or FULL join adds have no time of the base.
    let keepsRightRows = groups.joins.contains { [.right, .full].contains($0.clause.spec.kind) }
    let eventTime = request.eventTime ?? (request.primaryKey != nil && keepsRightRows ? nil : groups.base.eventTime)
    let plan = try JoinPlan(
        base: groups.base, joins: groups.joins, features: Name.list(request.features ?? [], of: "feature"),
        required: primaryKey + [eventTime].compactMap { $0.map(Name.folded) })
    var group = try FeatureGroup(
        name: request.name, version: request.version ?? 1, features: plan.columns.map { Feature($0.name, $0.type) },
        primaryKey: primaryKey, eventTime: eventTime, online: request.onlineEnabled ?? false,
        ttlSeconds: request.ttlSeconds)
    let clock = plan.columns.first { $0.name == group.eventTime }?.source
    if let clock, plan.isEventTime(clock) { try group.setTimeUnit(plan.tables[clock.table].timeUnit) }
    try requireUnused(FeatureGroup.self, group.reference, in: context.store)
    group.type = .derived
    group.parents = plan.tables.map(\.reference).withoutDuplicates
    group.description =
        request.description ?? "Derived from " + group.parents.map(\.description).joined(separator: ", ")
    group.source = try Value(encoding: Derivation(plan))
    // Without an event time, the group is a snapshot, which views without times can use.
    if eventTime != nil, let leak = try context.store.leak(in: group) { throw leak }
    let batch = try runner.derivedRows(of: group, engine: request.engine, in: context)
    var created = try context.create(group, parents: plan.tables.map(\.id), rows: batch)
    created.numRows = batch.rows
    return DeriveReply(group: created, warnings: groups.warnings + context.warnings)
}

extension FeatureStore {
    /// Commit IDs grow across all groups, so a parent with a greater one was written after the derived group.
    func outdatedWarnings(for group: FeatureGroup) throws -> [String] {
        var (warnings, pending, seen): ([String], [FeatureGroup], Set<Int64>) = ([], [group], [])
        while let group = pending.popLast() {
            guard group.type == .derived, seen.insert(group.id).inserted else { continue }
            let (last, parents) = try (head(of: group), group.parents.map { try get(FeatureGroup.self, $0) })
            let changed = try parents.filter { try head(of: $0) > last }.map(\.reference.description)
            pending += parents
            guard !changed.isEmpty else { continue }
            warnings.insert(
                "the derived group \(group.reference) lacks the latest rows of \(changed.joined(separator: ", ")); "
                    + "`hops fg materialize \(group.name) --version \(group.version)` updates it", at: 0)
        }
        return warnings
    }

    /// An error if a derived group can give a row of a plan values from after its time.
    /// - Parameter entities: the table that gives the rows their times instead of the first group.
    public func leak(in plan: JoinPlan, entities: EntityTable? = nil) throws -> HopsError? {
        guard (plan.tables[0].eventTime ?? entities?.timeColumn) != nil else { return nil }
        return try plan.tables.compactMap(leak).first
    }

    /// A derived group is safe if its event time is the one that its joins were made at, or the only one among its
    /// parents.
    fileprivate func leak(in group: FeatureGroup) throws -> HopsError? {
        guard let (source, tables) = try derivation(of: group) else { return nil }
        let timed = tables.indices.filter { tables[$0].eventTime != nil }
        let clock = source.features.first { $0.name == group.eventTime }?.source
        guard let first = timed.first,
            clock != ColumnSource(first, tables[first].eventTime ?? "") || (first > 0 && timed.count > 1)
        else { return try tables.withoutDuplicates.compactMap(leak).first }
        let late = tables[clock?.table == first && first > 0 ? timed[timed.count - 1] : first]
        return HopsError(
            .invalid,
            "the derived group \(group.reference) does not keep the event time of \(late.reference), so joins with "
                + "it can give a label values from after its time",
            hint: "join `\(late.name)` in the feature view instead")
    }

    /// The features that tell when a group's values became known: its event time, and those that it was derived from.
    /// - Returns: each feature with a group that has it as its event time.
    func clocks(of group: FeatureGroup) throws -> [(feature: String, group: FeatureGroup)] {
        let own = group.eventTime.map { [(feature: $0, group: group)] } ?? []
        guard let (source, tables) = try derivation(of: group) else { return own }
        let inherited = try tables.map(clocks)
        return own
            + source.features.filter { $0.name != group.eventTime }.compactMap { column in
                inherited[column.source.table].first { $0.feature == column.source.feature }
                    .map { (column.name, $0.group) }
            }
    }

    func derivation(of group: FeatureGroup) throws -> (Derivation, [FeatureGroup])? {
        guard group.type == .derived, let source = try group.source?.decode(Derivation.self) else { return nil }
        return (source, try source.featureGroups.map { try get(FeatureGroup.self, $0) })
    }
}

extension JoinRunner {
    /// Joins the current rows of the parents of a derived group.
    public func derivedRows(of group: FeatureGroup, engine: EngineName? = nil, in context: StoreContext) throws -> Batch
    {
        guard let (source, tables) = try context.store.derivation(of: group) else {
            throw HopsError(.invalid, "feature group `\(group.name)` is not derived")
        }
        var plan = JoinPlan(tables: tables, steps: source.joins, columns: source.features)
        // A derived group whose key has a partition key asks for the rows of all partitions.
        plan.usesOldRules = plan.columns.contains {
            group.identity.contains($0.name) && tables[$0.source.table].partitionKey.contains($0.source.feature)
        }
        let query = try RowQuery(plan)
        context.progress(0.1, "joining")
        let sources = try context.currentRows(of: tables, compacting: true)
        let rows = try rows(of: query.plan, from: sources, at: .now, engine: engine, in: context)
        let joined = try context.saveScratch(query.sql(over: rows))
        context.progress(0.6, "writing \(joined.rows) rows")
        let batch = try context.prepare(parquet: joined.path, for: group)
        guard batch.rows == joined.rows else {
            throw HopsError(
                .invalid, "the join has \(joined.rows) rows, but only \(batch.rows) different keys",
                hint: "derive the group with --event-time or a longer --primary-key")
        }
        return batch
    }
}
