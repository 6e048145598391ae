// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel

/// A Python function with its statistics and parameters. udf_runner.py describes the requests.
struct PythonCall: Sendable {
    let transformation: Transformation
    /// A process loads the function once and keeps it under this key.
    private let key = Files.randomName()
    private let definition: Value

    /// - Parameter usesOldRules: see `TrainingDataset.usesOldRules`.
    init(_ item: Transformation, _ all: TransformationStatistics, usesOldRules: Bool = false) throws {
        let statistics = try zip(item.definition.inputs, item.inputs)
            .filter { item.definition.statistics.contains($0.0) }
            .map { Value.Member($0, try Value(encoding: item.statistics(of: $1, in: all))) }
        transformation = item
        definition = [
            "source": .text(item.definition.sourceCode ?? ""), "name": .text(item.function),
            "types": .list(item.features.map { Self.shape(of: $0.type) }),
            "outputs": .list(item.outputs().map { .text($0.name) }), "statistics": .object(statistics),
            "context": item.parameters ?? .object([]), "usesOldRules": .bool(usesOldRules),
        ]
    }

    /// Transforms a file of JSON lines.
    /// - Parameter transfer: the position of the files among those that the process was started with.
    /// - Returns: an error if the result for a row depends on the other rows.
    func run(transfer: Int, in python: PythonProcess) throws -> HopsError? {
        let (input, output) = PythonProcess.descriptors(ofTransfer: transfer)
        let files: [Value.Member] = [.init("input", Value(Int(input))), .init("output", Value(Int(output)))]
        guard try send("file", files, to: python)["dependsOnBatch"] == .bool(true) else { return nil }
        return HopsError(
            .invalid,
            "transformation `\(transformation)` gives a row another value alone than in a batch, so online values "
                + "differ from training", hint: "use the argument `statistics` instead of aggregating a column")
    }

    /// - Returns: the outputs for each row.
    func run(rows: [[Value]], in python: PythonProcess) throws -> [[Value]] {
        let types = transformation.definition.outputTypes
        let reply = try send("rows", [.init("rows", .list(rows.map(Value.list)))], to: python)
        guard let results = reply.list?.compactMap(\.list), results.count == rows.count,
            results.allSatisfy({ $0.count == types.count })
        else { throw HopsError(.failed, "transformation `\(transformation)` returned an invalid reply") }
        return results.map { zip(types, $0).map { $0.canonical($1) } }
    }

    private func send(_ verb: String, _ members: [Value.Member], to python: PythonProcess) throws -> Value {
        let subject = "transformation `\(transformation)`"
        if !python.loaded.contains(key) {
            _ = try python.request("load", [.init("key", .text(key)), .init("call", definition)], subject: subject)
            python.loaded.insert(key)
        }
        return try python.request(verb, [.init("key", .text(key))] + members, subject: subject)
    }

    private static func shape(of type: FeatureType) -> Value {
        switch type {
        case .array(let element): .list([shape(of: element)])
        case .structure(let fields): .object(fields.map { .init($0.name, shape(of: $0.type)) })
        case .decimal: .text("double")
        default: .text(type.isInteger ? "bigint" : type.description)
        }
    }
}
