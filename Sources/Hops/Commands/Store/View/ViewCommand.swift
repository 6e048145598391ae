// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsModel
internal import HopsTerminal
internal import HopsViews

public struct ViewCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "fv", abstract: "Manage and read feature views.",
        subcommands: [
            ViewList.self, ViewInfo.self, ViewCreate.self, ViewGet.self, ViewRead.self, ViewVerify.self, ViewDrift.self,
            ViewDelete.self,
        ])

    public init() {}
}

struct ViewList: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List feature views.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let views = try global.client().call(ViewOperations.list, Empty())
        try global.output.list(views, ["NAME", "VERSION", "FEATURES", "DESCRIPTION"]) {
            [$0.name, "\($0.version)", "\($0.features.count)", $0.description]
        }
    }
}

struct ViewInfo: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show the groups, joins and features of a feature view.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let view = try global.client().call(ViewOperations.get, target.reference)
        let output = global.output
        guard !output.isJSON else { return try output.json(view) }
        let joins = zip(view.joins, view.featureGroups.dropFirst()).map { $0.summary(joining: $1, among: view.joins) }
        var details: [(String, String?)] = [
            ("Name", view.name), ("Version", "\(view.version)"), ("ID", "\(view.id)"),
            ("Description", view.description.nonEmpty), ("Created", "\(view.created)"),
            ("Feature group", view.featureGroups.first?.description),
        ]
        details += zip(view.joins, joins).map { ($0.match == .window ? "Window" : "Join", $1) }
        details.append(("Request values", view.requestValues?.map { "\($0.name):\($0.type)" }.listed))
        details += [("Labels", view.label.listed), ("Transformations", view.transformations.listed)]
        if !view.transformations.isEmpty {
            details.append(("Model inputs", view.modelInputs(statistics: nil).map(\.name).listed))
        }
        try output.details(details)
        try output.line("")
        try output.list(view.features, ["NAME", "TYPE", "GROUP", "LABEL"]) {
            [
                $0.name, "\($0.type)", "\(view.featureGroups[$0.source.table])",
                view.label.contains($0.name) ? "yes" : "no",
            ]
        }
    }
}

struct ViewCreate: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "create", abstract: "Create a feature view.")
    @Argument(help: "Name.") var name: String
    @Option(help: .init("Version.", valueName: "n")) var version = 1
    @Option(help: .init("Left side of the joins.", valueName: "name")) var featureGroup: String
    @Option("Version of that group (default: the newest).", valueName: "n") var fgVersion: Int?
    @OptionGroup var joins: JoinOption
    @Option(
        "Aggregate a group's recent rows: \"GROUP KEY[=RIGHT_KEY][,...] PERIOD[,...] FUNCTION[:FEATURE][,...] [PREFIX]\", "
            + "such as \"payments user_id 1h,7d count,sum:amount\". "
            + "The functions are count, count_distinct, sum, mean, stddev, min, max and last.", valueName: "spec")
    var window: [String] = []
    @Option(
        name: .customLong("request"),
        help: .init("Values that each request gives. One that no group has needs a type.", valueName: "a,b:type"))
    var requestValues: [String] = []
    @Option(
        "Features to include (default: all). If all are in the first group, joined groups add all of theirs.",
        valueName: "a,b")
    var features: [String] = []
    @Option("Features that a model predicts.", valueName: "a,b") var labels: [String] = []
    @Option("Apply a transformation function.", valueName: "function:column") var transform: [String] = []
    @Option("Description.", valueName: "text") var description: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var group = try Reference(parsing: featureGroup)
        guard group.version == nil || fgVersion == nil else {
            throw HopsError(.invalid, "give the version either in --feature-group or with --fg-version, not both")
        }
        group.version = group.version ?? fgVersion
        var request = CreateViewRequest(name: name, featureGroup: group)
        (request.version, request.description) = (version, description)
        (request.joins, request.transformations) = (joins.join, transform)
        (request.features, request.labels) = (features, labels)
        (request.windows, request.requestValues) = (window.nonEmpty, requestValues.nonEmpty)
        let view = try global.client().call(ViewOperations.create, request)
        view.warnings?.forEach(Output.warn)
        try global.output.done(view, "Created feature view \(view.reference)")
    }
}

struct ViewDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a feature view and its training datasets.")
    @Argument(help: "Name.") var name: String
    @Option("Version (default: all versions).", valueName: "n") var version: Int?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let views = try global.client().call(ViewOperations.delete, Reference(name, version: version))
        try global.output.done(views, "Deleted feature view \(views.listed ?? name)")
    }
}
