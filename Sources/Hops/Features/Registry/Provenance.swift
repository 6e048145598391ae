// SPDX-License-Identifier: Apache-2.0
public import HopsModel
internal import HopsStorage
internal import HopsViews

/// The settings that a deployment uses to look up a model's features.
public struct ModelFeatures: Codable, Sendable {
    /// The columns that an entry of the feature view can have.
    public var keys: [String]
    /// The values that each entry must give. Nil if there are none.
    public var requestValues: [Field]?
    /// The features of a vector, after the transformations.
    public var columns: [Field]
    /// The columns that the model gets. The labels of its dataset are not among them.
    public var inputColumns: [String]
}

extension RegisteredModel {
    /// Pins the versions of the view and the dataset, so that later ones do not change what the model is served.
    /// - Returns: their IDs.
    mutating func setProvenance(view reference: Reference, datasetVersion: Int?, in context: StoreContext) throws
        -> [Int64]
    {
        let store = context.store
        let view = try store.oldest(FeatureView.self, reference)
        var dataset = try datasetVersion.map { try store.dataset(of: view, version: $0) }
        if view.transformations.needsStatistics {
            let all = try store.datasets(of: view)
            guard let chosen = dataset ?? all.last else {
                throw HopsError(
                    .invalid, "the model needs the statistics of a training dataset, and \(view.reference) has none",
                    hint: "run `hops td compute \(view.name) \(view.version)`, and train the model on that dataset")
            }
            if dataset == nil, all.count > 1 {
                throw HopsError(
                    .invalid, "\(view.reference) has several training datasets, each with its own statistics",
                    hint: "add --td-version with the one that the model was trained on")
            }
            dataset =
                chosen.statistics != nil
                ? chosen : try computeAgain(chosen, of: view, with: JoinRunner(spark: nil), in: context)
        }
        (featureView, trainingDatasetVersion) = (view.reference, dataset?.version)
        return [view.id] + (dataset.map { [$0.id] } ?? [])
    }

    func features(in store: FeatureStore) throws -> ModelFeatures {
        guard let featureView else { throw HopsError(.notFound, "model `\(reference)` has no feature view") }
        let view = try store.get(FeatureView.self, featureView)
        let plan = try store.plan(of: view, withLabels: false)
        let statistics = try store.statistics(of: view, datasetVersion: trainingDatasetVersion).values
        let labels = try trainingDatasetVersion.map { try store.dataset(of: view, version: $0).label } ?? []
        return ModelFeatures(
            keys: plan.servingKeys.map(\.name), requestValues: view.requestValues,
            columns: view.modelInputs(statistics: statistics),
            inputColumns: view.modelInputs(statistics: statistics, without: labels).map(\.name))
    }
}
