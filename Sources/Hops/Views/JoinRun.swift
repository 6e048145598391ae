// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

/// Runs a join outside DuckDB. It returns Parquet files that have the columns of the plan, in any row order.
public typealias JoinEngine = @Sendable (JoinTask, StoreContext) throws -> [String]

/// Where the rows of a table come from.
public enum TableRows: Sendable {
    case commit(Int64)
    /// A Parquet file with the features of the table.
    case file(String)
    /// A query for the features of the table.
    case query(String, rows: Int64)
}

/// Runs plans on the chosen engine.
public struct JoinRunner: Sendable {
    private let spark: JoinEngine?

    public init(spark: JoinEngine?) { self.spark = spark }

    /// A DuckDB query for the columns of a plan. Parts of the join may have run already.
    /// - Parameter sources: one for each table.
    public func rows(
        of plan: JoinPlan, from sources: [TableRows], at time: Timestamp, engine: EngineName?, in context: StoreContext
    ) throws -> String {
        if engine == .spark {
            guard let spark else {
                throw HopsError(.invalid, "this store cannot use Spark", hint: "use --engine duckdb")
            }
            let inputs = try zip(plan.tables, sources).map { try input($0, $1, context) }
            let paths = try spark(JoinTask(plan: plan, inputs: inputs, time: time), context)
            let cells = plan.columns.map { "\($0.name.sqlName)::\($0.type.sql) AS \($0.name.sqlName)" }
            return "SELECT \(cells.joined(separator: ", ")) FROM \(Engine.parquet(paths))"
        }
        let relations = try zip(plan.tables, sources).map { group, source in
            switch source {
            case .commit(let id):
                JoinRelation(
                    try context.relation(of: group, asOf: id, withCommit: true),
                    rows: try context.store.commits(of: group).filter { $0.id <= id }.map(\.rows).reduce(0, +))
            case .file(let path):
                JoinRelation("SELECT *, 0::BIGINT AS \(commitColumn) FROM \(Engine.parquet([path]))", rows: nil)
            case .query(let query, let rows):
                JoinRelation("SELECT *, 0::BIGINT AS \(commitColumn) FROM (\(query))", rows: rows)
            }
        }
        func firstRow(_ query: String) throws -> Value? { try context.engine.run(query).first }
        return try plan.sql(relations: relations, time: time, firstRow: firstRow) {
            let path = try context.scratchPath(".parquet")
            try context.engine.copy($0, to: path, options: Engine.plainParquet)
            return "SELECT * FROM \(Engine.parquet([path]))"
        }
    }

    private func input(_ group: FeatureGroup, _ source: TableRows, _ context: StoreContext) throws -> JoinInput {
        switch source {
        case .file(let path): return JoinInput(snapshot: nil, commits: [(0, path)])
        case .query(let query, _): return try input(group, .file(context.saveScratch(query).path), context)
        case .commit(let id):
            let files = try context.files(of: group, asOf: id)
            return JoinInput(snapshot: files.snapshot, commits: files.commits)
        }
    }
}

extension StoreContext {
    /// Fixes the current rows of groups: the newest commit, or a scratch copy of an external source.
    /// - Parameter compacting: merges each group's files first, so that later joins need not resolve upserts again.
    public func currentRows(of groups: [FeatureGroup], compacting: Bool) throws -> [TableRows] {
        var known: [Int64: TableRows] = [:]
        for group in groups where known[group.id] == nil {
            try store.outdatedWarnings(for: group).forEach(warn)
            known[group.id] =
                try group.type == .external
                ? .file(saveScratch(relation(of: group)).path)
                : .commit(compacting ? compact(group) : store.head(of: group))
        }
        return groups.compactMap { known[$0.id] }
    }
}

/// The groups that a request names.
struct JoinedGroups {
    let base: FeatureGroup
    let joins: [(clause: JoinClause, group: FeatureGroup)]
    let windows: [(clause: WindowClause, group: FeatureGroup)]
    /// One for each group whose version was not given and is not the newest.
    private(set) var warnings: [String] = []

    init(base: Reference, joins texts: [String], windows windowTexts: [String] = [], in store: FeatureStore) throws {
        guard texts.count + windowTexts.count <= JoinPlan.joinsMax else {
            throw HopsError(.invalid, "there are more than \(JoinPlan.joinsMax) joins and windows")
        }
        let clauses = try texts.map { try JoinClause(parsing: $0) }
        let windowClauses = try windowTexts.map { try WindowClause(parsing: $0) }
        let references = [base] + (clauses + windowClauses.map(\.join)).map(\.spec.group)
        let groups = try references.map { try store.oldest(FeatureGroup.self, $0) }
        (self.base, joins) = (groups[0], zip(clauses, groups.dropFirst()).map { ($0, $1) })
        windows = zip(windowClauses, groups.dropFirst(1 + clauses.count)).map { ($0, $1) }
        for (reference, group) in zip(references, groups) where reference.version == nil {
            let newest = try store.get(FeatureGroup.self, reference)
            if newest.version != group.version {
                warnings.append("using \(group.reference); write \(newest.reference) for the newest version")
            }
        }
    }
}
