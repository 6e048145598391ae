// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsViews

/// Compares a model's inputs now with those in training. Both sides are read as users read them.
func drift(_ request: DriftRequest, _ context: StoreContext) throws -> DriftReport {
    let view = try context.store.oldest(FeatureView.self, request.reference)
    let dataset = try context.store.dataset(of: view, version: request.tdVersion)
    var report = DriftReport(
        featureView: view.reference, tdVersion: dataset.version, threshold: request.threshold ?? 0.2,
        startTime: request.startTime, endTime: request.endTime)
    guard report.threshold.isFinite, report.threshold >= 0 else {
        throw HopsError(.invalid, "the threshold must be a number that is not negative")
    }
    let handlers = viewHandlers(spark: nil) + datasetHandlers(spark: nil)
    func table(_ result: RowResult) throws -> String {
        guard let file = result.file else { throw HopsError(.failed, "the rows were not saved") }
        return Engine.parquet([try context.path(of: file)])
    }
    var trainingRequest = ReadDatasetRequest(view.reference)
    (trainingRequest.tdVersion, trainingRequest.format) = (dataset.version, .parquet)
    trainingRequest.split = dataset.parts.first { $0 == Split.training }
    let training = try handlers.call(DatasetOperations.read, trainingRequest, in: context)
    let trainingTable = try table(training)

    func readCurrent() throws -> (result: RowResult, table: String) {
        var read = ReadViewRequest(view.reference)
        (read.tdVersion, read.filter, read.withLabels, read.format) = (dataset.version, dataset.filter, true, .parquet)
        (read.startTime, read.endTime) = (report.startTime, report.endTime)
        (read.entities, read.inputOptions, read.timeColumn) = (
            request.entities, request.inputOptions, request.timeColumn
        )
        let result = try handlers.call(ViewOperations.read, read, in: context).result
        return (result, try table(result))
    }
    let groups = try view.featureGroups.map { try context.store.get(FeatureGroup.self, $0) }
    let choosesTime = request.startTime == nil && request.endTime == nil && request.entities == nil
    if choosesTime { report.startTime = try end(of: dataset, base: groups[0], in: context) }
    var current = try readCurrent()
    if choosesTime, report.startTime != nil, current.result.rowCount == 0 {
        context.warn("no row is newer than the training dataset, so all rows are compared")
        report.startTime = nil
        current = try readCurrent()
    }
    (report.trainingRows, report.currentRows) = (training.rowCount, current.result.rowCount)
    guard report.trainingRows > 0, report.currentRows > 0 else {
        throw HopsError(
            .notFound,
            report.trainingRows == 0 ? "the training dataset has no rows" : "the view has no rows to compare",
            hint: "check the time range, and that the groups still receive rows")
    }

    // Keys and times move on by themselves.
    let keys = view.features.filter { column in
        let group = groups[column.source.table]
        return group.primaryKey.contains(column.source.feature) || group.eventTime == column.source.feature
    }.map(\.name)
    let comparable: [Field] = training.columns.filter {
        ($0.type.isNumeric || $0.type == .string || $0.type == .boolean) && current.result.columns.contains($0)
    }
    let fields: [Field] =
        try request.features.map { names in
            try Name.list(names, of: "feature").map { name in
                guard let field = comparable.first(where: { $0.name == name }) else {
                    throw HopsError(
                        .invalid, "the training dataset has no number, string or boolean `\(name)`",
                        hint: HopsError.hint(for: name, among: comparable.map(\.name)))
                }
                return field
            }
        } ?? comparable.filter { !keys.contains($0.name) }
    guard !fields.isEmpty else {
        throw HopsError(.invalid, "the training dataset has no numbers, strings or booleans other than keys")
    }
    let names = fields.map(\.name)
    let both = """
        (SELECT \(names.sqlNames), false AS _hops_current FROM \(trainingTable)
        UNION ALL SELECT \(names.sqlNames), true FROM \(current.table))
        """
    let tables = try narrowTables(for: names, keeping: ["_hops_current"], from: both, in: context)
    let results = try context.engine.run(zip(fields, tables).map { binsQuery($0, in: $1) }.joined(separator: ";\n"))
    var unsure: [String] = []
    for (field, result) in zip(fields, results) {
        let bins: [[Value]] = (result["bins"]?.list ?? []).compactMap(\.list)
        let counts = bins.map { (bin: [Value]) -> (old: Double, new: Double) in (bin[0].double ?? 0, bin[1].double ?? 0)
        }
        let (psi, isSignificant) = compare(counts)
        if psi > report.threshold, !isSignificant { unsure.append(field.name) }
        func number(_ name: String) -> Double? { result[name]?.double.flatMap { $0.isFinite ? $0 : nil } }
        report.features.append(
            .init(
                name: field.name, psi: psi, drifted: psi > report.threshold && isSignificant,
                trainingMean: number("old_mean"), currentMean: number("new_mean"),
                trainingNullShare: number("old_nulls") ?? 0, currentNullShare: number("new_nulls") ?? 0))
    }
    if !unsure.isEmpty {
        context.warn(
            "there are too few rows to tell drift from chance for " + unsure.prefix(20).joined(separator: ", "))
    }
    (report.drifted, report.warnings) = (report.features.contains(where: \.drifted), context.warnings)
    return report
}

/// The first event time that the training rows cannot have. Nil without an event time.
private func end(of dataset: TrainingDataset, base: FeatureGroup, in context: StoreContext) throws -> Timestamp? {
    guard let time = base.eventMicrosecondsSQL() else { return nil }
    guard let commit = dataset.commits.first?.commit else { return dataset.endTime ?? dataset.readTime }
    // One mistyped year must not exclude all later rows.
    let query = """
        SELECT max(\(time)) + 1 AS next FROM (\(try context.relation(of: base, asOf: commit)))
        WHERE \(time) <= \(dataset.readTime.microseconds)
        """
    let next = try context.engine.run(query).first?["next"]?.integer.map(Timestamp.init(microseconds:))
    return [next, dataset.endTime].compactMap { $0 }.min()
}

/// Counts both sides in bins: the deciles of the training rows, or their 20 most common values. Null has its own bin.
private func binsQuery(_ field: Field, in table: String) -> String {
    let (column, isNumeric) = (field.name.sqlName, field.type.isNumeric)
    let value = isNumeric ? "nullif(\(column)::DOUBLE, 'NaN'::DOUBLE)" : "\(column)::VARCHAR"
    let marks =
        isNumeric
        ? "SELECT quantile_disc(v, [0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9]) AS marks FROM cells WHERE NOT is_new"
        : """
        SELECT list(v) AS marks FROM (SELECT v FROM cells WHERE NOT is_new AND v IS NOT NULL
            GROUP BY v HAVING count(*) > 1 ORDER BY count(*) DESC, v LIMIT 20)
        """
    // A value that equals a decile gets its own bin, because it can be most of the column.
    let bin =
        isNumeric
        ? (1...9).map { "(v > marks[\($0)])::INTEGER + (v >= marks[\($0)])::INTEGER" }.joined(separator: " + ")
        : "list_position(marks, v)"
    let measures = [("old", "NOT is_new"), ("new", "is_new")].map { side, filter in
        "avg((v IS NULL)::INTEGER) FILTER (\(filter)) AS \(side)_nulls"
            + (isNumeric ? ", avg(v) FILTER (\(filter) AND isfinite(v)) AS \(side)_mean" : "")
    }
    return """
        WITH cells AS NOT MATERIALIZED (SELECT \(value) AS v, _hops_current AS is_new FROM \(table))
        SELECT * FROM (SELECT \(measures.joined(separator: ", ")) FROM cells), (SELECT list(counts) AS bins FROM (
            SELECT [count(*) FILTER (NOT is_new), count(*) FILTER (is_new)] AS counts FROM cells, (\(marks))
            GROUP BY CASE WHEN v IS NULL THEN -1 ELSE coalesce(\(bin), 0) END ORDER BY 1))
        """
}

/// The population stability index of two histograms, and whether a chi-squared test at 0.1 % tells them apart.
private func compare(_ bins: [(old: Double, new: Double)]) -> (psi: Double, isSignificant: Bool) {
    let (old, new) = (bins.map(\.old).reduce(0, +), bins.map(\.new).reduce(0, +))
    guard bins.count > 1, old > 0, new > 0 else { return (0, false) }
    var (psi, chiSquared) = (0.0, 0.0)
    for bin in bins {
        // One more row on each side, spread like all rows, keeps an empty bin from making the index infinite.
        let pooled = (bin.old + bin.new) / (old + new)
        let (before, after) = ((bin.old + pooled) / (old + 1), (bin.new + pooled) / (new + 1))
        psi += (after - before) * log(after / before)
        let difference = bin.old / old - bin.new / new
        chiSquared += old * new * difference * difference / (bin.old + bin.new)
    }
    // The approximation of Wilson and Hilferty.
    let degrees = Double(bins.count - 1)
    let spread = 2 / (9 * degrees)
    return (psi, chiSquared > degrees * pow(1 - spread + 3.09 * spread.squareRoot(), 3))
}
