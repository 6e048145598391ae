// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

public enum ViewOperations {
    public static let list = Operation<Empty, [FeatureView]>(.get, "/v1/views", "List feature views")
    public static let get = Operation<Reference, FeatureView>(.get, "/v1/views/{name}", "Get a feature view")
    public static let create = Operation<CreateViewRequest, FeatureView>(.post, "/v1/views", "Create a feature view")
    public static let delete = Operation<Reference, [Reference]>(
        .delete, "/v1/views/{name}", "Delete one or all versions of a feature view, with their training datasets")
    public static let read = Operation<ReadViewRequest, ViewRows>(
        .post, "/v1/views/{name}/rows", "Read a feature view from the offline store", access: .read)
    public static let vectors = Operation<VectorsRequest, VectorsReply>(
        .post, "/v1/views/{name}/vectors", "Read feature vectors from the online store", access: .read)
    public static let verify = Operation<VerifyRequest, VerifyReply>(
        .post, "/v1/views/{name}/verify", "Compare the online and the offline values of a feature view", access: .read)
    public static let derive = Operation<DeriveRequest, DeriveReply>(
        .post, "/v1/groups/{name}/derive", "Create a feature group from a join of other groups", job: "DERIVE")
}

public struct CreateViewRequest: Codable, Sendable {
    public var name: String
    public var featureGroup: Reference
    public var version: Int?
    /// As `--join` takes them.
    public var joins: [String]?
    /// As `--window` takes them.
    public var windows: [String]?
    /// `NAME` for a feature of a group, and `NAME:TYPE` for a value that no group has.
    public var requestValues: [String]?
    public var features: [String]?
    /// Joined groups add only what `features` names, even if it names none of their features.
    public var exactJoins: Bool?
    public var labels: [String]?
    /// As `--transform` takes them.
    public var transformations: [String]?
    public var description: String?

    public init(name: String, featureGroup: Reference) { (self.name, self.featureGroup) = (name, featureGroup) }
}

public struct ReadViewRequest: RecordRequest {
    public var name: String
    /// Nil for the oldest version.
    public var version: Int?
    public var tdVersion: Int?
    /// A table of keys and times. Without it, the rows of the first group are read.
    public var entities: FileReference?
    public var inputOptions: InputOptions?
    public var timeColumn: String?
    public var filter: String?
    public var startTime: Timestamp?
    public var endTime: Timestamp?
    public var withLabels: Bool?
    public var limit: Int?
    public var format: ResultFormat?
    /// False gives a larger Parquet file, which is faster for a client on the store's machine.
    public var compressed: Bool?
    public var engine: EngineName?

    public init(_ view: Reference) { (name, version) = (view.name, view.version) }
}

public struct ViewRows: Codable, Sendable {
    public var result: RowResult
    public var warnings: [String]
}

public struct VectorsRequest: RecordRequest {
    public var name: String
    /// Nil for the oldest version.
    public var version: Int?
    /// The training dataset whose statistics the transformations use. Nil for the first computed one.
    public var tdVersion: Int?
    /// For each row, an object with its keys and request values.
    public var entries: [Value]
    /// For each entry, an object with columns of the result and the values that replace them. The columns that are
    /// computed from them follow.
    public var replacements: [Value]?
    /// Adds `columns` to the reply.
    public var withColumns: Bool?

    public init(_ view: Reference, tdVersion: Int?, entries: [Value]) {
        (name, version, self.tdVersion, self.entries) = (view.name, view.version, tdVersion, entries)
    }
}

public struct VectorsReply: Codable, Sendable {
    /// For each entry, an object with the features of the view, without the labels.
    public var rows: [Value]
    /// The indexes of the entries for which no group has a valid row, or for which an INNER join fails.
    public var missing: [Int]
    /// Those of `missing` that training data cannot have, which a deployment rejects. The others only lack rows in
    /// LEFT joins.
    public var unknown: [Int]
    /// The time that windows and TTLs count back from.
    public var time: Timestamp
    public var warnings: [String]?
    /// The types of the features, which JSON cannot express.
    public var columns: [Field]?
    /// It changes with the names or types of the columns, so a client knows when to ask for them again.
    public var columnsDigest: String?
}

public struct VerifyRequest: RecordRequest {
    public var name: String
    /// Nil for the oldest version.
    public var version: Int?
    public var tdVersion: Int?
    /// The number of keys to take from each store. Nil for 1000.
    public var limit: Int?
    /// A table with the keys and request values to compare, instead of a sample.
    public var entities: FileReference?
    public var inputOptions: InputOptions?

    public init(_ view: Reference) { (name, version) = (view.name, view.version) }
}

public struct VerifyReply: Codable, Sendable {
    public struct Difference: Codable, Sendable {
        public var entry: Value
        /// Nil if an INNER join finds a row in only one store. The two values then tell in which.
        public var feature: String?
        public var online: Value
        public var offline: Value
    }

    /// Training rows that have values from after their own time.
    public struct Leak: Codable, Sendable {
        public var featureGroup: Reference
        /// The feature that holds the later time.
        public var feature: String
        public var numRows: Int64
    }

    /// The time at which both stores were read.
    public var time: Timestamp
    public var numEntries = 0
    /// The entries that have features online.
    public var numFound = 0
    public var numDifferent = 0
    /// The first ones.
    public var differences: [Difference] = []
    /// The training rows that were checked for leaks.
    public var numTrainingRows: Int64 = 0
    public var leaks: [Leak] = []
    public var warnings: [String] = []
}

public struct DeriveRequest: Codable, Sendable {
    public var name: String
    public var base: Reference
    /// As `--join` takes them.
    public var joins: [String]
    public var version: Int?
    /// Nil for the primary key of the base.
    public var primaryKey: [String]?
    /// Nil for the event time of the base.
    public var eventTime: String?
    public var features: [String]?
    public var onlineEnabled: Bool?
    public var ttlSeconds: Int64?
    public var description: String?
    public var engine: EngineName?

    public init(name: String, base: Reference, joins: [String]) {
        (self.name, self.base, self.joins) = (name, base, joins)
    }
}

public struct DeriveReply: Codable, Sendable {
    public var group: FeatureGroup
    public var warnings: [String]
}
