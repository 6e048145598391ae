// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsCluster
internal import HopsConnectors
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

struct RonDBQuery: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query", abstract: "[internal] Run one SQL statement. It is read-only without --confirm.",
        discussion: "The online store has a table NAME_VERSION for each online feature group. It is always read-only.")
    @Argument(help: "The statement.") var sql: String
    @Option("Default database on the MySQL server.", valueName: "name") var database: String?
    @Flag(help: "Print CSV.") var csv = false
    @Option("Write the rows to a .csv or .json file.", valueName: "file") var output: String?
    @Flag(help: "Allow a statement that changes data or the server.") var confirm = false
    @Option(help: "Address of the service (default: find it; see `hops config services`).") var url: String?
    @Option("Limit for the statement and its output, such as 5m (default: 30s without a row).", valueName: "duration")
    var timeout: String?
    @OptionGroup var source: SourceOption
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let (statement, format) = (try bareQuery(sql), try format())
        let limit = try TimeoutOption.parse(["--timeout=\(timeout ?? "1h")"]).duration()
        let platform = { try Platform(global, url: url, timeout: min(limit, ServiceOptions.defaultTimeout)) }
        guard var address = try source.server(url: url, on: platform) else {
            return try queryOnlineTables(statement, format: format, seconds: timeout == nil ? 120 : wholeSeconds(limit))
        }
        address.timeout = limit
        let silence = timeout == nil ? 30 : nil
        try withConnection(to: address, database: database, silenceSeconds: silence, allowsWrites: confirm) {
            connection in
            let cancel = try makeCancel(for: connection, at: address)
            if !confirm { try connection.prepareToRead(statement) }
            var outcome: (rows: Int?, changed: UInt64) = (nil, 0)
            func print(to writer: FileWriter) throws {
                outcome = try execute(statement, on: connection, format: format, to: writer)
            }
            do {
                if let output {
                    try Files.write(output, print)
                } else {
                    try print(to: FileWriter(1, name: "standard output"))
                }
            } catch let error as HopsError where error.code == .timedOut {
                cancel()
                throw error
            }
            guard let rows = outcome.rows else {
                return try global.output.done(
                    ["affectedRows": outcome.changed], "Query OK, \(counted(outcome.changed, "row")) affected")
            }
            guard let output else { return }
            let summary: Value = ["output": .text(output), "rows": Value(rows)]
            try global.output.done(summary, "Wrote \(counted(rows, "row")) to \(output)")
        }
    }

    private func format() throws -> RowPrinter.Format {
        guard let output else {
            guard !(csv && global.json) else { throw HopsError(.invalid, "give either --csv or --json, not both") }
            return csv ? .csv : global.json ? .json : .table
        }
        let format = ResultFormat(output: output)
        guard format == .csv || (format == .jsonLines && !csv) else {
            throw HopsError(.invalid, "the name after --output must end in \(csv ? ".csv" : ".csv or .json")")
        }
        return format == .csv ? .csv : .json
    }

    /// - Returns: `rows` is nil if the statement has no result.
    private func execute(
        _ statement: String, on connection: MySQLConnection, format: RowPrinter.Format, to writer: FileWriter
    ) throws -> (rows: Int?, changed: UInt64) {
        var (printer, results) = (RowPrinter?.none, 0)
        do {
            let changed = try connection.execute(statement) { columns in
                results += 1
                if results == 1 { printer = RowPrinter(columns, format: format, to: writer) }
            } row: { cells, lengths in
                if results == 1 { try printer?.add(cells: cells, lengths: lengths) }
            }
            try printer?.finish()
            if results > 1 { Output.warn("the statement returned \(results) results; only the first is shown") }
            return (printer?.rowCount, changed)
        } catch {
            try printer?.abandon()
            throw error
        }
    }

    private func queryOnlineTables(_ statement: String, format: RowPrinter.Format, seconds: Int) throws {
        guard database == nil else {
            throw HopsError(
                .invalid, "--database needs a MySQL server",
                hint: "give --url, or choose the online tables of a project with --project")
        }
        // The extra second lets a healthy server report the timeout itself.
        let client = try global.client().waiting(atMost: timeout == nil ? nil : .seconds(seconds + 1))
        let request = OnlineQuery(
            sql: withStandardQuotes(statement), format: format == .csv ? .csv : nil, timeoutSeconds: Int64(seconds))
        let result = try client.call(OnlineTableOperations.query, request)
        guard format == .csv, output == nil, let file = result.file else {
            return try global.output.rows(result, from: client, to: output)
        }
        let writer = FileWriter(1, name: "standard output")
        try client.stream(file) { try writer.write($0) }
        try writer.flush()
    }
}
