// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsViews

/// The files of a dataset, in its directory.
extension TrainingDataset {
    /// The names of the data files, without their extension.
    var parts: [String] { splits.isEmpty ? ["data"] : splits.map(\.name) }

    /// The copy of an external group. Readers of Parquet directories skip names that start with an underscore.
    static func sourceFile(table: Int) -> String { "_source_\(table).parquet" }
}

/// Computes the rows of a dataset from its record alone.
struct DatasetComputation {
    private let view: FeatureView
    private let read: OfflineRead
    private var query: RowQuery { read.query }
    /// For time splits, the condition of each split.
    private let conditions: [String]

    /// Checks the filter and the times against the view.
    init(_ dataset: TrainingDataset, of view: FeatureView, plan: JoinPlan) throws {
        var plan = plan
        plan.usesOldRules = dataset.usesOldRules
        for table in plan.tables.indices {
            plan.tables[table].ttlSeconds = plan.tables[table].ttlSeconds(at: dataset.readTime)
        }
        let read = try OfflineRead(
            view, plan: plan, entities: dataset.entities, filter: dataset.filter, start: dataset.startTime,
            end: dataset.endTime)
        conditions = try dataset.splits.filter { $0.share == nil }.map { try read.query.range($0.start, $0.end) }
        (self.view, self.read) = (view, read)
    }

    /// Writes the data files, and sets the counts, the columns and the statistics of the dataset.
    /// - Parameters:
    ///   - sources: the directory with the copies of external groups and of the entities.
    ///   - directory: a scratch directory.
    func write(
        _ dataset: inout TrainingDataset, sources: String, to directory: String, with runner: JoinRunner,
        in context: StoreContext
    ) throws {
        context.progress(0.2, "joining")
        let tables: [TableRows] = dataset.commits.enumerated().map { table, source in
            source.commit.map { .commit($0) } ?? .file("\(sources)/\(TrainingDataset.sourceFile(table: table))")
        }
        let rows = try read.rows(
            from: tables, entitiesPath: "\(sources)/\(EntityTable.fileName)", at: dataset.readTime,
            engine: dataset.engine, with: runner, in: context)
        let parts = try split(rows, for: dataset, in: context)
        // Sums of floats depend on the order of the additions, so recorded statistics are never replaced.
        let training = parts[dataset.parts.firstIndex(of: Split.training) ?? 0]
        let statistics = try dataset.statistics ?? read.fit(on: training, in: context)
        var total: Int64 = 0
        for (index, name) in dataset.parts.enumerated() {
            context.progress(0.6 + 0.3 * Double(index) / Double(parts.count), "writing \(name)")
            let path = "\(directory)/\(name).parquet"
            let transformed = try read.transform(parts[index], statistics: statistics, in: context)
            let written = try context.engine.copy(transformed, to: path)
            if dataset.dataFormat == .csv {
                _ = try context.writeSpreadsheetCSV("FROM \(Engine.parquet([path]))", to: "\(directory)/\(name).csv")
            }
            if !dataset.splits.isEmpty { dataset.splits[index].numRows = written.rows }
            dataset.columns = written.columns
            total += written.rows
        }
        if dataset.statistics == nil { dataset.fitted = .now }
        (dataset.numRows, dataset.statistics) = (total, statistics)
    }

    /// A query for each part. The join runs once.
    private func split(_ rows: String, for dataset: TrainingDataset, in context: StoreContext) throws -> [String] {
        if dataset.splits.isEmpty, view.transformations.isEmpty { return [query.sql(over: rows)] }
        var order = query.order.map(\.sqlName)
        if dataset.splits.isRandom {
            // Unlike DuckDB's own hash, MD5 stays the same in later versions.
            let identity = order.map { "\($0)::VARCHAR" }.joined(separator: ", ")
            order.insert("md5_number(concat_ws(chr(31), '\(dataset.seed)', \(identity)))", at: 0)
        }
        let all = try context.saveScratch(
            "SELECT * FROM (\(rows)) WHERE \(query.condition) ORDER BY \(order.joined(separator: ", "))")
        let select = "SELECT \(query.names.sqlNames) FROM \(Engine.parquet([all.path]))"
        if dataset.splits.isRandom {
            return dataset.splits.ranges(rows: all.rows).map { "\(select) LIMIT \($0.count) OFFSET \($0.lowerBound)" }
        }
        return conditions.isEmpty ? [select] : conditions.map { "\(select) WHERE \($0)" }
    }
}
