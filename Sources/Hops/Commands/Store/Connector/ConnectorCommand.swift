// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsConnectors
internal import HopsModel
internal import HopsStorage
internal import HopsTerminal

public struct ConnectorCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "connector", abstract: "Manage connectors to files, S3, PostgreSQL and MySQL.",
        subcommands: [
            ConnectorList.self, ConnectorInfo.self, ConnectorCreate.self, ConnectorUpdate.self, ConnectorTest.self,
            ConnectorDatabases.self, ConnectorTables.self, ConnectorPreview.self, ConnectorDelete.self,
        ], aliases: ["conn"])

    public init() {}
}

struct ConnectorName: ParsableArguments {
    @Argument(help: "Name of the connector.") var name: String
}

struct NamespaceOptions: ParsableArguments {
    @Option("Database, or a folder of a file or S3 connector.", valueName: "name") var database: String?
    @Option("Schema in the database.", valueName: "name") var schema: String?
}

struct SelectionOptions: ParsableArguments {
    @OptionGroup var namespace: NamespaceOptions
    @Option("Table, or a file, folder or file name pattern.", valueName: "name") var table: String?
    @Option("SELECT statement to run instead of reading --table.", valueName: "sql") var query: String?
    @OptionGroup var input: InputFlags

    var selection: Selection {
        var selection = Selection(database: namespace.database, schema: namespace.schema, table: table, query: query)
        if input.options != InputOptions() { selection.input = input.options }
        return selection
    }
}

struct ConnectorList: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List connectors.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let connectors = try global.client().call(ConnectorOperations.list, Empty())
        try global.output.list(connectors, ["NAME", "TYPE", "DESCRIPTION"]) {
            [$0.name, $0.type.rawValue, $0.description]
        }
    }
}

struct ConnectorInfo: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show the settings of a connector, without its credentials.")
    @OptionGroup var target: ConnectorName
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let connector = try global.client().call(ConnectorOperations.get, Reference(target.name))
        guard !global.json else { return try global.output.json(connector) }
        try global.output.details([
            ("Name", connector.name), ("ID", "\(connector.id)"), ("Type", connector.type.rawValue),
            ("Description", connector.description.nonEmpty),
            ("Created", "\(connector.created)"), ("Bucket", connector.bucket), ("Path", connector.path),
            ("Region", connector.region), ("Endpoint", connector.endpoint),
            ("Connection string", connector.connectionString),
        ])
    }
}

struct ConnectorTest: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "test", abstract: "Check that a connector can reach its source and log in.")
    @OptionGroup var target: ConnectorName
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let status = try global.client().call(ConnectorOperations.test, Reference(target.name))
        try global.output.done(status, "Connector \(status.name) works: \(status.detail)")
    }
}

struct ConnectorDatabases: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "databases", abstract: "List the databases of a connector, or its folders.")
    @OptionGroup var target: ConnectorName
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let databases = try global.client().call(ConnectorOperations.databases, Reference(target.name))
        try global.output.list(databases, ["NAME"]) { [$0.name] }
    }
}

struct ConnectorTables: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tables", abstract: "List the tables of a connector, or its data files.")
    @OptionGroup var target: ConnectorName
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let request = TablesRequest(name: target.name, database: namespace.database, schema: namespace.schema)
        let tables = try global.client().call(ConnectorOperations.tables, request)
        try global.output.list(tables, ["NAME", "TYPE", tables.first?.bytes == nil ? "SCHEMA" : "BYTES"]) {
            [$0.name, $0.type, $0.schema ?? "\($0.bytes ?? 0)"]
        }
    }
}

struct ConnectorPreview: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "preview", abstract: "Show the first rows of a table or query.")
    @OptionGroup var target: ConnectorName
    @OptionGroup var source: SelectionOptions
    @Option(name: [.long, .short], help: "Number of rows.") var n = 10
    @Option("Save the rows as .csv, .json or Parquet.", valueName: "file") var output: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        let request = SourcePreviewRequest(
            name: target.name, source: source.selection, limit: n, format: ResultFormat(output: output))
        try global.output.rows(client.call(ConnectorOperations.preview, request), from: client, to: output)
    }
}

struct ConnectorDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a connector and its credentials. The source is not changed.")
    @OptionGroup var target: ConnectorName
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let connector = try global.client().call(ConnectorOperations.delete, Reference(target.name))
        try global.output.done(connector, "Deleted connector \(connector.name)")
    }
}
