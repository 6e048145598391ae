// SPDX-License-Identifier: Apache-2.0
public import HopsModel
public import HopsStorage

public enum ConnectorOperations {
    public static let list = Operation<Empty, [Connector]>(.get, "/v1/connectors", "List connectors")
    public static let get = Operation<Reference, Connector>(.get, "/v1/connectors/{name}", "Get a connector")
    public static let create = Operation<CreateConnectorRequest, Connector>(
        .post, "/v1/connectors", "Create a connector")
    public static let update = Operation<UpdateConnectorRequest, Connector>(
        .put, "/v1/connectors/{name}/credentials", "Replace the password or the keys of a connector")
    public static let delete = Operation<Reference, Connector>(.delete, "/v1/connectors/{name}", "Delete a connector")
    public static let test = Operation<Reference, ConnectorStatus>(
        .get, "/v1/connectors/{name}/status", "Test a connector")
    public static let databases = Operation<Reference, [SourceDatabase]>(
        .get, "/v1/connectors/{name}/databases", "List the databases or folders of a connector")
    public static let tables = Operation<TablesRequest, [SourceTable]>(
        .get, "/v1/connectors/{name}/tables", "List the tables or files of a connector")
    /// It needs write access, because it can read everything that the connector's login can.
    public static let preview = Operation<SourcePreviewRequest, RowResult>(
        .post, "/v1/connectors/{name}/preview", "Read rows from a connector")
    public static let createGroup = Operation<CreateExternalRequest, CreateExternalReply>(
        .post, "/v1/external-groups", "Create an external feature group", job: "MATERIALIZE")
}

/// The location of external data. It holds no credentials.
public struct Connector: StoredRecord {
    public enum Kind: String, Codable, CaseIterable, Sendable { case file = "FILE", s3 = "S3", jdbc = "JDBC" }

    public static let kind = "connector"

    public var id: Int64 = 0
    public var name: String
    public var version = 1
    public var type: Kind
    public var description = ""
    public var created = Timestamp(microseconds: 0)
    /// A directory or file, or a folder or object in the bucket.
    public var path: String?
    public var bucket: String?
    public var region: String?
    public var endpoint: String?
    public var connectionString: String?
    /// The name of the file that has the credentials. Replies leave it out.
    var credentialsFile: String?
}

public struct CreateConnectorRequest: Codable, Sendable {
    public var name: String
    public var type: Connector.Kind
    public var description: String?
    public var path: String?
    public var bucket: String?
    public var region: String?
    public var endpoint: String?
    public var connectionString: String?
    /// Connection options, each as `NAME=VALUE`.
    public var arguments: [String]?
    public var credentials: Credentials?

    public init(name: String, type: Connector.Kind, description: String?) {
        (self.name, self.type, self.description) = (name, type, description)
    }
}

public struct UpdateConnectorRequest: Codable, Sendable {
    public var name: String
    public var credentials: Credentials

    public init(name: String, credentials: Credentials) { (self.name, self.credentials) = (name, credentials) }
}

public struct ConnectorStatus: Codable, Sendable {
    public var name: String
    public var status = "ok"
    public var detail: String
}

public struct SourceDatabase: Codable, Sendable { public var name: String }

public struct SourceTable: Codable, Sendable {
    public var name: String
    public var schema: String?
    /// `table`, `view`, or the format of a file.
    public var type: String
    public var bytes: Int64?
}

/// Chooses rows of a connector. The query takes precedence over the table.
public struct Selection: Codable, Sendable {
    public var database: String?
    public var schema: String?
    public var table: String?
    public var query: String?
    /// How CSV and JSON files are read. The date format also applies to the text columns of other sources.
    public var input: InputOptions?

    public init(database: String? = nil, schema: String? = nil, table: String? = nil, query: String? = nil) {
        (self.database, self.schema, self.table, self.query) = (database, schema, table, query)
    }
}

public struct TablesRequest: Codable, Sendable {
    public var name: String
    public var database: String?
    public var schema: String?

    public init(name: String, database: String?, schema: String?) {
        (self.name, self.database, self.schema) = (name, database, schema)
    }
}

public struct SourcePreviewRequest: Codable, Sendable {
    public var name: String
    public var source: Selection
    public var limit: Int?
    public var format: ResultFormat?

    public init(name: String, source: Selection, limit: Int?, format: ResultFormat?) {
        (self.name, self.source, self.limit, self.format) = (name, source, limit, format)
    }
}

public struct CreateExternalRequest: Codable, Sendable {
    public var name: String
    public var connector: String
    public var source: Selection
    public var primaryKey: [String]
    public var version: Int?
    /// Without features, the group has all columns of the source.
    public var features: [Field]?
    public var eventTime: String?
    public var embeddings: [Embedding]?
    public var onlineEnabled: Bool?
    public var ttlSeconds: Int64?
    public var description: String?

    public init(name: String, connector: String, source: Selection, primaryKey: [String]) {
        (self.name, self.connector, self.source, self.primaryKey) = (name, connector, source, primaryKey)
    }
}

public struct CreateExternalReply: Codable, Sendable {
    public var group: FeatureGroup
    public var warnings: [String]
}
