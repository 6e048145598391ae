// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel
public import HopsStorage

/// A function applied to features of a view. It holds the whole definition, so it needs no catalog to run.
public struct Transformation: Codable, Hashable, Sendable, CustomStringConvertible {
    static let oneHotColumnsMax = 1000
    /// For all transformations of a new view, as JSON. Each has a copy of its function and its parameters.
    static let viewBytesMax: Int = 32 << 20

    public var definition: TransformationFunction
    public var features: [Field]
    /// An object. A Python function receives it as `context`.
    public var parameters: Value?

    public var function: String { definition.name }
    public var inputs: [String] { features.map(\.name) }
    public var dropped: [String] {
        zip(definition.inputs, inputs).filter { definition.dropped.contains($0.0) }.map(\.1)
    }

    public var description: String {
        let list = parameters?.members?.map { "\($0.name)=\($0.value.json)" }.joined(separator: ",")
        return function + (definition.version == 1 ? "" : ":\(definition.version)") + (list.map { "(\($0))" } ?? "")
            + ":" + inputs.joined(separator: ",")
    }

    /// Without statistics, `one_hot_encoder` has one output that stands for all of its columns.
    public func outputs(_ statistics: TransformationStatistics? = nil) -> [Field] {
        var types = builtIn.map { [$0.outputType(for: features[0].type)] } ?? definition.outputTypes
        if builtIn == .oneHotEncoder, let count = statistics?[inputs[0]]?.categories?.count, count > 1 {
            types = Array(repeating: .boolean, count: count)
        }
        return types.enumerated().map { Field(outputPrefix + (types.count > 1 ? "\($0)" : ""), $1) }
    }

    var outputPrefix: String { ([function] + inputs).joined(separator: "_") + "_" }
    var builtIn: BuiltIn? { definition.mode == .builtIn ? BuiltIn(rawValue: function) : nil }

    /// The statistics that the function reads, for each feature that has any.
    var needs: [(field: Field, needs: StatisticsNeeds)] {
        zip(definition.inputs, features).filter { definition.statistics.contains($0.0) }.map { _, field in
            if let builtIn { return (field, builtIn.needs) }
            var needs: StatisticsNeeds = [.distinct]
            if field.type.isMeasurable { needs.formUnion([.range, .mean, .deviation, .percentiles]) }
            // The distinct values can be many, so only functions that mention them get them.
            let mentions = ["unique_values", "histogram"].contains { definition.sourceCode?.containsBytes($0) == true }
            if mentions, field.type.isCategory { needs.insert(.categories) }
            return (field, needs)
        }
    }

    func statistics(of feature: String, in all: TransformationStatistics) throws(HopsError) -> ColumnStatistics {
        guard let found = all[feature] else {
            throw HopsError(
                .invalid, "transformation `\(self)` needs the statistics of a training dataset",
                hint: "create one with `hops td compute`")
        }
        return found
    }

    /// Nil for a Python function.
    func formula(_ all: TransformationStatistics) throws(HopsError) -> Formula? {
        guard let builtIn else { return nil }
        let column = builtIn.needs.isEmpty ? ColumnStatistics(name: inputs[0]) : try statistics(of: inputs[0], in: all)
        guard builtIn != .oneHotEncoder || column.categories?.count ?? 0 <= Self.oneHotColumnsMax else {
            throw HopsError(
                .invalid, "transformation `\(self)` would create more than \(Self.oneHotColumnsMax) columns",
                hint: "use label_encoder, or apply top_k_categorical_binner first")
        }
        return try builtIn.formula(Parameters(members: parameters?.members ?? []), column)
    }
}

extension Transformation {
    /// Parses and checks texts of the form `FUNCTION[:VERSION][(NAME=VALUE,...)]:FEATURE[,FEATURE...]`.
    ///
    /// A feature may be an output of an earlier transformation. A function of one feature is applied to each feature.
    public static func resolve(_ texts: [String], fields: [Field], in store: FeatureStore) throws -> [Transformation] {
        var (result, available, taken) = ([Transformation](), fields, Set(fields.map(\.name)))
        var byName: [String: Field] = Dictionary(fields.map { ($0.name, $0) }) { first, _ in first }
        var bytes: Int = 0
        for text in texts {
            do {
                let items: [Transformation] = try parse(text, fields: available, byName: byName, in: store)
                // The items of one text differ only in their feature.
                if let first = items.first { bytes += try Value(encoding: first).jsonBytes.count * items.count }
                for item in items {
                    for output in item.outputs() where !taken.insert(output.name).inserted {
                        throw HopsError(.invalid, "the view already has a column `\(output.name)`")
                    }
                    for output in item.outputs() where item.builtIn != .oneHotEncoder {
                        available.append(output)
                        byName[output.name] = output
                    }
                    result.append(item)
                }
            } catch let error as HopsError {
                throw HopsError(error.code, "transformation `\(text)`: \(error.message)", hint: error.hint)
            }
            guard bytes <= viewBytesMax else {
                throw HopsError(
                    .invalid, "the transformations of the view are larger than \(viewBytesMax >> 20) MiB",
                    hint: "each use of a function stores its source file and parameters; "
                        + "register it from a smaller file, or transform fewer features")
            }
        }
        for item in result where item.builtIn == .oneHotEncoder {
            if let name = (0..<oneHotColumnsMax).map({ item.outputPrefix + "\($0)" }).first(where: taken.contains) {
                throw HopsError(.invalid, "transformation `\(item)`: the view already has a column `\(name)`")
            }
        }
        return result
    }

    private static func parse(_ text: String, fields: [Field], byName: [String: Field], in store: FeatureStore) throws
        -> [Transformation]
    {
        var parts = text.splitOutsideBrackets(at: ":")
        let columns = parts.removeLast()
        let (function, arguments) = parts.joined(separator: ":").cut(at: "(")
        let head = function.splitOutsideBrackets(at: ":")
        let version = head.count == 2 ? Int(head[1]) : nil
        guard !head[0].isEmpty, !columns.isEmpty, head.count == 1 || version != nil,
            arguments?.hasByteSuffix(")") != false
        else {
            throw HopsError(
                .invalid, "invalid syntax",
                hint: "write FUNCTION:FEATURE, or FUNCTION[:VERSION](NAME=VALUE):FEATURE,...")
        }
        let definition = try store.transformationFunction(Reference(head[0], version: version))
        let parameters = try Parameters.parse(String((arguments ?? "").dropLast()))
        guard definition.hasContext || parameters.members.isEmpty else {
            throw HopsError(.invalid, "`\(definition.name)` takes no parameters")
        }
        let features = try columns.splitOutsideBrackets(at: ",").map(Name.folded).map { name in
            guard let field = byName[name] else {
                throw HopsError(
                    .invalid, "the view has no feature `\(name)`",
                    hint: HopsError.hint(for: name, among: fields.map(\.name)))
            }
            return field
        }
        guard [1, features.count].contains(definition.inputs.count) else {
            throw HopsError(
                .invalid, "`\(definition.name)` takes \(definition.inputs.count) features, not \(features.count)",
                hint: "its arguments are: " + definition.inputs.joined(separator: ", "))
        }
        return try (definition.inputs.count == 1 ? features.map { [$0] } : [features]).map { features in
            let item = Transformation(
                definition: definition, features: features,
                parameters: parameters.members.isEmpty ? nil : .object(parameters.members))
            if let builtIn = item.builtIn { try check(builtIn, parameters, features[0]) }
            return item
        }
    }

    private static func check(_ builtIn: BuiltIn, _ parameters: Parameters, _ feature: Field) throws(HopsError) {
        guard builtIn.accepts(feature.type) else {
            let usable = BuiltIn.allCases.filter { $0.accepts(feature.type) }.map(\.rawValue)
            throw HopsError(
                .invalid, "`\(builtIn.rawValue)` cannot take feature `\(feature.name)` of type \(feature.type)",
                hint: "use " + usable.map { $0 + ", " }.joined() + (usable.isEmpty ? "" : "or ") + "a Python function")
        }
        for name in parameters.members.map(\.name) where !builtIn.parameterNames.contains(name) {
            throw HopsError(
                .invalid, "unknown parameter `\(name)`", hint: HopsError.hint(for: name, among: builtIn.parameterNames))
        }
        _ = try builtIn.formula(parameters, ColumnStatistics(name: feature.name))
    }
}

extension [Transformation] {
    /// The IDs of the Python functions, which must not be deleted while a view uses them.
    public var parents: [Int64] { filter { $0.builtIn == nil }.map(\.definition.id) }
    public var needsStatistics: Bool { contains { !$0.definition.statistics.isEmpty } }

    /// The features that are not dropped, and then the outputs.
    /// - Parameter labels: a function of a label drops no input of the model, because online reads do not run it.
    func outputFields(of fields: [Field], labels: [String] = [], statistics: TransformationStatistics?) -> [Field] {
        let active = applicable(to: fields)
        let fromLabels = active.columns(from: labels, statistics: statistics)
        let dropped = Set(
            active.flatMap { item in
                fromLabels.isDisjoint(with: item.inputs) ? item.dropped : item.dropped.filter(fromLabels.contains)
            })
        return (fields + active.flatMap { $0.outputs(statistics) }).filter { !dropped.contains($0.name) }
    }

    /// Leaves out the transformations whose inputs are absent, as labels are in online reads.
    func applicable(to fields: [Field]) -> [Transformation] {
        var names = Set(fields.map(\.name))
        return filter { item in
            guard names.isSuperset(of: item.inputs) else { return false }
            names.formUnion(item.outputs().map(\.name))
            return true
        }
    }
}
