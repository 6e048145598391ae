// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Glibc
internal import HopsFeatures
internal import HopsModel
internal import HopsStorage
internal import HopsTerminal

struct GroupInsert: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "insert", abstract: "Insert rows from a file or from standard input.",
        discussion: "A row updates an earlier row with the same primary key, event time and partition key. "
            + "The features that it does not name keep their values.")
    @OptionGroup var target: NameAndOnlyVersion
    @Option("CSV, Parquet or JSON file.", valueName: "path") var file: String?
    @Option("Insert this many random rows with new keys.", valueName: "n") var generate: Int?
    @Flag(help: "Write to the online store only.") var onlineOnly = false
    @Flag(help: "Store null for the features that a row does not name.") var missingAsNull: Bool = false
    @OptionGroup var input: InputFlags
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard file == nil || generate == nil else {
            throw HopsError(.invalid, "give either --file or --generate, not both")
        }
        guard file != nil || generate != nil || isatty(0) == 0 else {
            throw HopsError(
                .invalid, "no rows to insert", hint: "use --file or --generate, or pipe JSON or CSV to standard input")
        }
        let client = try global.client()
        var request = InsertRequest(target.reference)
        request.generate = generate
        request.onlineOnly = onlineOnly
        request.input = input.options
        request.input?.missingAsNull = missingAsNull ? true : nil
        if generate == nil { request.file = try client.upload(file == "-" ? nil : file) }
        let reply = try client.call(GroupOperations.insert, request)
        reply.warnings?.forEach(Output.warn)
        try global.output.done(
            reply, "Inserted \(counted(reply.rows, "row")) into \(reply.featureGroup):\(reply.version)")
    }
}
