// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsModel
internal import HopsTerminal
internal import HopsViews

struct ViewGet: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "get", abstract: "Read feature vectors from the online store.",
        discussion: "The features of an unknown or expired key are null. Labels are left out.")
    @OptionGroup var view: ServedView
    @Option(
        help: .init(
            "Keys and request values of one row, or a JSON object with them. Repeat for more rows.",
            valueName: "key=value,..."))
    var entry: [String]
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let request = VectorsRequest(
            view.reference, tdVersion: view.tdVersion, entries: try entry.map { try Value(entry: $0) })
        let reply = try global.client().call(ViewOperations.vectors, request)
        reply.warnings?.forEach(Output.warn)
        for index in reply.missing where entry.indices.contains(index) {
            Output.warn("no features found for `\(entry[index])`")
        }
        let (output, rows) = (global.output, reply.rows.map { $0.members ?? [] })
        if output.isJSON { return try output.json(rows.count == 1 ? reply.rows[0] : .list(reply.rows)) }
        if rows.count == 1 { return try output.details(rows[0].map { ($0.name, $0.value.cellText) }) }
        try output.table(rows.first?.map(\.name) ?? [], rows.map { $0.map(\.value.cellText) })
    }
}

struct ViewRead: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "read", abstract: "Read a feature view from the offline store.")
    @OptionGroup var view: ServedView
    @Option(name: [.long, .short], help: "Number of rows (default: all).") var n: Int?
    @Option("Save the rows as .csv, .json or Parquet.", valueName: "file") var output: String?
    @OptionGroup var entities: EntityOptions
    @Flag(help: "Include the labels.") var withLabels = false
    @OptionGroup var rows: RowOptions
    @OptionGroup var engine: EngineOption
    @OptionGroup var input: InputFlags
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var request = ReadViewRequest(view.reference)
        (request.tdVersion, request.limit, request.format) = (view.tdVersion, n, ResultFormat(output: output))
        (request.timeColumn, request.withLabels, request.filter) = (entities.timeColumn, withLabels, rows.filter)
        (request.startTime, request.endTime) = try rows.times()
        request.engine = try engine.name()
        request.inputOptions = input.options
        let client = try global.client()
        request.entities = try entities.upload(to: client)
        let reply = try client.call(ViewOperations.read, request)
        reply.warnings.forEach(Output.warn)
        try global.output.rows(reply.result, from: client, to: output)
    }
}
