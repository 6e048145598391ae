// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsModel
internal import HopsTerminal
internal import HopsViews

struct EngineOption: ParsableArguments {
    @Option("Engine for the join: duckdb (default) or spark.", valueName: "name") var engine: String?

    func name() throws -> EngineName? {
        guard let engine else { return nil }
        guard let name = EngineName(rawValue: engine.lowercased()) else {
            throw HopsError(.invalid, "invalid engine `\(engine)`", hint: "use duckdb or spark")
        }
        return name
    }
}

struct JoinOption: ParsableArguments {
    @Option(
        "Join a group: \"GROUP[:VERSION] INNER|LEFT|RIGHT|FULL COLUMN[=RIGHT_COLUMN][,...] [PREFIX]\". "
            + "The default version is the oldest.", valueName: "spec")
    var join: [String] = []
}

struct RowOptions: ParsableArguments {
    @Option("Keep the matching rows, such as \"amount > 10 AND city == 'Oslo'\".", valueName: "condition")
    var filter: String?
    @Option("Keep the rows from this event time on (UTC).", valueName: "time") var startTime: String?
    @Option("Keep the rows before this event time (UTC).", valueName: "time") var endTime: String?

    func times() throws -> (Timestamp?, Timestamp?) {
        try (startTime.map { try Value.text($0).decode() }, endTime.map { try Value.text($0).decode() })
    }
}

struct EntityOptions: ParsableArguments {
    @Option("Read the features for the keys and times in this CSV, Parquet or JSON file.", valueName: "file")
    var entities: String?
    @Option("Column of that file with the times (default: the event time or event_timestamp).", valueName: "name")
    var timeColumn: String?

    func upload(to client: any StoreClient) throws -> FileReference? {
        try entities.map { try client.upload($0 == "-" ? nil : $0) }
    }
}

/// The arguments `NAME [--version N]` of a change, which must not guess among several versions.
struct NameAndOnlyVersion: ParsableArguments {
    @Argument(help: "Name.") var name: String
    @Option("Version; required if there are several.", valueName: "n") var version: Int?

    var reference: Reference { Reference(name, version: version) }
}

/// The view and the statistics that a read uses.
struct ServedView: ParsableArguments {
    @Argument(help: "Name.") var name: String
    @Option("Version (default: the oldest).", valueName: "n") var version: Int?
    @Option("Training dataset whose statistics the transformations use (default: the first computed).", valueName: "n")
    var tdVersion: Int?

    var reference: Reference { Reference(name, version: version) }
}

extension Array where Element: CustomStringConvertible {
    /// The items with commas between them, or nil for an empty list.
    var listed: String? { isEmpty ? nil : map(\.description).joined(separator: ", ") }
}
