// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
public import HopsStorage
public import HopsViews

public func datasetHandlers(spark: JoinEngine?) -> [Handler] {
    let runner = JoinRunner(spark: spark)
    return [
        Handler(DatasetOperations.list) { request, context in
            try context.store.datasets(of: context.store.get(FeatureView.self, request)).map(context.store.located)
        },
        Handler(DatasetOperations.get) { try $1.store.dataset($0) },
        Handler(DatasetOperations.create) { try create($0, computingWith: nil, in: $1) },
        Handler(
            DatasetOperations.compute,
            jobName: { try $1.jobName("create_fv_td", for: FeatureView.self, $0.reference) },
            perform: { try compute($0, with: runner, in: $1) }),
        Handler(DatasetOperations.read) { try read($0, with: runner, in: $1) },
        Handler(DatasetOperations.delete) { request, context in
            var dataset = try context.store.dataset(request)
            let view = try context.store.view(request)
            let wasDefault = try context.store.defaultDataset(of: view)?.id == dataset.id
            try context.store.delete([dataset])
            if wasDefault, let next = try context.store.defaultDataset(of: view) {
                dataset.warnings = [
                    "reads of \(view.reference) without --td-version now use the statistics of training dataset \(next.version)"
                ]
            }
            return dataset
        },
    ]
}

extension FeatureStore {
    fileprivate func view(_ request: some RecordRequest) throws -> FeatureView {
        try get(FeatureView.self, request.reference)
    }

    fileprivate func dataset(_ request: DatasetReference) throws -> TrainingDataset {
        located(try dataset(of: view(request), version: request.tdVersion))
    }

    fileprivate func located(_ dataset: TrainingDataset) -> TrainingDataset {
        var dataset = dataset
        dataset.location = directory(of: dataset)
        return dataset
    }
}

private func makeDataset(_ request: DatasetRequest, of view: FeatureView) throws -> TrainingDataset {
    var dataset = TrainingDataset(of: view, readTime: .now)
    if let version = request.tdVersion { try Name.checkVersion(version) }
    guard let format = TrainingDataset.Format(rawValue: request.dataFormat?.lowercased() ?? "parquet") else {
        throw HopsError(
            .invalid, "the format `\(request.dataFormat ?? "")` is not supported", hint: "use parquet or csv")
    }
    (dataset.version, dataset.dataFormat, dataset.description) = (
        request.tdVersion ?? 0, format, request.description ?? ""
    )
    (dataset.filter, dataset.startTime, dataset.endTime) = (request.filter, request.startTime, request.endTime)
    dataset.splits = try [Split](parsing: request.splits ?? [])
    dataset.seed = request.seed ?? Int64.random(in: 0..<1 << 31)
    dataset.engine = request.engine ?? .duckdb
    return dataset
}

/// Records the current commits. The record and its files appear together, or not at all.
/// - Parameter runner: nil leaves the rows to a later computation.
private func create(_ request: DatasetRequest, computingWith runner: JoinRunner?, in context: StoreContext) throws
    -> TrainingDataset
{
    let view = try context.store.view(request)
    let plan = try context.store.plan(of: view, withLabels: true)
    var dataset = try makeDataset(request, of: view)
    let entities = try EntityTable.read(
        request.entities, timeColumn: request.timeColumn, options: request.inputOptions, for: view, plan: plan,
        needsTimes: dataset.splits.contains { $0.share == nil }, in: context)
    dataset.entities = entities?.table
    let computation = try DatasetComputation(dataset, of: view, plan: plan)
    let directory = try context.scratchPath()
    try Files.ensureDirectory(directory)
    if let entities { try Files.move(entities.path, to: "\(directory)/\(EntityTable.fileName)") }
    if let leak = try context.store.leak(in: plan, entities: entities?.table) { throw leak }
    if entities == nil, let fault = try plan.ttlFault ?? movedRows(of: plan.tables[0], in: context) {
        try view.report(fault, in: context)
    }
    context.progress(0.05, "compacting")
    for (table, rows) in try context.currentRows(of: plan.tables, compacting: runner != nil).enumerated() {
        var source = TrainingDataset.Source(featureGroup: view.featureGroups[table], commit: nil)
        if case .commit(let id) = rows { source.commit = id }
        if case .file(let path) = rows {
            try Files.write("\(directory)/\(TrainingDataset.sourceFile(table: table))") { writer in
                try Files.read(path) { try writer.write($0) }
            }
        }
        dataset.commits.append(source)
    }
    if let runner { try computation.write(&dataset, sources: directory, to: directory, with: runner, in: context) }
    let known = ((entities?.table.columns ?? []) + plan.columns.map(\.field) + dataset.columns).map(\.name)
        .withoutDuplicates
    dataset.label = (dataset.label + (request.labels ?? []).map(Name.folded)).withoutDuplicates
    if let unknown = dataset.label.first(where: { !known.contains($0) }) {
        throw HopsError(
            .invalid, "the label `\(unknown)` is not a column of the dataset",
            hint: HopsError.hint(for: unknown, among: known))
    }
    return try reply(
        context.store.create(dataset, parents: [view.id], owner: view.id, files: directory), of: view, context)
}

/// A row whose partition key changed is stored twice, and the first group gives a training row for each.
private func movedRows(of group: FeatureGroup, in context: StoreContext) throws -> HopsError? {
    let key = group.identity.filter { group.primaryKey.contains($0) || $0 == group.eventTime }
    guard key != group.identity, group.type != .external, group.onlineEnabled else { return nil }
    let repeated = "SELECT 1 FROM (\(try context.relation(of: group))) GROUP BY \(key.sqlNames) HAVING count(*) > 1"
    guard let count = try context.engine.run("SELECT count(*) AS n FROM (\(repeated))").first?["n"]?.integer, count > 0
    else { return nil }
    return HopsError(
        .conflict,
        "\(count) of the keys of \(group.reference) are in more than one partition; a dataset has a row for each "
            + "partition, but online reads serve only the one written last",
        hint: "delete the outdated rows with `hops fg delete-rows`, or choose the rows with --entities")
}

private func compute(_ request: DatasetRequest, with runner: JoinRunner, in context: StoreContext) throws
    -> TrainingDataset
{
    let view = try context.store.view(request)
    guard let version = request.tdVersion else { return try create(request, computingWith: runner, in: context) }
    var dataset = try context.store.dataset(of: view, version: version)
    guard request.entities == nil, request.timeColumn == nil, request.splits ?? [] == [], request.seed == nil,
        request.labels == nil, request.filter == nil, request.startTime == nil,
        request.endTime == nil, request.dataFormat == nil, request.description == nil
    else {
        throw HopsError(
            .invalid, "the definition of training dataset \(version) cannot change",
            hint: "leave out --td-version to compute a new dataset")
    }
    dataset.engine = request.engine ?? dataset.engine
    return try reply(computeAgain(dataset, of: view, with: runner, in: context), of: view, context)
}

/// Writes the files and the statistics of a recorded dataset.
func computeAgain(_ dataset: TrainingDataset, of view: FeatureView, with runner: JoinRunner, in context: StoreContext)
    throws
    -> TrainingDataset
{
    var dataset = dataset
    let (scratch, directory) = (
        try recompute(&dataset, of: view, with: runner, in: context), context.store.directory(of: dataset)
    )
    try Files.sync(scratch)
    // The catalog is locked meanwhile, so the files and the statistics come from the same run.
    return try context.store.update(dataset) { current in
        try Files.ensureDirectory(directory)
        for name in Files.list(scratch) { try Files.move("\(scratch)/\(name)", to: "\(directory)/\(name)") }
        current = dataset
    }
}

/// - Returns: a scratch directory with the data files.
private func recompute(
    _ dataset: inout TrainingDataset, of view: FeatureView, with runner: JoinRunner, in context: StoreContext
) throws -> String {
    let scratch = try context.scratchPath()
    try Files.ensureDirectory(scratch)
    try DatasetComputation(dataset, of: view, plan: context.store.plan(of: view, withLabels: true))
        .write(&dataset, sources: context.store.directory(of: dataset), to: scratch, with: runner, in: context)
    return scratch
}

private func reply(_ dataset: TrainingDataset, of view: FeatureView, _ context: StoreContext) throws -> TrainingDataset
{
    if let usual = try context.store.defaultDataset(of: view), usual.id != dataset.id {
        context.warn(
            "`fv get` and `fv read` keep using the statistics of training dataset \(usual.version); "
                + "add --td-version \(dataset.version) for those of this one")
    }
    let empty =
        dataset.numRows == 0
        ? ["the dataset has no rows"]
        : dataset.splits.filter { $0.numRows == 0 }.map { "split `\($0.name)` has no rows" }
    var dataset = context.store.located(dataset)
    if !(context.warnings + empty).isEmpty { dataset.warnings = context.warnings + empty }
    return dataset
}

/// A dataset without files is computed for this read alone.
private func read(_ request: ReadDatasetRequest, with runner: JoinRunner, in context: StoreContext) throws -> RowResult
{
    let view = try context.store.view(request)
    var dataset = try context.store.dataset(of: view, version: request.tdVersion)
    guard request.limit ?? 0 >= 0 else { throw HopsError(.invalid, "the number of rows must not be negative") }
    let split = try request.split.map { try Split.name(parsing: $0) }
    if let split, !dataset.parts.contains(split) {
        throw HopsError(
            .notFound, "training dataset \(dataset.version) has no split `\(split)`",
            hint: dataset.splits.isEmpty
                ? "leave out --split" : "its splits are: " + dataset.parts.joined(separator: ", "))
    }
    let names = (split.map { [$0] } ?? dataset.parts).map { "/\($0).parquet" }
    var directory = context.store.directory(of: dataset)
    if dataset.numRows == nil || !names.allSatisfy({ Files.exists(directory + $0) }) {
        directory = try recompute(&dataset, of: view, with: runner, in: context)
    }
    let chosen = (request.labels ?? []).map(Name.folded)
    let labels = try view.labelColumns(of: dataset, chosen: chosen)
    var result: RowResult
    if request.format == .parquet, request.limit == nil, names.count == 1 {
        result = RowResult(
            columns: dataset.columns,
            rowCount: dataset.splits.first { $0.name == split }?.numRows ?? dataset.numRows ?? 0,
            file: try context.export(directory + names[0], name: "rows.parquet"))
    } else {
        let limit = request.limit.map { " LIMIT \(min($0, 1 << 60))" } ?? ""
        result = try context.result(
            of: "SELECT * FROM \(Engine.parquet(names.map { directory + $0 }))\(limit)", format: request.format)
    }
    result.inputColumns = view.modelInputs(statistics: dataset.statistics, without: dataset.label + chosen).map(\.name)
    result.labelColumns = labels
    return result
}
