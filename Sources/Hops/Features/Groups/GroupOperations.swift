// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

public enum GroupOperations {
    public static let list = Operation<Empty, [FeatureGroup]>(.get, "/v1/groups", "List feature groups")
    public static let get = Operation<Reference, FeatureGroup>(.get, "/v1/groups/{name}", "Get a feature group")
    public static let create = Operation<CreateGroupRequest, FeatureGroup>(
        .post, "/v1/groups", "Create a feature group")
    public static let delete = Operation<Reference, Reference>(
        .delete, "/v1/groups/{name}", "Delete a version of a feature group")
    public static let preview = Operation<PreviewRequest, RowResult>(
        .get, "/v1/groups/{name}/rows", "Read rows of a feature group")
    public static let insert = Operation<InsertRequest, WriteReply>(
        .post, "/v1/groups/{name}/rows", "Insert or replace rows of a feature group", job: "INSERT")
    public static let update = Operation<UpdateGroupRequest, GroupReply>(
        .post, "/v1/groups/{name}/update", "Add or widen features of a feature group, or change its checks and settings"
    )
    public static let fill = Operation<FillRequest, WriteReply>(
        .post, "/v1/groups/{name}/fill", "Set some features of existing rows", job: "INSERT")
    public static let deleteRows = Operation<DeleteRowsRequest, DeleteRowsReply>(
        .post, "/v1/groups/{name}/delete-rows", "Delete or erase the rows of some keys or values", job: "DELETE")
    public static let commits = Operation<Reference, [Commit]>(
        .get, "/v1/groups/{name}/commits", "List the commits of a feature group")
    public static let compact = Operation<Reference, Reference>(
        .post, "/v1/groups/{name}/compact", "Merge the files of a feature group", job: "COMPACT")
}

public enum JobOperations {
    public static let list = Operation<Empty, [JobRun]>(.get, "/v1/jobs", "List the newest run of each job")
    public static let status = Operation<JobRequest, JobRun>(.get, "/v1/jobs/{name}", "Get a run of a job")
    public static let runs = Operation<JobRunsRequest, [JobRun]>(
        .get, "/v1/jobs/{name}/runs", "List the runs of a job, newest first")
}

public struct JobRunsRequest: Codable, Sendable {
    public var name: String

    public init(name: String) { self.name = name }
}

public struct CreateGroupRequest: Codable, Sendable {
    public var name: String
    public var primaryKey: [String]
    public var version: Int?
    /// Without features, the group has its keys as strings and its event time as a timestamp.
    public var features: [Field]?
    public var eventTime: String?
    public var partitionKey: [String]?
    public var embeddings: [Embedding]?
    public var onlineEnabled: Bool?
    public var ttlSeconds: Int64?
    public var timeTravelFormat: String?
    public var description: String?
    public var timeUnit: TimeUnit?
    public var checks: [Check]?
    /// The settings that `apply` removes, also if it has not set them.
    public var cleared: [Setting]?

    public enum Setting: String, Codable, CaseIterable, Sendable { case ttl, checks, warnings }

    public init(name: String, primaryKey: [String]) { (self.name, self.primaryKey) = (name, primaryKey) }
}

/// A field that is not set stays as it is.
public struct UpdateGroupRequest: RecordRequest {
    public var name: String
    /// Required if the group has several versions.
    public var version: Int?
    public var addFeatures: [Field]?
    /// New types that hold all values of the present ones.
    public var widenFeatures: [Field]?
    public var ttlSeconds: Int64?
    public var removeTtl: Bool?
    /// Removes the checks with these rules.
    public var removeChecks: [String]?
    /// A check replaces an existing one with the same rule.
    public var addChecks: [Check]?
    public var timeUnit: TimeUnit?
    /// The online store can be turned on, but not off.
    public var onlineEnabled: Bool?
    public var description: String?

    public init(_ group: Reference) { (name, version) = (group.name, group.version) }
}

public struct GroupReply: Codable, Sendable {
    public var group: FeatureGroup
    public var warnings: [String]
}

/// Exactly one of `entries`, `file` and `where` must be set. Each row of the first two has the primary key, and can have
/// the event time and the partition key.
public struct DeleteRowsRequest: RecordRequest {
    public var name: String
    /// Required if the group has several versions.
    public var version: Int?
    public var entries: [Value]?
    /// Objects with the values of any features. A row is selected if it has all values of one object.
    public var `where`: [Value]?
    public var file: FileReference?
    public var input: InputOptions?
    /// Accepts a part of the primary key.
    public var partialKey: Bool?
    /// Also removes the rows from all earlier commits.
    public var erase: Bool?

    public init(_ group: Reference) { (name, version) = (group.name, group.version) }
}

public struct DeleteRowsReply: Codable, Sendable {
    public struct Dataset: Codable, Sendable {
        public var featureView: Reference
        public var version: Int
        /// False if the dataset has no key columns that could be searched.
        public var confirmed: Bool
    }

    public var featureGroup: Reference
    public var rows: Int64
    /// Nil if no row has the keys.
    public var commit: Int64?
    /// After an erasure, the training datasets that still hold the keys.
    public var datasets: [Dataset]?
    public var warnings: [String]
}

public struct PreviewRequest: RecordRequest {
    public var name: String
    public var version: Int?
    public var limit: Int?
    public var format: ResultFormat?
    /// Reads the rows as they were after this commit.
    public var commit: Int64?

    public init(_ group: Reference, limit: Int?, format: ResultFormat?) {
        (name, version, self.limit, self.format) = (group.name, group.version, limit, format)
    }
}

/// Exactly one of `file`, `rows` and `generate` must be set.
public struct InsertRequest: RecordRequest {
    public var name: String
    /// Required if the group has several versions.
    public var version: Int?
    public var file: FileReference?
    public var rows: [Value]?
    public var generate: Int?
    public var onlineOnly: Bool?
    /// Creates the group together with its rows. A rejected insert creates nothing.
    public var create: CreateGroupRequest?
    public var input: InputOptions?

    public init(_ group: Reference) { (name, version) = (group.name, group.version) }
}

/// Exactly one of `file` and `rows` must be set. Each row has the primary key, the event time and the features to set.
public struct FillRequest: RecordRequest {
    public var name: String
    /// Required if the group has several versions.
    public var version: Int?
    public var file: FileReference?
    public var rows: [Value]?
    public var input: InputOptions?

    public init(_ group: Reference) { (name, version) = (group.name, group.version) }
}

/// The reply to an insert or a materialization.
public struct WriteReply: Codable, Sendable {
    enum CodingKeys: String, CodingKey {
        case status, featureGroup = "feature_group", version, rows, commit, job, warnings
    }

    public var status = "success"
    public var featureGroup: String
    public var version: Int
    /// The rows that were written, or the keys that were loaded into the online store.
    public var rows: Int64
    public var commit: Int64?
    public var job: String?
    public var warnings: [String]?

    public init(_ group: FeatureGroup, rows: Int64, commit: Int64?, in context: StoreContext) {
        (featureGroup, version, self.rows, self.commit) = (group.name, group.version, rows, commit)
        (job, warnings) = (context.job?.name, context.warnings.nonEmpty)
    }
}

public struct JobRequest: Codable, Sendable {
    public var name: String
    /// Nil for the newest run.
    public var id: Int64?

    public init(name: String, id: Int64? = nil) { (self.name, self.id) = (name, id) }
}
