// SPDX-License-Identifier: Apache-2.0
public import HopsModel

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

    /// A plan whose first table is a table of entities. It has `fields` and `rowColumn`.
    ///
    /// A serving key and the time take the place of the column with their name. Other fields are passed through.
    /// - Parameter time: the field that all groups are read as of. Without it, the newest rows are read.
    public func lookingUp(_ fields: [Field], time: String?) throws(HopsError) -> JoinPlan {
        var entities = try FeatureGroup(name: "entities", features: [Feature("id", .bigint)], primaryKey: ["id"])
        entities.features[0].name = Self.rowColumn
        entities.features += fields.map { Feature($0.name, $0.type) }
        entities.eventTime = time
        var given: [ColumnSource: String] = [:]
        for key in servingKeys where fields.contains(where: { $0.name == key.name }) {
            // The time selects the row that was valid then. It does not have to equal that row's event time.
            if key.name != time || !isEventTime(key.source) { given[key.source] = key.name }
        }
        func moved(_ source: ColumnSource) -> ColumnSource {
            given[source].map { ColumnSource(0, $0) } ?? ColumnSource(source.table + 1, source.feature)
        }
        var plan = JoinPlan(tables: [entities] + tables, steps: [], columns: [])
        for (table, group) in tables.enumerated() {
            var step = table == 0 ? JoinStep(kind: .left, keys: [], match: .newest) : steps[table - 1]
            // Only the given entities are returned, so rows that exist on the right side alone do not count.
            step.kind = step.kind == .left || step.kind == .full ? .left : .inner
            step.keys = step.keys.map { JoinKey(left: moved($0.left), right: $0.right) }
            step.keys += openKeys(table).filter { given[$0] != nil }.map { JoinKey(left: moved($0), right: $0.feature) }
            if group.eventTime == nil {
                step.match = .newest
            } else if step.match != .all {
                step.match = time == nil ? .newest : .asOf
            } else if time != nil, group.ttlSeconds != nil {
                // The keys name one row, but that row expires as it does in the online store.
                step.match = .asOf
            }
            plan.steps.append(step)
        }
        let names = Set(columns.map(\.name))
        plan.columns = fields.filter { !names.contains($0.name) }.map { plan.column(ColumnSource(0, $0.name)) }
        for column in columns {
            if !fields.contains(where: { $0.name == column.name }) {
                plan.columns.append(PlanColumn(column.name, column.type, moved(column.source)))
            } else if given[column.source] != nil || column.name == time {
                plan.columns.append(plan.column(ColumnSource(0, column.name)))
            } else {
                throw HopsError(
                    .invalid, "the entities have a column `\(column.name)`, which is also a feature of the view",
                    hint: "remove or rename that column")
            }
        }
        return plan
    }

    public func isEventTime(_ source: ColumnSource) -> Bool { tables[source.table].eventTime == source.feature }

    /// The features of a table's primary key that its join does not match.
    public func openKeys(_ table: Int) -> [ColumnSource] {
        let matched = table == 0 ? [] : steps[table - 1].keys.map(\.right)
        return tables[table].primaryKey.filter { !matched.contains($0) }.map { ColumnSource(table, $0) }
    }
}
