// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsModel
internal import HopsTerminal
internal import HopsViews

struct GroupDerive: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "derive", abstract: "Create a feature group from a join of other groups.")
    @Argument(help: "Name.") var name: String
    @Option(help: .init("Version.", valueName: "n")) var version = 1
    @Option(help: .init("Left side of the joins. The default version is the oldest.", valueName: "group[:version]"))
    var base: String
    @OptionGroup var joins: JoinOption
    @Option("Features that identify an entity (default: those of the base).", valueName: "a,b")
    var primaryKey: [String] = []
    @Option("Feature that holds the time of a row (default: that of the base).", valueName: "name")
    var eventTime: String?
    @Option("Features to keep besides the keys (default: all).", valueName: "a,b")
    var features: [String] = []
    @Flag(help: "Also keep the newest row of each key in the online store.") var online = false
    @Option("How long a row stays valid after its event time, such as 2h or 7d.", valueName: "duration")
    var ttl: String?
    @Option("Description.", valueName: "text") var description: String?
    @OptionGroup var engine: EngineOption
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var request = DeriveRequest(name: name, base: try Reference(parsing: base), joins: joins.join)
        request.version = version
        request.primaryKey = primaryKey.nonEmpty
        request.eventTime = eventTime
        request.features = features
        request.onlineEnabled = online
        request.ttlSeconds = try ttl.map { try parseSeconds($0) }
        request.description = description
        request.engine = try engine.name()
        let reply = try global.client().call(ViewOperations.derive, request)
        reply.warnings.forEach(Output.warn)
        try global.output.done(
            reply.group,
            "Derived feature group \(reply.group.reference) with \(counted(reply.group.numRows ?? 0, "row"))")
    }
}
