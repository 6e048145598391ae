// SPDX-License-Identifier: Apache-2.0
public import HopsModel
internal import HopsStorage
internal import HopsViews

/// The settings that a deployment uses to look up a model's features.
public struct ModelFeatures: Codable, Sendable {
    /// The columns that an entry of the feature view can have.
    public var keys: [String]
    /// The features of a vector, after the transformations.
    public var columns: [Field]
}

extension RegisteredModel {
    /// Pins the versions of the view and the dataset, so that later ones do not change what the model is served.
    /// - Returns: their IDs.
    mutating func setProvenance(view reference: Reference, datasetVersion: Int?, in store: FeatureStore) throws
        -> [Int64]
    {
        let view = try store.oldest(FeatureView.self, reference)
        var dataset = try datasetVersion.map { try store.dataset(of: view, version: $0) }
        if view.transformations.needsStatistics {
            dataset = try dataset ?? store.datasets(of: view).last { $0.statistics != nil }
        }
        (featureView, trainingDatasetVersion) = (view.reference, dataset?.version)
        return [view.id] + (dataset.map { [$0.id] } ?? [])
    }

    func features(in store: FeatureStore) throws -> ModelFeatures {
        guard let featureView else { throw HopsError(.notFound, "model `\(reference)` has no feature view") }
        let view = try store.get(FeatureView.self, featureView)
        let plan = try store.plan(of: view, withLabels: false)
        // Without a pinned dataset, online reads use the newest statistics.
        let datasets = try store.datasets(of: view).filter { $0.version == trainingDatasetVersion ?? $0.version }
        let statistics = datasets.compactMap(\.statistics).last
        return ModelFeatures(
            keys: plan.servingKeys.map(\.name),
            columns: view.transformations.outputFields(of: plan.columns.map(\.field), statistics: statistics))
    }
}
