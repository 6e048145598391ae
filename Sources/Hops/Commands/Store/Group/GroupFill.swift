// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Glibc
internal import HopsFeatures
internal import HopsModel
internal import HopsStorage
internal import HopsTerminal

struct GroupFill: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "fill", abstract: "Set some features of existing rows, and keep their other features.",
        discussion: "Each row of the file has the primary key, the event time and the features to set.")
    @OptionGroup var target: NameAndOnlyVersion
    @Option("CSV, Parquet or JSON file. Default: standard input.", valueName: "path") var file: String?
    @Flag(help: "Skip the rows that the group does not have.") var ignoreUnknownRows: Bool = false
    @OptionGroup var input: InputFlags
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard file != nil || isatty(0) == 0 else {
            throw HopsError(.invalid, "no rows to fill from", hint: "use --file, or pipe JSON or CSV to standard input")
        }
        let client = try global.client()
        var request = FillRequest(target.reference)
        request.input = input.options
        request.input?.ignoreUnknownRows = ignoreUnknownRows ? true : nil
        request.file = try client.upload(file == "-" ? nil : file)
        let reply = try client.call(GroupOperations.fill, request)
        reply.warnings?.forEach(Output.warn)
        try global.output.done(reply, "Filled \(counted(reply.rows, "row")) of \(reply.featureGroup):\(reply.version)")
    }
}
