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
    /// The table of labels that the rows are for. Nil for the rows of the view's first group.
    public var entities: EntityTable?
    /// The rules that give its rows. Nil in old records.
    public var rules: Int? = 2
    /// When the statistics were computed. Nil in old records.
    public var fitted: Timestamp?
    public var seed: Int64 = 0
    public var splits: [Split] = []
    public var filter: String?
    public var startTime: Timestamp?
    public var endTime: Timestamp?
    /// The labels of the view, by their names before the transformations, and those that the request added.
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

    /// The dataset whose statistics a read uses if it names none. It is the first one that was computed, so that
    /// later ones do not change what existing callers get.
    public func defaultDataset(of view: FeatureView) throws -> TrainingDataset? {
        guard view.transformations.needsStatistics else { return nil }
        let computed = try datasets(of: view).filter { $0.statistics != nil }
        func rank(_ dataset: TrainingDataset) -> (Int, Int64) {
            (dataset.numRows == 0 ? 1 : 0, dataset.fitted?.microseconds ?? 0)
        }
        return computed.oldDefault ?? computed.min { rank($0) < rank($1) }
    }

    /// The statistics for a view's transformations, with a warning if the caller may have meant a newer dataset.
    public func statistics(of view: FeatureView, datasetVersion: Int?) throws -> (
        values: TransformationStatistics, warning: String?
    ) {
        let chosen = try datasetVersion.map { try dataset(of: view, version: $0) } ?? defaultDataset(of: view)
        guard view.transformations.needsStatistics else { return (TransformationStatistics(), nil) }
        guard let chosen, let statistics = chosen.statistics else {
            let option = datasetVersion.map { " --td-version \($0)" } ?? ""
            throw HopsError(
                .invalid,
                "the transformations of feature view \(view.reference) need the statistics of a training dataset",
                hint: "run `hops td compute \(view.name) \(view.version)\(option)` first")
        }
        guard datasetVersion == nil, let newest = try datasets(of: view).last, newest.id != chosen.id else {
            return (statistics, nil)
        }
        return (
            statistics,
            "reads of \(view.reference) use the statistics of training dataset \(chosen.version); "
                + "for a model that was trained on dataset \(newest.version), add --td-version \(newest.version)"
        )
    }
}
