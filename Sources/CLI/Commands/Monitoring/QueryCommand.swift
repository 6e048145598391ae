// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
internal import Model
internal import Parse

package struct QueryCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "query", abstract: "Query the cluster state with read-only SQL.",
        discussion: """
            Returns at most 10,000 rows. With -o name, prints only the first column.
            """,
        examples: "query \"select node, count(*) from tasks group by node\"",
        "query \"select name from sqlite_master where type = 'table'\"")

    @Argument(help: "A SELECT statement, or - to read it from standard input.")
    var sql: String
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var read: ReadOption

    package init() {}

    package func run() async throws {
        let output = try global.result()
        let input = InputSource.standardInput
        let text = sql == "-" ? try TextFile.text(try output.terminal.readFile(input), name: input.name) : sql
        let answer = try await global.client().call(SystemAPI.query, query: read.query, body: QueryRequest(sql: text))
        let view = answer.value
        var table = Table(view.columns.map { Table.Column($0) })
        table.rows = view.rows.map { row in
            view.columns.indices.map { $0 < row.count ? Self.cell(row[$0]) : Cell("") }
        }
        for column in view.columns.indices {
            table.columns[column].isRight =
                view.rows.allSatisfy { column < $0.count && $0[column].isNumberOrNull }
                && !view.rows.isEmpty
        }
        let names = view.rows.compactMap(\.first).map { Self.cell($0).text }
        try output.show(answer, names: names, as: table)
        // The JSON has the field `truncated`.
        if view.truncated, output.format != .json {
            throw CLIError(
                .general, "the result was truncated to \(plural(view.rows.count, "row"))",
                hint: "add a LIMIT or WHERE clause")
        }
    }

    private static func cell(_ cell: QueryCell) -> Cell {
        switch cell {
        case .null: Cell("NULL", .dim)
        case .integer(let value): Cell(value)
        case .real(let value): Cell("\(value)")
        case .text(let text): text.isEmpty ? Cell("''", .dim) : Cell(text)
        }
    }
}

extension QueryCell {
    fileprivate var isNumberOrNull: Bool {
        switch self {
        case .integer, .real, .null: true
        case .text: false
        }
    }
}
