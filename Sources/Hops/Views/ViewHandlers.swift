// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
public import HopsStorage

public func viewHandlers(spark: JoinEngine?) -> [Handler] {
    let runner = JoinRunner(spark: spark)
    return [
        Handler(ViewOperations.list) { _, context in try context.store.list(FeatureView.self) },
        Handler(ViewOperations.get) { try $1.store.get(FeatureView.self, $0) },
        Handler(ViewOperations.create, perform: create),
        Handler(ViewOperations.delete, perform: delete),
        Handler(ViewOperations.read) { try readView($0, with: runner, in: $1) },
        Handler(ViewOperations.vectors, perform: readVectors),
        Handler(
            ViewOperations.derive,
            jobName: { request, _ in
                "\(try Name.normalized(request.name, of: FeatureGroup.kind))_\(request.version ?? 1)_derive"
            }, perform: { try derive($0, with: runner, in: $1) }),
    ]
}

private func create(_ request: CreateViewRequest, _ context: StoreContext) throws -> FeatureView {
    let store = context.store
    let (name, version) = (try Name.normalized(request.name, of: FeatureView.kind), request.version ?? 1)
    try Name.checkVersion(version)
    let base = try store.get(FeatureGroup.self, request.featureGroup)
    let groups = try JoinedGroups(base: base.reference, joins: request.joins ?? [], in: store)
    let labels = try Name.list(request.labels ?? [], of: "label")
    let plan = try JoinPlan(
        base: base, joins: groups.joins, features: Name.list(request.features ?? [], of: "feature"),
        selection: .withJoinedGroups, required: labels)
    guard plan.columns.count > labels.count else {
        throw HopsError(.invalid, "a feature view needs at least one feature that is not a label")
    }
    let transformations = try Transformation.resolve(
        request.transformations ?? [], fields: plan.columns.map(\.field), in: store)
    let view = FeatureView(
        name: name, version: version, description: request.description ?? "", features: plan.columns, label: labels,
        featureGroups: plan.tables.map(\.reference), joins: plan.steps, transformations: transformations)
    var created = try store.create(view, parents: plan.tables.map(\.id) + transformations.parents)
    created.warnings = groups.warnings.isEmpty ? nil : groups.warnings
    return created
}

private func delete(_ request: Reference, _ context: StoreContext) throws -> [Reference] {
    let view = try context.store.get(FeatureView.self, request)
    let views = request.version == nil ? try context.store.list(FeatureView.self, name: view.name) : [view]
    try context.store.delete(views)
    return views.map(\.reference)
}
