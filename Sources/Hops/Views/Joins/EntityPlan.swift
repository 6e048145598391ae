// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// Plans that look up given entities. Batch reads and online reads both run them, which keeps their values equal.
extension JoinPlan {
    /// The column of an entity table that numbers its rows.
    public static let rowColumn = "_hops_row"

    /// The columns that an entity may give: the primary key of the first group, the left columns of the joins, and
    /// the parts of other primary keys that no join supplies.
    public var servingKeys: [PlanColumn] {
        let known = knownColumns
        let sources = steps.flatMap { $0.keys.map(\.left) } + tables.indices.flatMap(openKeys)
        return sources.withoutDuplicates.map(column).filter { key in
            known.first { $0.name == key.name }?.source == key.source
        }
    }

    /// A plan whose first table is a table of entities. It has `rowColumn`, `fields`, and `ReadTime.column` if the
    /// first group has an event time. That group is left out if the entities lack its key and nothing needs it.
    ///
    /// A serving key, a request value, a label and the time take the place of the column with their name. Other
    /// fields are passed through.
    /// - Parameter time: the field that all groups are read as of. Without it, the newest rows are read.
    func lookingUp(_ fields: [Field], time: String?, unit: TimeUnit? = nil, for view: FeatureView) throws(HopsError)
        -> JoinPlan
    {
        let entities = try entityGroup(fields, time: time, unit: unit)
        let names = Set(fields.map(\.name))
        var given: [ColumnSource: String] = [:]
        for key in servingKeys where names.contains(key.name) {
            // The time selects the row that was valid then. It does not have to equal that row's event time.
            if key.name != time || !isEventTime(key.source) { given[key.source] = key.name }
        }
        let supplied = names.intersection(view.label + (view.requestValues ?? []).map(\.name))
        for column in columns where supplied.contains(column.name) && column.name != time {
            given[column.source] = column.name
        }
        let leftKeys = steps.flatMap { $0.keys.map(\.left) }
        var needed = Set((columns.filter { $0.name != time }.map(\.source) + leftKeys).filter { $0.table == 0 })
            .subtracting(given.keys)
        let hasKey = tables[0].entityKey.allSatisfy { given[ColumnSource(0, $0)] != nil }
        // A group of labels has no row for a new prediction, whose time is the time of the read.
        if let clock = ReadTime(tables[0]), !clock.needsStoredTime, case let source = ColumnSource(0, clock.field.name),
            needed == [source], !leftKeys.contains(source), !hasKey || (!tables[0].onlineEnabled && !steps.isEmpty)
        {
            (given[source], needed) = (ReadTime.column, [])
        }
        let skipped = hasKey || !needed.isEmpty ? 0 : 1
        func moved(_ source: ColumnSource) -> ColumnSource {
            given[source].map { ColumnSource(0, $0) } ?? ColumnSource(source.table + 1 - skipped, source.feature)
        }
        var plan = JoinPlan(tables: [entities] + tables[skipped...], steps: [], columns: [])
        for (table, group) in tables.enumerated().dropFirst(skipped) {
            var step = table == 0 ? JoinStep(kind: .left, keys: [], match: .newest) : steps[table - 1]
            // Only the given entities are returned, so rows that exist on the right side alone do not count.
            step.kind = step.kind == .left || step.kind == .full ? .left : .inner
            step.keys = step.keys.map { JoinKey(left: moved($0.left), right: $0.right) }
            step.keys += openKeys(table).filter { given[$0] != nil }.map { JoinKey(left: moved($0), right: $0.feature) }
            if group.eventTime == nil {
                step.match = .newest
            } else if step.match == .newest || step.match == .asOf {
                step.match = time == nil ? .newest : .asOf
            } else if step.match == .all, time != nil, group.ttlSeconds != nil {
                // The keys name one row, but that row expires as it does in the online store.
                step.match = .asOf
            }
            plan.steps.append(step)
        }
        let unstored = view.unstoredValues.map(\.name)
        let ownNames = Set(columns.map(\.name) + unstored)
        plan.columns = fields.filter { !ownNames.contains($0.name) }.map { plan.column(ColumnSource(0, $0.name)) }
        for column in columns {
            if !names.contains(column.name) {
                plan.columns.append(PlanColumn(column.name, column.type, moved(column.source)))
            } else if given[column.source] != nil || column.name == time {
                plan.columns.append(plan.column(ColumnSource(0, column.name)))
            } else {
                throw HopsError(
                    .invalid, "the entities have a column `\(column.name)`, which is also a feature of the view",
                    hint: "remove or rename that column, or create the view with --request \(column.name)")
            }
        }
        plan.columns += unstored.map { plan.column(ColumnSource(0, $0)) }
        return plan
    }

    private func entityGroup(_ fields: [Field], time: String?, unit: TimeUnit?) throws(HopsError) -> FeatureGroup {
        var entities = try FeatureGroup(name: "entities", features: [Feature("id", .bigint)], primaryKey: ["id"])
        entities.features[0].name = Self.rowColumn
        entities.features += fields.map { Feature($0.name, $0.type) }
        if let clock = ReadTime(tables[0]) { entities.features.append(Feature(ReadTime.column, clock.field.type)) }
        entities.eventTime = time
        if entities.hasIntegerEventTime {
            try entities.setTimeUnit(unit ?? (tables.first { $0.eventTime == time } ?? tables[0]).timeUnit)
        }
        return entities
    }

    public func isEventTime(_ source: ColumnSource) -> Bool { tables[source.table].eventTime == source.feature }

    /// The features of a table's primary key that its join does not match.
    public func openKeys(_ table: Int) -> [ColumnSource] {
        guard table == 0 || steps[table - 1].match != .window else { return [] }
        let matched = table == 0 ? [] : steps[table - 1].keys.map(\.right)
        return tables[table].primaryKey.filter { !matched.contains($0) }.map { ColumnSource(table, $0) }
    }
}
