// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage
public import HopsViews

/// In all requests, `name` and `version` are those of the feature view.
public enum DatasetOperations {
    public static let list = Operation<Reference, [TrainingDataset]>(
        .get, "/v1/views/{name}/datasets", "List the training datasets of a feature view")
    public static let get = Operation<DatasetReference, TrainingDataset>(
        .get, "/v1/views/{name}/datasets/{tdVersion}", "Get a training dataset")
    public static let create = Operation<DatasetRequest, TrainingDataset>(
        .post, "/v1/views/{name}/datasets", "Record a training dataset without computing its rows")
    public static let compute = Operation<DatasetRequest, TrainingDataset>(
        .post, "/v1/views/{name}/compute", "Compute a new training dataset, or an existing one again",
        job: "TRAINING_DATASET")
    public static let read = Operation<ReadDatasetRequest, RowResult>(
        .get, "/v1/views/{name}/dataset-rows", "Read rows of a training dataset")
    public static let delete = Operation<DatasetReference, TrainingDataset>(
        .delete, "/v1/views/{name}/datasets/{tdVersion}", "Delete a training dataset")
}

public struct DatasetReference: RecordRequest {
    public var name: String
    public var version: Int?
    public var tdVersion: Int

    public init(_ view: Reference, tdVersion: Int) {
        (name, version, self.tdVersion) = (view.name, view.version, tdVersion)
    }
}

public struct DatasetRequest: RecordRequest {
    public var name: String
    public var version: Int?
    /// Nil for the next version.
    public var tdVersion: Int?
    /// A table of keys, times and labels. Without it, the dataset has the rows of the first group.
    public var entities: FileReference?
    public var inputOptions: InputOptions?
    public var timeColumn: String?
    /// Columns of the dataset that are labels, beside those of the view.
    public var labels: [String]?
    /// As `--split` takes them.
    public var splits: [String]?
    public var seed: Int64?
    public var filter: String?
    public var startTime: Timestamp?
    public var endTime: Timestamp?
    public var dataFormat: String?
    public var description: String?
    public var engine: EngineName?

    public init(_ view: Reference) { (name, version) = (view.name, view.version) }
}

public struct ReadDatasetRequest: RecordRequest {
    public var name: String
    public var version: Int?
    /// Nil for the newest dataset.
    public var tdVersion: Int?
    /// Nil for all splits, one after the other.
    public var split: String?
    /// Columns that a model predicts, instead of the dataset's labels.
    public var labels: [String]?
    public var limit: Int?
    public var format: ResultFormat?

    public init(_ view: Reference) { (name, version) = (view.name, view.version) }
}
