// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// Divides the output columns of a view into the inputs of a model and the columns that come from a label.
extension FeatureView {
    /// The columns of an online vector, in their order.
    /// - Parameter labels: further labels, such as those of a dataset. They are left out together with their outputs.
    public func modelInputs(statistics: TransformationStatistics?, without labels: [String] = []) -> [Field] {
        let excluded = transformations.columns(from: labels, statistics: statistics)
        return transformations.outputFields(of: inputFields, statistics: statistics)
            .filter { !excluded.contains($0.name) }
    }

    /// The columns of a computed dataset that a model predicts.
    /// - Parameter chosen: replaces the dataset's labels. A name that a transformation has dropped means its outputs.
    public func labelColumns(of dataset: TrainingDataset, chosen: [String]) throws(HopsError) -> [String] {
        let names = dataset.columns.map(\.name)
        func outputs(of label: String) -> [String] {
            names.filter(transformations.columns(from: [label], statistics: dataset.statistics).contains)
        }
        guard !chosen.isEmpty else { return dataset.label.flatMap(outputs).withoutDuplicates }
        if let unknown = chosen.first(where: { outputs(of: $0).isEmpty }) {
            throw HopsError(
                .invalid, "the dataset has no column `\(unknown)`", hint: HopsError.hint(for: unknown, among: names))
        }
        return chosen.flatMap { names.contains($0) ? [$0] : outputs(of: $0) }.withoutDuplicates
    }
}

extension [Transformation] {
    /// The labels, and all columns that are computed from any of them, also through other transformations.
    func columns(from labels: [String], statistics: TransformationStatistics?) -> Set<String> {
        var names = Set(labels)
        for item in self where !names.isDisjoint(with: item.inputs) {
            names.formUnion(item.outputs(statistics).map(\.name))
        }
        return names
    }
}
