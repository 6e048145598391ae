// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct GroupDeleteRows: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete-rows", abstract: "Delete the rows of some keys or values, offline and online.",
        discussion: """
            An entry has the primary key. With the event time or the partition key, it deletes only the rows that match \
            those too. Earlier commits and training datasets keep the rows. --erase rewrites the earlier commits, and \
            lists the training datasets that still hold the keys.

            Examples:
              hops fg delete-rows users --entry id=7 --erase --yes
              hops fg delete-rows payments --where user_id=7 --erase --yes
            """)
    @OptionGroup var target: NameAndOnlyVersion
    @Option("One key, or a JSON object with it. Repeat for more keys.", valueName: "key=value,...")
    var entry: [String] = []
    @Option(
        name: .customLong("where"),
        help: .init(
            "Select rows by any column. If repeated, a row needs one of the values of each column.",
            valueName: "column=value"))
    var conditions: [String] = []
    @Option("CSV, Parquet or JSON file with the keys.", valueName: "path") var file: String?
    @Flag(help: "Accept a part of the primary key, and delete all rows that match it.") var partialKey = false
    @Flag(help: "Also remove the rows from the history. This cannot be undone.") var erase = false
    @Flag(name: .shortAndLong, help: "Do not prompt for confirmation.") var yes = false
    @OptionGroup var input: InputFlags
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard [!entry.isEmpty, !conditions.isEmpty, file != nil].count(where: { $0 }) == 1 else {
            throw HopsError(.invalid, "give either --entry, --where or --file")
        }
        var request = DeleteRowsRequest(target.reference)
        request.entries = entry.isEmpty ? nil : try entry.map { try Value(entry: $0) }
        request.where = conditions.isEmpty ? nil : try combinations()
        (request.input, request.partialKey, request.erase) = (input.options, partialKey, erase)
        let keys = conditions.listed ?? file.map { "the keys in \($0)" } ?? counted(entry.count, "key")
        guard try yes || Output.confirm("\(erase ? "Erase" : "Delete") the rows of \(keys) from \(target.name)?") else {
            throw HopsError(.invalid, "the deletion is not confirmed", hint: "add --yes")
        }
        let (client, output) = (try global.client(), global.output)
        request.file = try file.map { try client.upload($0 == "-" ? nil : $0) }
        let reply = try client.call(GroupOperations.deleteRows, request)
        reply.warnings.forEach(Output.warn)
        try output.done(
            reply, "\(erase ? "Erased" : "Deleted") \(counted(reply.rows, "row")) from \(reply.featureGroup)")
        guard let datasets = reply.datasets, !output.isJSON else { return }
        guard !datasets.isEmpty else { return try output.line("No training dataset holds the keys") }
        try output.line(
            "These training datasets still hold the keys. Remove them with `hops td delete`.\n"
                + "If a model uses one, first replace it with a model that is trained on a new dataset.")
        try output.table(
            ["VIEW", "VERSION", "DATASET", "HOLDS THE KEYS"],
            datasets.map {
                [
                    $0.featureView.name, "\($0.featureView.version ?? 1)", "\($0.version)",
                    $0.confirmed ? "yes" : "possibly (it has no key columns)",
                ]
            })
    }

    /// Unlike an entry, a condition has one column, so its value can have commas and equals signs.
    private static func members(of condition: String) throws -> [Value.Member] {
        if condition.hasBytePrefix("{") { return try Value(json: condition).members ?? [] }
        guard case (let column, let value?) = condition.cut(at: "=") else {
            throw HopsError(
                .invalid, "invalid condition `\(condition)`",
                hint: "write COLUMN=VALUE, and repeat --where for several columns")
        }
        return [Value.Member(try Name.normalized(column, of: "column"), .text(value))]
    }

    /// One object for each combination of the values of different columns.
    private func combinations() throws -> [Value] {
        let parsed = try conditions.map(Self.members)
        var rows: [[Value.Member]] = [[]]
        for choices in Dictionary(grouping: parsed, by: { Set($0.map(\.name)) }).values {
            guard rows.count * choices.count <= 1_000_000 else {
                throw HopsError(.invalid, "--where has over a million combinations", hint: "use several commands")
            }
            rows = rows.flatMap { row in choices.map { row + $0 } }
        }
        return rows.map { .object($0) }
    }
}
