// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

struct AuditExport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "export", abstract: "Export the whole audit log as JSON lines or CSV (admins only).",
        discussion: """
            Writes every entry in the time range, oldest first. A warning appears if
            entries in that range were already pruned. In CSV, text that a spreadsheet
            would run as a formula starts with an apostrophe.
            """,
        examples: "audit export > audit.jsonl",
        "audit export q1.csv --since 2026-01-01T00:00:00Z --until 2026-04-01T00:00:00Z")

    enum Format: String, CaseIterable, ExpressibleByArgument { case jsonl, json, csv }

    @Argument(help: "File to write (default: standard output).", completion: .file())
    var file: String?
    @Option(
        name: [.long, .customShort("o"), .customLong("output")],
        help: "Format; json means jsonl (default: csv for a .csv file, otherwise jsonl).")
    var format: Format?
    @Option("Export entries since this time: 24h, 30d or an RFC 3339 time.", valueName: "time") var since: String?
    @Option("Export entries until this time.", valueName: "time") var until: String?
    @Option(name: .shortAndLong, help: ArgumentHelp("Export only the entries of this namespace.", valueName: "ns"))
    var namespace: String?
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let terminal: Terminal = Terminal.current
        let now: Timestamp = terminal.now()
        let from: Timestamp? = try since.map { try DurationParser.since($0, now: now) }
        let to: Timestamp? = try until.map { try DurationParser.since($0, now: now, flag: "--until") }
        let isCSV: Bool = format.map { $0 == .csv } ?? (file?.lowercased().hasSuffix(".csv") == true)
        let range: Client.Query = [("since", from?.description), ("until", to?.description)]
        let query: Client.Query = range + [("format", isCSV ? "csv" : "jsonl")] + read.query
        let client: Client = connection.global.client(namespace: namespace)
        try await ExportFile.write(to: file, terminal) { write in
            try await client.pieces(
                ComplianceAPI.exportAudit, query: query, timeout: nil, silence: .seconds(120), each: write)
        }
        // Read last, so that it covers entries that were pruned during the export.
        let retention: AuditRetention = try await client.call(ComplianceAPI.auditRetention).value
        if let through = retention.prunedThrough, let text = retention.text, from ?? through <= through {
            terminal.note("warning: \(text)")
            terminal.note("hint: to keep all entries, run `hivemind log-target create NAME --audit --to URL`")
        }
        if let file, file != "-" { terminal.note("exported the audit log to `\(file)`") }
    }
}
