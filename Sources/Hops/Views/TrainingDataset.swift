// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

/// The rows of a feature view at recorded commits. The record has all that is needed to compute the same rows again.
public struct TrainingDataset: StoredRecord {
    public enum Format: String, Codable, CaseIterable, Sendable { case parquet, csv }

    public struct Source: Codable, Sendable {
        public var featureGroup: Reference
        /// Nil for an external group. The dataset keeps a copy of its rows.
        public var commit: Int64?

        public init(featureGroup: Reference, commit: Int64?) {
            (self.featureGroup, self.commit) = (featureGroup, commit)
        }
    }

    /// A random split has a share. A time split has a range that includes its start, but not its end.
    public struct Split: Codable, Sendable {
        public var name: String
        public var share: Double?
        public var start: Timestamp?
        public var end: Timestamp?
        public var numRows: Int64?

        public init(name: String) { self.name = name }
    }

    public static let kind = "training dataset"
    public static let folder = RecordFolder.datasets

    public var id: Int64 = 0
    public var version = 0
    /// `VIEW_VERSION`
    public var name: String
    public var description = ""
    public var dataFormat = Format.parquet
    public var created = Timestamp(microseconds: 0)
    /// The directory of the files. It is set in replies only, because a store can move.
    public var location: String?
    public var featureView: Reference
    /// One for each group of the view.
    public var commits: [Source] = []
    /// When the commits were read.
    public var readTime: Timestamp
    public var seed: Int64 = 0
    public var splits: [Split] = []
    public var filter: String?
    public var startTime: Timestamp?
    public var endTime: Timestamp?
    /// The labels of the view, by their names before the transformations.
    public var label: [String]
    /// Nil until the dataset is computed.
    public var numRows: Int64?
    public var engine: EngineName?
    /// After the transformations. Empty until the dataset is computed.
    public var columns: [Field] = []
    /// The statistics of the training split, or of all rows if there are no splits.
    public var statistics: TransformationStatistics?
    /// It is set in replies only.
    public var warnings: [String]?

    public init(of view: FeatureView, readTime: Timestamp) {
        (name, featureView, label, self.readTime) = (view.datasetName, view.reference, view.label, readTime)
    }
}

extension FeatureView {
    fileprivate var datasetName: String { "\(name)_\(version)" }
}

extension FeatureStore {
    /// Oldest first.
    public func datasets(of view: FeatureView) throws -> [TrainingDataset] {
        try list(TrainingDataset.self, name: view.datasetName)
    }

    /// Without a version, finds the newest one.
    public func dataset(of view: FeatureView, version: Int?) throws -> TrainingDataset {
        if let dataset = try find(TrainingDataset.self, Reference(view.datasetName, version: version)) {
            return dataset
        }
        let versions = try datasets(of: view).map { String($0.version) }
        throw HopsError(
            .notFound, "training dataset \(version.map { "\($0) " } ?? "")of feature view \(view.reference) not found",
            hint: versions.isEmpty
                ? "create one with `hops td compute \(view.name) \(view.version)`"
                : "its versions are: " + versions.joined(separator: ", "))
    }

    /// The statistics for a view's transformations. Without a version, they come from the newest computed dataset.
    func statistics(of view: FeatureView, datasetVersion: Int?) throws -> TransformationStatistics {
        let chosen = try datasetVersion.map { try dataset(of: view, version: $0) }
        guard view.transformations.needsStatistics else { return TransformationStatistics() }
        let candidates = try chosen.map { [$0] } ?? datasets(of: view)
        if let statistics = candidates.compactMap(\.statistics).last { return statistics }
        let option = datasetVersion.map { " --td-version \($0)" } ?? ""
        throw HopsError(
            .invalid, "the transformations of feature view \(view.reference) need the statistics of a training dataset",
            hint: "run `hops td compute \(view.name) \(view.version)\(option)` first")
    }
}
