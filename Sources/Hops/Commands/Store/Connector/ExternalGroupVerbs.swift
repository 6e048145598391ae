// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsConnectors
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct GroupCreateExternal: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create-external", abstract: "Create a feature group that reads its rows from a connector.")
    @Argument(help: "Name.") var name: String
    @Option(help: .init("Version.", valueName: "n")) var version = 1
    @Option(help: .init("Connector.", valueName: "name")) var connector: String
    @OptionGroup var source: SelectionOptions
    @Option("Features that identify an entity.", valueName: "a,b") var primaryKey: [String] = []
    @Option("Features and their types (default: the columns of the source).", valueName: "name:type,...")
    var features: [String] = []
    @Option("Feature that holds the time of a row.", valueName: "name") var eventTime: String?
    @Option(help: .init("Vector feature. Implies --online.", valueName: "name:dim[:metric]")) var embedding: [String] =
        []
    @Flag(help: "Copy the newest row of each key to the online store now.") var online = false
    @Option("How long a row stays valid after its event time, such as 2h or 7d.", valueName: "duration")
    var ttl: String?
    @Option("Description.", valueName: "text") var description: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var request = CreateExternalRequest(
            name: name, connector: connector, source: source.selection,
            primaryKey: try Name.list(primaryKey, of: "feature"))
        (request.version, request.eventTime, request.description) = (version, eventTime, description)
        request.features = try Feature.list(parsing: features).map { Field($0.name, $0.type) }
        request.embeddings = try embedding.map { try Embedding(parsing: $0) }
        (request.onlineEnabled, request.ttlSeconds) = (online, try ttl.map { try parseSeconds($0) })
        let reply = try global.client().call(ConnectorOperations.createGroup, request)
        reply.warnings.forEach(Output.warn)
        try global.output.done(reply.group, "Created external feature group \(reply.group.reference)")
    }
}

struct GroupMaterialize: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "materialize", abstract: "Bring the offline store of a feature group up to date.",
        discussion: "It copies the source of an external group, computes a derived group again, and commits the rows "
            + "that were inserted with --online-only.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let reply = try global.client().call(MaterializeOperations.offline, target.reference)
        reply.warnings?.forEach(Output.warn)
        let group = "\(reply.featureGroup):\(reply.version)"
        try global.output.done(
            reply,
            reply.commit == nil ? "\(group) is up to date" : "Materialized \(counted(reply.rows, "row")) of \(group)")
    }
}

struct GroupMaterializeOnline: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "materialize-online", abstract: "Load the newest row of each key into the online store.",
        discussion: "An external group first copies its source.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let reply = try global.client().call(MaterializeOperations.online, target.reference)
        reply.warnings?.forEach(Output.warn)
        try global.output.done(
            reply,
            "Loaded \(counted(reply.rows, "key")) of \(reply.featureGroup):\(reply.version) into the online store")
    }
}
