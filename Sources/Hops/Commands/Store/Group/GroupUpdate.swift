// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsFeatures
internal import HopsModel
internal import HopsTerminal

struct CheckOptions: ParsableArguments {
    @Option(
        "Reject an insert that breaks this rule: \"x not null\", \"x between 0 and 9\", \"x >= 0\" or \"x in (a, b)\".",
        valueName: "rule")
    var check: [String] = []
    @Option("Like --check, but store the rows and warn.", valueName: "rule") var warn: [String] = []

    var all: [Check] { check.map { Check($0, .reject) } + warn.map { Check($0, .warn) } }
}

struct GroupUpdate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Add or widen features of a feature group, or change its checks and settings.",
        discussion: "Existing rows have null in a new feature until `hops fg fill` sets it. "
            + "Existing views get wider types and a new TTL, but no new features.")
    @OptionGroup var target: NameAndOnlyVersion
    @Option("New features and their types.", valueName: "name:type,...") var addFeatures: [String] = []
    @Option("Larger types for features, such as bigint for an int.", valueName: "name:type,...")
    var widen: [String] = []
    @Option("New TTL, such as 30d, or none.", valueName: "duration") var ttl: String?
    @OptionGroup var checks: CheckOptions
    @Option("Remove the check with this rule.", valueName: "rule") var removeCheck: [String] = []
    @Option(help: timeUnitHelp) var timeUnit: String?
    @Flag(help: "Also keep the newest row of each key in the online store.") var online = false
    @Option("Description.", valueName: "text") var description: String?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let hasSetting = online || [timeUnit, description, ttl].contains { $0 != nil }
        guard !(addFeatures + widen + removeCheck).isEmpty || !checks.all.isEmpty || hasSetting
        else { throw HopsError(.invalid, "no change is given", hint: "add --add-features, --check or another option") }
        var request = UpdateGroupRequest(target.reference)
        request.addFeatures = try Feature.list(parsing: addFeatures).map { Field($0.name, $0.type) }
        (request.addChecks, request.removeChecks, request.description) = (checks.all, removeCheck, description)
        request.timeUnit = try timeUnit.map { try TimeUnit(parsing: $0) }
        request.widenFeatures = try Feature.list(parsing: widen).map { Field($0.name, $0.type) }
        request.removeTtl = ttl == "none" ? true : nil
        if let ttl, ttl != "none" { request.ttlSeconds = try parseSeconds(ttl) }
        request.onlineEnabled = online ? true : nil
        let reply = try global.client().call(GroupOperations.update, request)
        reply.warnings.forEach(Output.warn)
        try global.output.done(reply.group, "Updated feature group \(reply.group.reference)")
    }
}
