// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

public enum InsightOperations {
    public static let statistics = Operation<StatisticsRequest, GroupStatistics>(
        .get, "/v1/groups/{name}/statistics", "Get the statistics of a feature group")
    public static let computeStatistics = Operation<StatisticsRequest, GroupStatistics>(
        .post, "/v1/groups/{name}/statistics", "Compute the statistics of a feature group again", job: "STATISTICS")
    public static let search = Operation<SearchRequest, RowResult>(
        .post, "/v1/groups/{name}/search", "Find the rows with the nearest embeddings", access: .read)
    public static let drift = Operation<DriftRequest, DriftReport>(
        .post, "/v1/views/{name}/drift", "Compare the rows of a feature view with a training dataset", access: .read)
    public static let lineage = Operation<LineageRequest, Lineage>(.get, "/v1/lineage", "Get the lineage graph")
}

public let insightHandlers: [Handler] = [
    Handler(InsightOperations.statistics) { try statistics($0, reusing: true, in: $1) },
    Handler(
        InsightOperations.computeStatistics,
        jobName: { try $1.jobName("compute_stats", for: FeatureGroup.self, $0.reference) },
        perform: { try statistics($0, reusing: false, in: $1) }),
    Handler(InsightOperations.search, perform: search),
    Handler(InsightOperations.drift, perform: drift),
    Handler(InsightOperations.lineage) { try lineage($0, in: $1.store) },
]

public struct StatisticsRequest: RecordRequest {
    public var name: String
    public var version: Int?
    /// Nil for all features.
    public var features: [String]?

    public init(_ group: Reference, features: [String]?) {
        (name, version, self.features) = (group.name, group.version, features)
    }
}

public struct GroupStatistics: Codable, Sendable {
    /// Milliseconds since 1970.
    public var computationTime: Int64
    /// The newest commit that the statistics include.
    public var commit: Int64
    public var rowCount: Int64
    public var featureDescriptiveStatistics: [FeatureStatistics]
}

/// `NaN` counts as null. Infinite values count, but are left out of the measures from `min` on.
public struct FeatureStatistics: Codable, Sendable {
    public struct Bar: Codable, Sendable {
        /// A value, or the label of a range.
        public var value: String
        public var count: Int64
        public var ratio: Double
        /// The bounds of a range of numbers. Only the last range includes `high`.
        public var low: Double?
        public var high: Double?
    }

    public var featureName: String
    public var featureType: FeatureType
    /// All rows, including those with null.
    public var count: Int64
    public var numNonNullValues: Int64
    public var numNullValues: Int64
    public var completeness: Double?
    public var approxNumDistinctValues: Int64?
    public var exactNumDistinctValues: Int64?
    public var distinctness: Double?
    public var uniqueness: Double?
    public var entropy: Double?
    /// A number with all its digits, or a time.
    public var min: Value?
    public var max: Value?
    public var sum: Value?
    public var mean: Double?
    public var stddev: Double?
    /// From the 1st to the 100th.
    public var percentiles: [Double]?
    public var histogram: [Bar]?
}

public struct DriftRequest: RecordRequest {
    public var name: String
    /// Nil for the oldest version.
    public var version: Int?
    /// Nil for the newest dataset.
    public var tdVersion: Int?
    public var features: [String]?
    /// The population stability index above which a feature has drifted; 0.2 by default.
    public var threshold: Double?
    /// Without both times, the rows are those with a later event time than the dataset has, or else all rows.
    public var startTime: Timestamp?
    public var endTime: Timestamp?
    /// A table of keys, times and request values, such as a log of requests. Its rows are then the current ones.
    public var entities: FileReference?
    public var inputOptions: InputOptions?
    public var timeColumn: String?

    public init(_ view: Reference, tdVersion: Int?) {
        (name, version, self.tdVersion) = (view.name, view.version, tdVersion)
    }
}

public struct DriftReport: Codable, Sendable {
    public struct Feature: Codable, Sendable {
        public var name: String
        /// The population stability index.
        public var psi: Double
        /// Whether the index is above the threshold, and the difference is too large for chance.
        public var drifted: Bool
        public var trainingMean: Double?
        public var currentMean: Double?
        public var trainingNullShare: Double
        public var currentNullShare: Double
    }

    public var featureView: Reference
    public var tdVersion: Int
    public var threshold: Double
    public var startTime: Timestamp?
    public var endTime: Timestamp?
    public var trainingRows: Int64 = 0
    public var currentRows: Int64 = 0
    public var drifted = false
    public var features: [Feature] = []
    public var warnings: [String] = []
}

public struct SearchRequest: RecordRequest {
    public var name: String
    public var version: Int?
    public var vector: [Double]
    public var k: Int?
    /// Required if the group has several embeddings.
    public var column: String?

    public init(_ group: Reference, vector: [Double], k: Int?, column: String?) {
        (name, version, self.vector, self.k, self.column) = (group.name, group.version, vector, k, column)
    }
}

/// Without a name, it asks for the graph of the whole project.
public struct LineageRequest: Codable, Sendable {
    public var name: String?
    public var version: Int?
    /// By default `feature group`.
    public var kind: String?

    public init(_ group: Reference) { (name, version) = (group.name, group.version) }
}

public struct Lineage: Codable, Sendable {
    /// The child is made from the parent. Both are IDs of nodes.
    public struct Edge: Codable, Hashable, Sendable {
        public var parent: Int64
        public var child: Int64
    }

    public var root: Int64?
    public var nodes: [RecordSummary]
    public var edges: [Edge]
}
