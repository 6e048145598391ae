// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

public struct GroupCommand: ParsableCommand {
    public static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "fg", abstract: "Manage feature groups.",
        subcommands: [
            GroupList.self, GroupInfo.self, GroupFeatures.self, GroupPreview.self, GroupCreate.self, GroupUpdate.self,
            GroupInsert.self, GroupFill.self, GroupDeleteRows.self, GroupCommits.self, GroupCompact.self,
            GroupDelete.self, GroupCreateExternal.self, GroupMaterialize.self, GroupMaterializeOnline.self,
            GroupStats.self, GroupSearch.self, GroupLineage.self, GroupDerive.self,
        ])

    public init() {}
}

struct GroupList: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List feature groups.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let groups = try global.client().call(GroupOperations.list, Empty())
        try global.output.list(groups, ["NAME", "VERSION", "TYPE", "ONLINE", "FEATURES", "DESCRIPTION"]) {
            [
                $0.name, "\($0.version)", $0.type.rawValue, $0.onlineEnabled ? "yes" : "no", "\($0.features.count)",
                $0.description,
            ]
        }
    }
}

struct GroupInfo: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show the details of a feature group.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let group = try global.client().call(GroupOperations.get, target.reference)
        let output = global.output
        guard !output.isJSON else { return try output.json(group) }
        let checks: [(String, String?)] = (group.checks ?? []).map {
            ($0.action == .warn ? "Warning" : "Check", $0.rule)
        }
        let details: [(String, String?)] = [
            ("Name", group.name), ("Version", "\(group.version)"), ("ID", "\(group.id)"), ("Type", group.type.rawValue),
            ("Description", group.description.nonEmpty), ("Created", "\(group.created)"),
            ("Online", group.onlineEnabled ? "yes" : "no"),
            ("Format", group.type == .external ? nil : "\(group.timeTravelFormat) (stored as Parquet)"),
            ("Primary key", group.primaryKey.listed), ("Partition key", group.partitionKey.listed),
            ("Event time", group.eventTime), ("Time unit", group.timeUnit?.rawValue),
            ("TTL", group.ttlSeconds.map(durationText)),
            ("Rows", group.numRows.map { "\($0)" }), ("Parents", group.parents.listed),
            ("Source", (group.source?["summary"] ?? group.source)?.plainText),
        ]
        try output.details(details + checks)
        try output.line("")
        try printFeatures(of: group, to: output)
        guard !group.embeddings.isEmpty else { return }
        try output.line("")
        try output.list(group.embeddings, ["COLUMN", "DIMENSION", "METRIC"]) {
            [$0.name, "\($0.dimension)", $0.similarityFunctionType.rawValue]
        }
    }
}

struct GroupFeatures: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "features", abstract: "List the features of a feature group.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        try printFeatures(of: global.client().call(GroupOperations.get, target.reference), to: global.output)
    }
}

struct GroupPreview: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "preview", abstract: "Show the first rows of a feature group.")
    @OptionGroup var target: NameAndVersion
    @Option(name: [.long, .short], help: "Number of rows.") var n = 10
    @Option("Show the rows as they were after this commit.", valueName: "id") var commit: Int64?
    @Option("Save the rows as .csv, .json or Parquet.", valueName: "file") var output: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        var request = PreviewRequest(target.reference, limit: n, format: ResultFormat(output: output))
        request.commit = commit
        try global.output.rows(client.call(GroupOperations.preview, request), from: client, to: output)
    }
}

struct GroupCommits: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "commits", abstract: "List the writes to a feature group.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let commits = try global.client().call(GroupOperations.commits, target.reference)
        try global.output.list(commits, ["COMMIT", "TIME", "ROWS", "BYTES", "KIND"]) {
            ["\($0.id)", "\($0.time)", "\($0.rows)", "\($0.bytes)", $0.kind.rawValue]
        }
    }
}

struct GroupCompact: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compact", abstract: "Merge the files of a feature group for faster reads.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let group = try global.client().call(GroupOperations.compact, target.reference)
        try global.output.done(group, "Compacted feature group \(group)")
    }
}

struct GroupDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a version of a feature group and its rows.")
    @OptionGroup var target: NameAndOnlyVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let group = try global.client().call(GroupOperations.delete, target.reference)
        try global.output.done(group, "Deleted feature group \(group)")
    }
}

/// In the largest unit of `--ttl` that divides the duration.
private func durationText(_ seconds: Int64) -> String {
    let units: [(seconds: Int64, name: String)] = [(86400, "d"), (3600, "h"), (60, "m")]
    return units.first { seconds % $0.seconds == 0 }.map { "\(seconds / $0.seconds)\($0.name)" } ?? "\(seconds)s"
}

private func printFeatures(of group: FeatureGroup, to output: Output) throws {
    try output.list(group.features, ["NAME", "TYPE", "PRIMARY", "DESCRIPTION"]) {
        [$0.name, "\($0.type)", $0.primary ? "yes" : "no", $0.description]
    }
}
