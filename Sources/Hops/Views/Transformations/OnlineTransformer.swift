// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

/// Transforms rows of the online store without the engine. Threads can share it.
public struct OnlineTransformer: Sendable {
    fileprivate enum Step {
        case builtIn(input: Int, @Sendable (Value) -> [Value])
        case python(inputs: [Int], PythonCall, PythonSandbox?)
    }

    /// The columns of the result.
    public let fields: [Field]
    fileprivate let steps: [Step]
    /// The positions of `fields` in a row to which each step has appended its outputs.
    fileprivate let kept: [Int]

    /// - Parameters:
    ///   - rows: each has one value for each field that was passed to `online`.
    ///   - replacements: for each row, values that take the place of outputs, by their index in `fields`. Later
    ///     transformations get these values.
    public func apply(rows: [[Value]], replacements: [[Int: Value]]) throws -> [[Value]] {
        guard !steps.isEmpty, !rows.isEmpty else { return rows }
        var rows = rows
        for step in steps {
            let width = rows[0].count
            switch step {
            case .builtIn(let input, let evaluate):
                for index in rows.indices { rows[index] += evaluate(rows[index][input]) }
            case .python(let inputs, let call, let sandbox):
                let arguments = rows.map { row in inputs.map { row[$0] } }
                let results = try PythonPool.shared.withProcess(sandbox) { try call.run(rows: arguments, in: $0) }
                for index in rows.indices { rows[index] += results[index] }
            }
            for (index, values) in replacements.enumerated() {
                for (field, value) in values where (width..<rows[index].count).contains(kept[field]) {
                    rows[index][kept[field]] = value
                }
            }
        }
        return rows.map { row in kept.map { row[$0] } }
    }
}

extension [Transformation] {
    public func online(fields: [Field], statistics: TransformationStatistics, in store: FeatureStore) throws
        -> OnlineTransformer
    {
        var steps: [OnlineTransformer.Step] = []
        var positions: [String: Int] = [:]
        var width: Int = 0
        func add(_ columns: [Field]) {
            for column in columns {
                if positions[column.name] == nil { positions[column.name] = width }
                width += 1
            }
        }
        add(fields)
        for item in applicable(to: fields) {
            let (inputs, outputs) = (item.inputs.compactMap { positions[$0] }, item.outputs(statistics))
            if let formula = try item.formula(statistics) {
                steps.append(
                    .builtIn(input: inputs[0], formula.evaluator(from: item.features[0].type, to: outputs[0].type)))
            } else {
                steps.append(.python(inputs: inputs, try PythonCall(item, statistics), PythonSandbox(store)))
            }
            add(outputs)
        }
        let result = outputFields(of: fields, statistics: statistics)
        return OnlineTransformer(fields: result, steps: steps, kept: result.compactMap { positions[$0.name] })
    }
}
