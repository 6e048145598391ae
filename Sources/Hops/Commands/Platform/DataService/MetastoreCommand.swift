// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsPlatform
internal import HopsTerminal

public struct MetastoreCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "metastore", abstract: "[internal] Browse a Hive metastore.",
        subcommands: [MetastoreDatabases.self, MetastoreTables.self, MetastoreDescribe.self])

    public init() {}
}

struct MetastoreDatabases: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "databases", abstract: "[internal] List databases.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let names = try Metastore(service.require(.metastore)).databases()
        try service.output.list(names, ["NAME"]) { [$0] }
    }
}

struct MetastoreTables: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tables", abstract: "[internal] List the tables of a database.")
    @Argument(help: "Name of the database.") var database: String
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let names = try Metastore(service.require(.metastore)).tables(in: database)
        try service.output.list(names, ["NAME"]) { [$0] }
    }
}

struct MetastoreDescribe: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "[internal] Show the columns of a table.")
    @Argument(help: "Name of the database.") var database: String
    @Argument(help: "Name of the table.") var table: String
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let columns = try Metastore(service.require(.metastore)).columns(of: table, in: database)
        try service.output.list(columns, ["NAME", "TYPE", "COMMENT"]) { [$0.name, $0.type, cell($0.comment)] }
    }
}
