// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HTTPClient
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

struct RonDBGet: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "get", abstract: "[internal] Read a row by its primary key from RonDB's REST server.",
        discussion: "The address is in HOPS_RDRS_URL, and the API key in HOPS_RDRS_TOKEN.")
    @Argument(help: "Name of the database.") var database: String
    @Argument(help: "Name of the table.") var table: String
    @Option("A column of the primary key and its value. Repeatable.", valueName: "key=value")
    var entry: [String] = []
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let filters: [Value] = try entry.map { text in
            guard case (let column, let given?) = text.cut(at: "="), !column.isEmpty else {
                throw HopsError(.invalid, "invalid --entry `\(text)`", hint: "write COLUMN=VALUE")
            }
            let value: Value = Int64(given).map { "\($0)" } == given ? .number(given) : .text(given)
            return ["column": .text(column), "value": value]
        }
        guard !filters.isEmpty else { throw HopsError(.invalid, "give --entry for each column of the primary key") }
        var http = try ServiceHTTP(service.require(.rdrs))
        if let key = http.address.token { (http.headers["X-API-KEY"], http.headers["Authorization"]) = (key, nil) }
        let path = "/0.1.0/\(ServiceHTTP.segment(database))/\(ServiceHTTP.segment(table))/pk-read"
        let reply = try http.json("POST", path, body: ["filters": .list(filters)])
        guard let row = reply["data"], let columns = row.members else { throw http.unexpected() }
        guard !service.global.json else { return try service.output.json(row) }
        try service.output.table(columns.map(\.name), [columns.map(\.value.cellText)])
    }
}
