// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal
internal import HopsViews

public struct DatasetCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "td", abstract: "Manage training datasets.",
        subcommands: [
            DatasetList.self, DatasetInfo.self, DatasetCreate.self, DatasetCompute.self, DatasetRead.self,
            DatasetDelete.self,
        ])

    public init() {}
}

struct ViewArguments: ParsableArguments {
    @Argument(help: "Name of the feature view.") var view: String
    @Argument(help: "Version of the feature view.") var viewVersion: Int

    var reference: Reference { Reference(view, version: viewVersion) }
}

struct DatasetOptions: ParsableArguments {
    @Option(
        "Random splits (train:0.8,test:0.2) or time splits (train:..2024-06-01,test:2024-06-01..).", valueName: "splits"
    )
    var split: [String] = []
    @Option("Seed for random splits (default: a random one).", valueName: "n") var seed: Int64?
    @OptionGroup var rows: RowOptions
    @OptionGroup var entities: EntityOptions
    @OptionGroup var input: InputFlags
    @Option(help: "parquet (default) or csv.") var format: String?
    @Option("Description.", valueName: "text") var description: String?

    func request(_ view: Reference, tdVersion: Int?, client: any StoreClient) throws -> DatasetRequest {
        var request = DatasetRequest(view)
        (request.tdVersion, request.splits, request.seed, request.filter) = (tdVersion, split, seed, rows.filter)
        (request.startTime, request.endTime) = try rows.times()
        (request.dataFormat, request.description) = (format, description)
        (request.entities, request.timeColumn) = (try entities.upload(to: client), entities.timeColumn)
        if request.entities != nil { request.inputOptions = input.options }
        return request
    }
}

struct DatasetList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the training datasets of a feature view.")
    @OptionGroup var view: ViewArguments
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let datasets = try global.client().call(DatasetOperations.list, view.reference)
        try global.output.list(datasets, ["VERSION", "FORMAT", "DESCRIPTION", "CREATED"]) {
            ["\($0.version)", $0.dataFormat.rawValue, $0.description, "\($0.created)"]
        }
    }
}

struct DatasetInfo: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show the commits, seed and splits of a training dataset.")
    @OptionGroup var view: ViewArguments
    @Argument(help: "Version of the dataset.") var tdVersion: Int
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let dataset = try global.client().call(DatasetOperations.get, .init(view.reference, tdVersion: tdVersion))
        guard !global.output.isJSON else { return try global.output.json(dataset) }
        var details: [(String, String?)] = [
            ("Feature view", "\(dataset.featureView)"), ("Version", "\(dataset.version)"),
            ("Description", dataset.description.nonEmpty), ("Created", "\(dataset.created)"),
            ("Format", dataset.dataFormat.rawValue), ("Location", dataset.location),
            ("Rows", dataset.numRows.map { "\($0)" } ?? "not computed"),
            ("Seed", dataset.splits.first?.share == nil ? nil : "\(dataset.seed)"),
            ("Filter", dataset.filter), ("Start time", dataset.startTime?.description),
            ("End time", dataset.endTime?.description), ("Labels", dataset.label.listed),
            ("Entities", dataset.entities.map { counted($0.numRows, "row") + " (copied)" }),
        ]
        for source in dataset.commits {
            details.append(
                ("Source", "\(source.featureGroup) \(source.commit.map { "at commit \($0)" } ?? "(copied)")"))
        }
        for split in dataset.splits {
            let range = [split.start, split.end].map { $0?.description ?? "" }.joined(separator: "..")
            let rows = split.numRows.map { " (\(counted($0, "row")))" } ?? ""
            details.append(("Split", "\(split.name):\(split.share.map { "\($0)" } ?? range)\(rows)"))
        }
        details.append(("Columns", dataset.columns.map(\.name).listed))
        for feature in dataset.statistics?.features ?? [] {
            guard let categories = feature.categories else { continue }
            let numbered = categories.prefix(100).enumerated().map { "\($0)=\($1)" }
            details.append(
                ("Categories of \(feature.name)", (numbered + (categories.count > 100 ? ["..."] : [])).listed))
        }
        try global.output.details(details)
    }
}

struct DatasetCreate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Record a training dataset at the current commits, without computing it.")
    @OptionGroup var view: ViewArguments
    @Argument(help: "Version of the dataset (default: the next).") var tdVersion: Int?
    @OptionGroup var options: DatasetOptions
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        let request = try options.request(view.reference, tdVersion: tdVersion, client: client)
        let dataset = try client.call(DatasetOperations.create, request)
        dataset.warnings?.forEach(Output.warn)
        try global.output.done(dataset, "Created training dataset version \(dataset.version) of \(dataset.featureView)")
    }
}

struct DatasetCompute: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compute", abstract: "Compute a training dataset and store its files.")
    @OptionGroup var view: ViewArguments
    @OptionGroup var options: DatasetOptions
    @Option("Compute this existing dataset from its recorded commits and seed.", valueName: "n")
    var tdVersion: Int?
    @OptionGroup var engine: EngineOption
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        var request = try options.request(view.reference, tdVersion: tdVersion, client: client)
        request.engine = try engine.name()
        let dataset = try client.call(DatasetOperations.compute, request)
        dataset.warnings?.forEach(Output.warn)
        let splits = dataset.splits.map { "\($0.name) \($0.numRows ?? 0)" }.listed.map { " (\($0))" } ?? ""
        try global.output.done(
            dataset,
            "Computed training dataset version \(dataset.version) of \(dataset.featureView): "
                + counted(dataset.numRows ?? 0, "row") + splits)
    }
}

struct DatasetRead: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "read", abstract: "Read a training dataset.")
    @OptionGroup var view: ViewArguments
    @Option("Version of the dataset (default: the newest).", valueName: "n") var tdVersion: Int?
    @Option("train, validation or test (default: all rows).", valueName: "name") var split: String?
    @Option(name: [.long, .short], help: "Number of rows (default: all).") var n: Int?
    @Option("Save the rows as .csv, .json or Parquet.", valueName: "file") var output: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var request = ReadDatasetRequest(view.reference)
        (request.tdVersion, request.split, request.limit) = (tdVersion, split, n)
        request.format = ResultFormat(output: output)
        let client = try global.client()
        try global.output.rows(client.call(DatasetOperations.read, request), from: client, to: output)
    }
}

struct DatasetDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a training dataset and its files.")
    @OptionGroup var view: ViewArguments
    @Argument(help: "Version of the dataset.") var tdVersion: Int
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let dataset = try global.client().call(DatasetOperations.delete, .init(view.reference, tdVersion: tdVersion))
        dataset.warnings?.forEach(Output.warn)
        try global.output.done(dataset, "Deleted training dataset version \(dataset.version) of \(dataset.featureView)")
    }
}
