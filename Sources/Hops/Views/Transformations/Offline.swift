// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsStorage

extension [Transformation] {
    /// Computes the statistics that these transformations need.
    /// - Parameter query: the rows of the training split.
    func fit(on query: String, for view: FeatureView, usesOldRules: Bool, in context: StoreContext) throws
        -> TransformationStatistics
    {
        var (statistics, query) = (TransformationStatistics(), query)
        var needs: [String: StatisticsNeeds] = [:]
        for (field, some) in flatMap(\.needs) { needs[field.name, default: []].formUnion(some) }
        for stage in stages where !needs.isEmpty {
            let columns = stage.flatMap(\.needs).compactMap { field, _ in
                needs.removeValue(forKey: field.name).map { (field: field, needs: $0) }
            }
            if !columns.isEmpty {
                statistics.features += try ColumnStatistics.compute(columns, on: query, with: context.engine)
            }
            if !needs.isEmpty { query = try stage.addOutputs(to: query, statistics, view, usesOldRules, in: context) }
        }
        for item in self { _ = try item.formula(statistics) }
        return statistics
    }

    /// A query for the transformed rows, in the same order. Python functions run now and write scratch files.
    func apply(
        to query: String, for view: FeatureView, statistics: TransformationStatistics, usesOldRules: Bool,
        in context: StoreContext
    )
        throws -> String
    {
        guard !isEmpty else { return query }
        let fields = try context.engine.columns(of: query)
        let all = try applicable(to: fields).stages.reduce(query) {
            try $1.addOutputs(to: $0, statistics, view, usesOldRules, in: context)
        }
        let outputs = outputFields(of: fields, labels: view.label, statistics: statistics)
        return "SELECT \(outputs.map(\.name).sqlNames) FROM (\(all)\n)"
    }

    /// Runs of transformations in which none reads the output of another.
    private var stages: [[Transformation]] {
        var (stages, outputs) = ([[Transformation]](), Set<String>())
        for item in self {
            if stages.isEmpty || !outputs.isDisjoint(with: item.inputs) { (stages, outputs) = (stages + [[]], []) }
            stages[stages.count - 1].append(item)
            outputs.formUnion(item.outputs().map(\.name))
        }
        return stages
    }

    private func addOutputs(
        to query: String, _ statistics: TransformationStatistics, _ view: FeatureView, _ usesOldRules: Bool,
        in context: StoreContext
    ) throws
        -> String
    {
        var (operands, outputs, calls) = ([(name: String, sql: String)](), [String](), [PythonCall]())
        for item in self {
            guard let formula = try item.formula(statistics) else {
                calls.append(try PythonCall(item, statistics, usesOldRules: usesOldRules))
                continue
            }
            let name = "_hops_operand_\(operands.count)"
            let sql = formula.sql(of: item.features[0], operand: name)
            operands.append((name, "\(sql.operand) AS \(name)"))
            outputs += zip(sql.outputs, item.outputs(statistics)).map {
                "(\($0))::\($1.type.sql) AS \($1.name.sqlName)"
            }
        }
        let rows = calls.isEmpty ? query : try Self.run(calls, on: query, for: view, in: context)
        guard !operands.isEmpty else { return rows }
        return """
            SELECT * EXCLUDE (\(operands.map(\.name).sqlNames)), \(outputs.joined(separator: ", "))
            FROM (SELECT *, \(operands.map(\.sql).joined(separator: ", ")) FROM (\(rows)\n))
            """
    }

    /// The rows are saved first, so that the results line up with them by position.
    private static func run(_ calls: [PythonCall], on query: String, for view: FeatureView, in context: StoreContext)
        throws -> String
    {
        let saved = try context.scratchPath(".parquet")
        let files = try calls.map { _ in (input: try context.scratchPath(), output: try context.scratchPath()) }
        var statements = ["COPY (\(query)\n) TO \(saved.sqlText) (FORMAT parquet)"]
        for (call, file) in zip(calls, files) {
            let columns = call.transformation.inputs.enumerated().map { "\($1.sqlName) AS \"\($0)\"" }
            statements.append(
                "COPY (SELECT \(columns.joined(separator: ", ")) FROM \(Engine.parquet([saved]))) "
                    + "TO \(file.input.sqlText) (FORMAT json)")
        }
        try context.engine.run(statements.joined(separator: ";\n"))
        let python = try PythonProcess(PythonSandbox(context.store), transfers: files)
        var tables = [Engine.parquet([saved])]
        for (index, (call, file)) in zip(calls, files).enumerated() {
            if let fault = try call.run(transfer: index, in: python) { try view.report(fault, in: context) }
            let types = call.transformation.outputs().map { "\($0.name.sqlName): \($0.type.sql.sqlText)" }
            tables.append(
                "read_json(\(file.output.sqlText), format = 'newline_delimited', hive_partitioning = false, "
                    + "columns = {\(types.joined(separator: ", "))})")
        }
        return "SELECT * FROM "
            + tables.enumerated().map { "\($1) _hops_part_\($0)" }.joined(separator: " POSITIONAL JOIN ")
    }
}
