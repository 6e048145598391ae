// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// In requests for one version, the name can be `NAME@ALIAS`.
public enum ModelOperations {
    public static let list = Operation<Empty, [RegisteredModel]>(.get, "/v1/models", "List models")
    public static let get = Operation<Reference, RegisteredModel>(.get, "/v1/models/{name}", "Get a model")
    public static let register = Operation<RegisterModelRequest, RegisteredModel>(
        .post, "/v1/models", "Register a version of a model")
    public static let file = Operation<ModelFileRequest, FileReference>(
        .get, "/v1/models/{name}/file", "Download a file of a model")
    public static let features = Operation<Reference, ModelFeatures>(
        .get, "/v1/models/{name}/features", "List the keys and features of a model's feature view")
    public static let delete = Operation<Reference, Reference>(
        .delete, "/v1/models/{name}", "Delete a version of a model")
    public static let setAlias = Operation<ModelAliasRequest, RegisteredModel>(
        .put, "/v1/models/{name}/aliases/{alias}", "Create an alias of a model, or move it to another version")
    public static let deleteAlias = Operation<ModelAliasRequest, RegisteredModel>(
        .delete, "/v1/models/{name}/aliases/{alias}", "Delete an alias of a model")
}

public struct ModelAliasRequest: RecordRequest {
    public var name: String
    public var alias: String
    /// The version that gets the alias. Nil for the newest.
    public var version: Int?

    public init(name: String, alias: String, version: Int? = nil) {
        (self.name, self.alias, self.version) = (name, alias, version)
    }
}

public struct RegisterModelRequest: Codable, Sendable {
    public struct File: Codable, Sendable {
        public var path: String
        public var upload: FileReference

        public init(path: String, upload: FileReference) { (self.path, self.upload) = (path, upload) }
    }

    public var name: String
    public var files: [File] = []
    /// Nil for the next version.
    public var version: Int?
    public var framework: String?
    public var description: String?
    public var metrics: Value?
    public var modelSchema: ModelSchema?
    public var inputExample: Value?
    /// A CSV file whose first row replaces `inputExample`.
    public var inputExampleTable: FileReference?
    public var program: String?
    public var programFile: File?
    public var featureView: Reference?
    public var trainingDatasetVersion: Int?

    public init(name: String) { self.name = name }

    /// Validates everything but the files, so that a client can fail before it uploads them.
    public func model() throws -> RegisteredModel {
        try RegisteredModel.checkName(name)
        if let version { try Name.checkVersion(version) }
        let framework = framework?.lowercased() ?? "python"
        guard RegisteredModel.frameworks.contains(framework) else {
            throw HopsError(
                .invalid, "unknown framework `\(framework)`",
                hint: "choose one of: " + RegisteredModel.frameworks.joined(separator: ", "))
        }
        guard trainingDatasetVersion == nil || featureView != nil else {
            throw HopsError(.invalid, "a training dataset belongs to a feature view", hint: "add --feature-view")
        }
        let model = RegisteredModel(
            name: name, version: version ?? 0, description: description ?? "", framework: framework,
            metrics: metrics ?? .object([]), modelSchema: modelSchema, inputExample: inputExample, program: program)
        try checkMetrics(model.metrics)
        try modelSchema?.check()
        guard try Value(encoding: model).jsonBytes.count <= 1 << 20 else {
            throw HopsError(
                .invalid, "the description, metrics, schema and input example are larger than 1 MiB",
                hint: "store large data as a file of the model")
        }
        return model
    }
}

public struct ModelFileRequest: RecordRequest {
    public var name: String
    public var version: Int?
    /// Nil for the training program.
    public var path: String?

    public init(_ model: Reference, path: String?) { (name, version, self.path) = (model.name, model.version, path) }
}
