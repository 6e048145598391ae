// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

extension FeatureStore {
    /// Gives the views over a group its new types. Call it on a `CatalogDraft`, so that all change together.
    /// - Throws: if a view or a derived group would get other values.
    public func followTypes(from old: FeatureGroup, to new: FeatureGroup) throws {
        let widened = zip(old.features, new.features).filter { $0.type != $1.type }.map(\.1.name)
        guard !widened.isEmpty else { return }
        for group in try list(FeatureGroup.self) {
            guard let (source, tables) = try derivation(of: group) else { continue }
            let used = source.features.map(\.source) + source.joins.keyColumns
            guard let column = used.first(where: { tables[$0.table].id == new.id && widened.contains($0.feature) })
            else { continue }
            throw HopsError(
                .conflict, "cannot widen `\(column.feature)`: the derived group \(group.reference) uses it",
                hint: "delete that group, widen the type, and derive the group again")
        }
        for view in try list(FeatureView.self) where view.featureGroups.contains(new.reference) {
            let after = try plan(of: view, withLabels: true)
            var before = after
            before.tables = after.tables.map { $0.id == new.id ? old : $0 }
            try update(view) { try $0.followTypes(from: before, to: after) }
        }
    }
}

extension FeatureView {
    fileprivate mutating func followTypes(from before: JoinPlan, to plan: JoinPlan) throws {
        var after = plan
        for step in joins.indices {
            after.steps[step].aggregates = try joins[step].aggregates?.map { aggregate in
                var aggregate = aggregate
                if let name = aggregate.feature?.name {
                    aggregate.feature = Field(name, try plan.tables[step + 1].feature(name).type)
                }
                return aggregate
            }
        }
        for source in joins.keyColumns {
            // The key of a window is a feature of its group, and not one of its aggregates.
            func type(in plan: JoinPlan) -> FeatureType {
                (try? plan.tables[source.table].feature(source.feature).type) ?? plan.column(source).type
            }
            try requireSameText(Field(source.feature, type(in: before)), as: type(in: after), "joins on it")
        }
        joins = after.steps
        for place in features.indices { features[place].type = after.column(features[place].source).type }
        var types: [String: FeatureType] = [:]
        for column in features { types[column.name] = column.type }
        requestValues = requestValues?.map { Field($0.name, types[$0.name] ?? $0.type) }
        for place in transformations.indices {
            let old = transformations[place]
            for (field, needs) in old.needs where needs.contains(.categories) || needs.contains(.commonest) {
                try requireSameText(field, as: types[field.name] ?? field.type, "takes its values as categories")
            }
            transformations[place].features = old.features.map { Field($0.name, types[$0.name] ?? $0.type) }
            for output in transformations[place].outputs() { types[output.name] = output.type }
        }
    }

    private func requireSameText(_ field: Field, as wider: FeatureType, _ use: String) throws {
        guard !field.type.keepsText(as: wider) else { return }
        throw HopsError(
            .conflict, "cannot change `\(field.name)` from \(field.type) to \(wider): feature view \(reference) \(use)",
            hint: FeatureType.keepsTextHint)
    }
}

extension [JoinStep] {
    /// The columns on both sides of all joins.
    fileprivate var keyColumns: [ColumnSource] {
        enumerated().flatMap { index, step in step.keys.flatMap { [$0.left, ColumnSource(index + 1, $0.right)] } }
    }
}
