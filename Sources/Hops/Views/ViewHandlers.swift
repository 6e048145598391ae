// SPDX-License-Identifier: Apache-2.0
internal import BaseText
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
        Handler(ViewOperations.verify, perform: verify),
        Handler(
            ViewOperations.derive,
            jobName: { request, _ in
                "\(try Name.normalized(request.name, of: FeatureGroup.kind))_\(request.version ?? 1)_derive"
            }, perform: { try derive($0, with: runner, in: $1) }),
    ]
}

private func create(_ request: CreateViewRequest, _ context: StoreContext) throws -> FeatureView {
    let store = context.store
    let view = try makeView(request, in: store)
    let plan = try store.plan(of: view, withLabels: true)
    if let fault = try plan.ttlFault ?? store.leak(in: plan) { throw fault }
    var stored = view
    stored.warnings = nil
    var created = try store.create(stored, parents: plan.tables.map(\.id) + view.transformations.parents)
    do { for window in try store.windowTables(of: created) { try window.sync(in: context) } } catch {
        context.warn(
            "the first online read loads the windows, because this failed: \(HopsError(wrapping: error).message)")
    }
    let warnings = (view.warnings ?? []) + context.warnings
    created.warnings = warnings.nonEmpty
    return created
}

/// Resolves a definition. It stores nothing.
public func makeView(_ request: CreateViewRequest, in store: FeatureStore) throws -> FeatureView {
    let (name, version) = (try Name.normalized(request.name, of: FeatureView.kind), request.version ?? 1)
    try Name.checkVersion(version)
    let base = try store.get(FeatureGroup.self, request.featureGroup)
    let groups = try JoinedGroups(
        base: base.reference, joins: request.joins ?? [], windows: request.windows ?? [], in: store)
    let labels = try Name.list(request.labels ?? [], of: "label")
    let requested = try (request.requestValues ?? []).flatMap { $0.splitOutsideBrackets(at: ",") }.map { text in
        let feature = try Feature.list(parsing: [text])[0]
        return (name: feature.name, type: text.containsBytes(":") ? feature.type : nil)
    }
    let plan = try JoinPlan(
        base: base, joins: groups.joins, windows: groups.windows,
        features: Name.list(request.features ?? [], of: "feature"),
        selection: request.exactJoins == true ? .withWindows : .withJoinedGroups, required: labels,
        requested: requested.map(\.name))
    _ = try Name.list(requested.map(\.name), of: "request value")
    let values = try requested.map { try requestValue($0.name, $0.type, in: plan, labels: labels) }
    var view = FeatureView(
        name: name, version: version, description: request.description ?? "", features: plan.columns, label: labels,
        featureGroups: plan.tables.map(\.reference), joins: plan.steps, transformations: [],
        requestValues: values.nonEmpty)
    guard !view.inputFields.isEmpty else {
        throw HopsError(.invalid, "a feature view needs at least one feature that is not a label")
    }
    view.transformations = try Transformation.resolve(
        request.transformations ?? [], fields: plan.columns.map(\.field) + view.unstoredValues, in: store)
    (view.isStrict, view.warnings) = (true, groups.warnings)
    return view
}

private func requestValue(_ name: String, _ type: FeatureType?, in plan: JoinPlan, labels: [String]) throws -> Field {
    guard let column = plan.columns.first(where: { $0.name == name }) else {
        guard let type else {
            throw HopsError(
                .invalid, "the request value `\(name)` is not a feature of the view",
                hint: "if no group has it, give its type, as in \(name):double")
        }
        return Field(name, type)
    }
    guard type ?? column.type == column.type else {
        throw HopsError(
            .invalid, "the request value `\(name)` is a feature of the type \(column.type)", hint: "leave out the type")
    }
    guard !labels.contains(name) else { throw HopsError(.invalid, "the label `\(name)` cannot be a request value") }
    guard !plan.isEventTime(column.source) else {
        throw HopsError(
            .invalid, "the event time `\(name)` cannot be a request value",
            hint: "leave it out; transformations get the time of the request for the event time of the first group")
    }
    return column.field
}

private func delete(_ request: Reference, _ context: StoreContext) throws -> [Reference] {
    let view = try context.store.get(FeatureView.self, request)
    let views = request.version == nil ? try context.store.list(FeatureView.self, name: view.name) : [view]
    let windows = try views.flatMap(context.store.windowTables)
    try context.store.delete(views)
    for window in windows { try context.store.online.drop(window.table) }
    return views.map(\.reference)
}
