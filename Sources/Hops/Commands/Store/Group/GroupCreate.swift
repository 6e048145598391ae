// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct GroupCreate: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "create", abstract: "Create a feature group.")
    @Argument(help: "Name.") var name: String
    @Option(help: .init("Version.", valueName: "n")) var version = 1
    @Option(help: .init("Features that identify an entity.", valueName: "a,b")) var primaryKey: [String]
    @Option(help: .init("Features and their types (default string).", valueName: "name:type,...")) var features:
        [String] = []
    @Option("Feature that holds the time of a row.", valueName: "name") var eventTime: String?
    @Option(help: timeUnitHelp) var timeUnit: String?
    @Option("More features that identify a row.", valueName: "a,b") var partitionKey: [String] = []
    @Option(
        "Vector feature with the metric l2, cosine or dot_product. Implies --online.", valueName: "name:dim[:metric]")
    var embedding: [String] = []
    @Flag(help: "Also keep the newest row of each key in the online store.") var online = false
    @Option("How long a row stays valid after its event time, such as 2h or 7d.", valueName: "duration")
    var ttl: String?
    @Option(help: "DELTA or NONE. Both store Parquet files and keep the history.") var format = "DELTA"
    @Option("Description.", valueName: "text") var description: String?
    @OptionGroup var checks: CheckOptions
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var request = CreateGroupRequest(name: name, primaryKey: try Name.list(primaryKey, of: "feature"))
        request.version = version
        request.features = try Feature.list(parsing: features).map { Field($0.name, $0.type) }
        request.eventTime = eventTime
        request.partitionKey = try Name.list(partitionKey, of: "feature")
        request.embeddings = try embedding.map { try Embedding(parsing: $0) }
        request.onlineEnabled = online
        request.ttlSeconds = try ttl.map { try parseSeconds($0) }
        request.timeTravelFormat = format
        request.description = description
        request.timeUnit = try timeUnit.map { try TimeUnit(parsing: $0) }
        request.checks = checks.all.nonEmpty
        let group = try global.client().call(GroupOperations.create, request)
        try global.output.done(group, "Created feature group \(group.reference)")
    }
}
